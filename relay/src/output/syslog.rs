//! Syslog over TCP or TLS: messages as RFC 5424 or CEF, each with its length or on a line (RFC 6587, RFC 5425).
//!
//! A syslog server never answers, and loses what it has not read when it restarts. So a message counts as delivered when
//! its connection is still open some seconds later, or when the server has closed the connection after it had read
//! everything. Otherwise the message is read from the history and sent again.

use super::{Batch, BatchLimits, Outcome, Output, Sink, reason};
use crate::{
    format::{Encode, SyslogContent, SyslogLine, SyslogMessage},
    stream::{AWAY_PAUSE, Schemes, connector_for, outcome_of_error},
    tls::TlsConfig,
};
use netguard_daemon::syslog::{Destination, SendError, Sender, host_name};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::VecDeque, mem, process, time::Duration};
use tokio::time::{Instant, sleep, timeout_at};

const SCHEMES: Schemes = &[("tcp", 514, false), ("tls", 6514, true)];
/// The kernel ends a connection if the server's host does not confirm the data on it for this time.
const CONFIRMED_WITHIN: Duration = Duration::from_secs(3);
/// A message has arrived at the server's host if its connection is still open after this time. That is longer than
/// [`CONFIRMED_WITHIN`], which begins with the first repeated packet.
const CERTAIN_AFTER: Duration = Duration::from_secs(5);
/// Interval at which a connection with uncertain messages is checked.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Time limit for the server to accept a batch.
const WRITE_TIMEOUT: Duration = Duration::from_secs(30);

/// The settings of a syslog server.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct SyslogConfig {
    /// The address of the server: `tls://log.example:6514`, or `tcp://log.example:514` without encryption.
    pub url: String,
    /// What the messages contain.
    pub format: SyslogFormat,
    /// How the server finds the end of a message.
    pub framing: SyslogFraming,
    /// Certificates for the connection.
    pub tls: TlsConfig,
}

/// What the messages of a syslog output contain.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum SyslogFormat {
    /// The fields as structured data, as RFC 5424 defines it.
    #[default]
    Rfc5424,
    /// The Common Event Format of ArcSight, which most SIEMs read.
    Cef,
}

/// How messages are separated on a connection.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum SyslogFraming {
    /// Each message begins with its length, as RFC 5425 defines it.
    #[default]
    Length,
    /// Each message ends with a line feed.
    Line,
}

impl SyslogConfig {
    fn sink(&self) -> anyhow::Result<Syslog> {
        let (connector, _) = connector_for(&self.url, SCHEMES, &self.tls)?;
        let destination = Destination::Stream(connector.confirmed_within(CONFIRMED_WITHIN));
        let (uncertain, checked_at) = (VecDeque::new(), Instant::now());
        Ok(Syslog { sender: Sender::new(destination, WRITE_TIMEOUT), uncertain, loss: None, checked_at })
    }
}

impl Output for SyslogConfig {
    fn validate(&self) -> anyhow::Result<()> {
        self.sink().map(drop)
    }

    fn format(&self) -> Box<dyn Encode> {
        let content = match self.format {
            SyslogFormat::Rfc5424 => SyslogContent::StructuredData,
            SyslogFormat::Cef => SyslogContent::Cef,
        };
        let message = SyslogMessage { content, host: host_name(), process: process::id() };
        match self.framing {
            SyslogFraming::Length => Box::new(message),
            SyslogFraming::Line => Box::new(SyslogLine(message)),
        }
    }

    fn limits(&self) -> BatchLimits {
        BatchLimits { in_flight: 1, ..BatchLimits::default() }
    }

    fn connect(&self) -> anyhow::Result<Box<dyn Sink>> {
        Ok(Box::new(self.sink()?))
    }
}

struct Syslog {
    sender: Sender,
    /// The messages on the connection that may still be lost: the time of each batch, and the number of its events.
    uncertain: VecDeque<(Instant, usize)>,
    /// The reason for which messages were lost, until [`Sink::flush`] has reported it.
    loss: Option<Outcome>,
    /// When the connection was last checked.
    checked_at: Instant,
}

impl Syslog {
    /// Opens a connection, unless the last one is still open.
    ///
    /// Errors: there is none, or messages on the last one are lost.
    async fn connect(&mut self) -> Result<(), Outcome> {
        if let Some(outcome) = &self.loss {
            return Err(outcome.clone());
        }
        if let Err(ended) = self.sender.check_connection()
            && !self.uncertain.is_empty()
        {
            return Err(outcome_of(ended));
        }
        self.sender.connect().await.map_err(outcome_of)
    }

    async fn write(&mut self, messages: &[u8]) -> Result<(), Outcome> {
        self.connect().await?;
        self.sender.send(messages).await.map_err(outcome_of)
    }

    /// Ends the connection, and returns the number of events that this has made certain.
    async fn close(&mut self) -> Result<usize, Outcome> {
        let last_sent = self.uncertain.back().map_or_else(Instant::now, |(at, _)| *at);
        // A server that keeps its side open has the messages after the usual time.
        if let Ok(closed) = timeout_at(last_sent + CERTAIN_AFTER, self.sender.close()).await {
            closed.map_err(outcome_of)?;
        }
        Ok(mem::take(&mut self.uncertain).into_iter().map(|(_, events)| events).sum())
    }
}

/// Returns the outcome for the events that were to be sent.
fn outcome_of(error: SendError) -> Outcome {
    let why = match error {
        SendError::Io(error) => return outcome_of_error(&error),
        SendError::TooLong => return Outcome::TooLarge,
        SendError::Closed => error.to_string(),
        SendError::UnexpectedData => format!("{error}: check the `url`"),
    };
    Outcome::Retry { after: Some(AWAY_PAUSE), why }
}

#[tonic::async_trait]
impl Sink for Syslog {
    async fn send(&mut self, batch: &Batch) -> Vec<Outcome> {
        match self.write(batch.text()).await {
            Ok(()) => {
                self.uncertain.push_back((Instant::now(), batch.len()));
                batch.answer_all(&Outcome::Held)
            }
            Err(outcome) => {
                self.loss = (!self.uncertain.is_empty()).then(|| outcome.clone());
                batch.answer_all(&outcome)
            }
        }
    }

    async fn check(&mut self) -> Result<(), String> {
        self.connect().await.map_err(reason)?;
        // With TLS 1.3, a server refuses a client only after the handshake.
        sleep(CHECK_INTERVAL).await;
        self.sender.check_connection().map_err(|ended| reason(outcome_of(ended)))
    }

    fn flush_at(&self) -> Option<Instant> {
        let (oldest, _) = self.uncertain.front()?;
        let next_check = self.checked_at.max(*oldest) + CHECK_INTERVAL;
        Some(if self.loss.is_some() { *oldest } else { next_check })
    }

    async fn flush(&mut self) -> Result<usize, Outcome> {
        if let Some(outcome) = self.loss.take() {
            return Err(outcome);
        }
        if !self.sender.is_open() {
            return Ok(0);
        }
        self.sender.check_connection().map_err(outcome_of)?;
        if self.flush_at().is_some_and(|due| due > Instant::now()) {
            return self.close().await;
        }
        self.checked_at = Instant::now();
        let mut certain = 0;
        while let Some((at, events)) = self.uncertain.front()
            && at.elapsed() >= CERTAIN_AFTER
        {
            certain += events;
            self.uncertain.pop_front();
        }
        Ok(certain)
    }
}

#[cfg(test)]
mod tests;
