//! The protocols of decoys, answered as the servers of Debian 12 answer them.
//!
//! Each protocol is a dialogue of steps, which one driver carries out. SSH and TLS have adapters for russh and rustls.
//!
//! Invariant: a session uses only its stream, the clock and random numbers. It starts no task or thread, opens no file,
//! and resolves and connects to nothing.

mod dialogue;
mod driver;
mod fairness;
mod ftp;
mod handles;
mod http;
mod intent;
mod keys;
mod modbus;
mod mysql;
mod protocol;
mod servers;
mod smb;
mod ssh;
mod telnet;
mod terminal;
mod tls;
mod wire;

pub use driver::Stream;
pub use protocol::Protocol;
pub use servers::Servers;
pub use ssh::{answer_sftp, hassh};
