//! What a client did in a session.

use crate::SourceMemory;
use serde::{Deserialize, Serialize};

/// Something that a client did. The client chose all texts: they are neither escaped nor shortened below 16 KiB.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Observation {
    /// What the client calls itself: SSH banner, user agent, workstation.
    Client { version: String },
    /// The algorithms of an SSH client, and their digest.
    Algorithms { hassh: String, algorithms: String },
    /// The name that a TLS client requested.
    ServerName { name: String },
    /// A public key without a signature, as SSH clients offer it to any host.
    OfferedKey { user: String, fingerprint: String },
    /// A password, a signature or an answer to a challenge. Only a password has a text. An API key is a password without a user.
    Login { user: String, password: String, accepted: bool },
    /// A line for the shell.
    Command { input: String },
    /// A request of another protocol. It is `harmless` if a client may send it without anybody's intent. `content` has its
    /// headers and the start of its body, which are searched for honeytokens and not recorded. Without a `line`, nothing is.
    Request { line: String, content: String, harmless: bool },
    /// A URL that a command would have fetched.
    Download { url: String },
    /// A file that the client wrote, once it is complete.
    File { path: String, content: Vec<u8> },
    /// An upload of more than 1 MiB.
    LargeFile { path: String, size: u64, sha256: [u8; 32] },
    /// The target of a refused port forwarding.
    Forward { host: String, port: u16 },
    /// What the source has to meet again, also after a restart.
    Remember(SourceMemory),
}
