//! A receiver of events: journald or a syslog server, each with its format.

use super::{journald, settings::Syslog};
use netguard_core::event::LogRecord;
use netguard_daemon::{
    stream::Connector,
    syslog::{Destination, SendError, Sender, append_with_length, host_name},
};
use std::{path::Path, time::Duration};

/// How long to wait for a connection, and for a receiver to accept one event.
const SEND_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub(super) struct Receiver {
    pub(super) format: Format,
    pub(super) sender: Sender,
}

#[derive(Debug)]
pub(super) enum Format {
    Journald,
    Syslog { host: String },
}

impl Receiver {
    pub(super) fn journald() -> Self {
        Self::journald_at(journald::SOCKET.as_ref())
    }

    pub(super) fn journald_at(path: &Path) -> Self {
        let destination = Destination::Unix(path.to_owned());
        Self { format: Format::Journald, sender: Sender::new(destination, SEND_TIMEOUT) }
    }

    pub(super) fn syslog(to: Syslog) -> Self {
        let destination = match to {
            Syslog::Unix(path) => Destination::Unix(path),
            Syslog::Udp(address) => Destination::Udp(address),
            Syslog::Tcp { host, port } => Destination::Stream(Connector::plain(&host, port)),
        };
        Self { format: Format::Syslog { host: host_name() }, sender: Sender::new(destination, SEND_TIMEOUT) }
    }

    pub(super) const fn name(&self) -> &'static str {
        match self.format {
            Format::Journald => "journald",
            Format::Syslog { .. } => "syslog",
        }
    }

    /// Sends one event.
    pub(super) async fn send(&mut self, record: &LogRecord) -> Result<(), SendError> {
        // The position is already behind the earlier events, so a connection that has ended is only replaced.
        if let Err(ended) = self.sender.check_connection() {
            tracing::debug!(receiver = self.name(), %ended, "opening another connection");
        }
        let message = self.encode(record);
        self.sender.send(&message).await
    }

    fn encode(&self, record: &LogRecord) -> Vec<u8> {
        let Format::Syslog { host } = &self.format else { return journald::encode(record) };
        let message = record.to_syslog(host, std::process::id());
        if !self.sender.is_stream() {
            return message.into_bytes();
        }
        let mut framed = Vec::new();
        append_with_length(&message, &mut framed);
        framed
    }
}
