//! Parses the log lines of known programs: OpenSSH, web servers and reverse proxies.
//!
//! Clients choose parts of each line: user names, paths, headers. So a reader parses a line completely, and takes
//! the source only from the place where the program itself writes it. An ambiguous line is not understood.

mod access_format;
mod chatter;
mod containers;
mod dates;
mod errors;
mod escapes;
mod facts;
mod forego;
mod forgery;
mod json;
mod proxies;
mod reader;
mod services;
mod sshd;
mod syslog;
mod trust;

pub use access_format::{AccessFormat, FormatError};
pub use containers::{ContainerLines, MAX_RECORD_BYTES, Skipped, Unwrapped, is_wrapped};
pub use dates::error_log_time;
pub use facts::{LineContext, LogFact, LogFacts, LogFinding, http_request, is_login_page};
use netguard_core::logs::{KnownLine, LoggedRequest, Login, LoginMessage, LoginMethod, Program};
pub(crate) use proxies::POSSIBLE_USER;
pub use proxies::{format_remedy, upstream::upstream_of};
pub use reader::{LogReader, read_line, writers_of};
pub use services::service_log_time;
pub use syslog::{LocalClock, SyslogMessage};
pub use trust::Trust;
