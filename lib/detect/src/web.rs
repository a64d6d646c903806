//! What a sensor adds to the patterns of [`netguard_attacks`]: the client behind a proxy, and the owners of files.

mod named_client;
mod own_files;

pub use named_client::named_client;
pub use netguard_attacks::{AttackDetector, HttpRequest};
pub(crate) use netguard_attacks::{PAGE_PARTS, path_of};
pub use own_files::AnsweredRequest;
