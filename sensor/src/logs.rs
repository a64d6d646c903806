//! The logs of this host: finds them, reads them, and sends their lines to the engine.
//!
//! Invariants: the threads that read logs are not those that capture packets; a line is judged again after a crash
//! unless the cluster has its evidence; no text of a line leaves this host.

mod applications;
pub mod commands;
mod config;
mod containers;
mod coverage;
mod discovery;
mod engine;
mod following;
mod geoip;
mod kept_lines;
mod line;
mod listen;
mod listeners;
mod local_clock;
mod log_access;
mod logged_clients;
mod metrics;
mod obstacle;
mod path_pattern;
mod pod_sources;
mod position;
mod proxies;
mod readers;
mod reading;
mod registry;
mod rotated_name;
mod running;
mod saved;
mod screening;
mod self_test;
mod source;
mod standing_file;
mod statuses;
mod symbol;
mod understanding;
mod unproven_rules;
mod witness;

use netguard_core::logs::services;
use obstacle::Obstacle;

pub use config::{LogFileConfig, LogTlsConfig, LogsConfig};
pub(crate) use containers::PodNetworks;
pub use containers::is_port_of_container;
pub(crate) use coverage::owner::attribute;
pub use coverage::{ListeningSocket, ServicesFile, TestTarget};
pub use discovery::{ConfiguredFormats, LogSettings, NamedFiles};
pub use engine::{Backlog, EngineSettings, LogEngine, ReplaySensor, ZeekSettings, addresses_in};
pub(crate) use geoip::check_database;
pub use kept_lines::{KeptLine, KeptLines, kept_lines};
pub use line::{Author, Line, LineBatch, LogId, MAX_LINE_BYTES};
pub use listen::{ForwardListen, InvalidListen, SyslogListen, SyslogTransport};
pub use local_clock::local_clock;
pub use log_access::is_served_log;
pub use metrics::LogMetrics;
pub use position::{FilePosition, InvalidPositions, LogPosition, PositionMark, Positions, StoredPositions};
pub use proxies::{KnownProxies, ListedProxy};
pub use reading::{LogReading, Surroundings};
pub use registry::{HiddenClients, Log, LogFault, LogReport, Logs, NewLog};
pub use running::LogSources;
pub use saved::{Outcome, SavedLine, SavedLog, Visit};
pub use self_test::check_files;
pub use source::{
    ExportParser, InvalidExport, InvalidFrame, InvalidMessage, JournalEntry, LineSink, MAX_MESSAGE_BYTES,
    MessageEnd, Stopped, SyslogFrames, count_forward_lines, take_local_records,
};
pub use symbol::Symbol;
pub use understanding::{NotUnderstood, pattern};
pub use witness::{Connection, Witness};
pub(crate) use witness::{GuessObserver, Handshake};
