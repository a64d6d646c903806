//! The machine that a decoy pretends to be: its names, files and shell.
//!
//! It runs in the confined worker, and uses nothing of the real machine but the clock.

mod classes;
mod files;
mod machine;
mod model;
mod observation;
mod persona;
mod sessions;
mod shell;
mod sources;
mod template;
mod view;

pub use classes::tests_for_decoy;
pub use machine::{Machine, Visit};
pub use model::{Model, Training};
pub use observation::Observation;
pub use persona::Persona;
pub use sessions::{Sessions, UnreadableLog};
pub use shell::{FileStatus, Output, Shell, Upload};
pub use sources::SourceMemory;
pub use view::Visitor;
