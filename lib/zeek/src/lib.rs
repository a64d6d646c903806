//! Reads Zeek's `conn.log`: lines → flows → the events that their packets would have caused. `dns.log` and `ssl.log` add names.

mod columns;
mod error;
mod events;
mod file;
mod names;
mod reader;
mod row;

pub use error::RowError;
pub use events::events;
pub use file::ConnFile;
pub use names::NameFile;
pub use reader::RowReader;

#[cfg(test)]
mod tests;
