//! The sessions from which models learn, read from a decoy's records or from Cowrie's logs.

use crate::{
    classes::{MAX_COMMANDS, classify},
    model::{Model, Training},
};
use flate2::bufread::MultiGzDecoder;
use netguard_learn::sequence::Token;
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    io::{self, BufRead, BufReader, Read},
    time::Duration,
};
use time::{OffsetDateTime, format_description::well_known::Rfc3339};

/// About 5 MiB of the longest sessions.
const MAX_SESSIONS: usize = 20_000;
/// A command of 16 KiB, twice in a record, with six bytes for each escaped one.
const MAX_LINE: u64 = 256 << 10;

/// Why a file gave no sessions.
#[derive(Debug, thiserror::Error)]
pub enum UnreadableLog {
    #[error("it cannot be read to its end: {0}")]
    Io(#[from] io::Error),
    #[error("it is in UTF-16; convert it with `iconv -f UTF-16 -t UTF-8`")]
    Utf16,
    #[error("its lines end with CR alone; convert it with `tr '\\r' '\\n'`")]
    CarriageReturns,
    #[error("it is packed with {0}; unpack it first")]
    Packed(&'static str),
    #[error(
        "it is JSON, but not one event of Cowrie a line; convert an array with `jq -c '.[]'`, indented events with `jq -c .`"
    )]
    OtherJson,
    #[error(
        "no line is an event of Cowrie that can be learned from; use cowrie.json, cowrie.log or the records of a decoy"
    )]
    OtherFormat,
}

/// The newest 20,000 different sessions, oldest first: when each was first seen, and the classes of its commands.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sessions(Vec<(u64, Vec<Token>)>);

#[derive(Deserialize)]
struct Event {
    eventid: String,
    session: String,
    #[serde(default)]
    timestamp: serde_json::Value,
    input: Option<String>,
}

impl Sessions {
    /// Adds a log in JSON or text, plain or gzip, and returns the number of its sessions with commands. Damaged lines are skipped.
    pub fn read(&mut self, mut log: impl BufRead) -> Result<usize, UnreadableLog> {
        match log.fill_buf()? {
            [0x1f, 0x8b, ..] => {
                self.read_lines(&mut BufReader::new(MultiGzDecoder::new(&mut log as &mut dyn BufRead)))
            }
            _ => self.read_lines(&mut log),
        }
    }

    fn read_lines(&mut self, log: &mut dyn BufRead) -> Result<usize, UnreadableLog> {
        let otherwise = match log.fill_buf()? {
            [0xff, 0xfe, ..]
            | [0xfe, 0xff, ..]
            | [1..=255, 0, 1..=255, 0, ..]
            | [0, 1..=255, 0, 1..=255, ..] => return Err(UnreadableLog::Utf16),
            [b'P', b'K', 3, 4, ..] => return Err(UnreadableLog::Packed("zip")),
            [b'B', b'Z', b'h', ..] => return Err(UnreadableLog::Packed("bzip2")),
            [0xfd, b'7', b'z', ..] => return Err(UnreadableLog::Packed("xz")),
            [0x28, 0xb5, 0x2f, ..] => return Err(UnreadableLog::Packed("zstd")),
            start if start.contains(&b'\r') && !start.contains(&b'\n') => UnreadableLog::CarriageReturns,
            [b'[' | b'{', ..] => UnreadableLog::OtherJson,
            _ => UnreadableLog::OtherFormat,
        };
        let (mut open, mut line) = (BTreeMap::<String, (u64, Vec<Token>)>::new(), Vec::new());
        let (mut count, mut empty, mut understood) = (0, true, false);
        while log.take(MAX_LINE).read_until(b'\n', &mut line)? > 0 {
            if !line.ends_with(b"\n") {
                log.skip_until(b'\n')?;
            }
            let event = Event::parse(&String::from_utf8_lossy(&line));
            empty &= line.trim_ascii().is_empty();
            line.clear();
            let Some(Event { eventid, session, timestamp, input }) = event else { continue };
            understood = true;
            if eventid == "cowrie.session.closed" {
                self.0.extend(open.remove(&session));
            } else if let Some(input) =
                input.filter(|input| eventid == "cowrie.command.input" && classify(input).next().is_some())
            {
                let (_, classes) = open
                    .entry(session)
                    .or_insert_with(|| (milliseconds(&timestamp).unwrap_or(0), Vec::new()));
                count += usize::from(classes.is_empty());
                classes.extend(classify(&input).take(MAX_COMMANDS - classes.len()));
            }
            if open.len() >= MAX_SESSIONS {
                self.0.extend(std::mem::take(&mut open).into_values());
            }
            if self.0.len() >= 2 * MAX_SESSIONS {
                self.compact();
            }
        }
        self.0.extend(open.into_values());
        self.compact();
        if understood || empty { Ok(count) } else { Err(otherwise) }
    }

    /// Keeps the first of identical sessions, so that no held-out session is also trained on.
    fn compact(&mut self) {
        self.0.iter_mut().for_each(|(_, classes)| classes.truncate(MAX_COMMANDS));
        self.0.sort_by(|left, right| (&left.1, left.0).cmp(&(&right.1, right.0)));
        self.0.dedup_by(|later, first| later.1 == first.1);
        self.0.sort();
        self.0.drain(..self.0.len().saturating_sub(MAX_SESSIONS));
    }

    /// Trains a chain and an LSTM, and selects the model to use.
    pub fn train(&self) -> Training {
        self.train_both().0
    }

    /// Also returns the trained chain and LSTM, for comparisons.
    pub fn train_both(&self) -> (Training, [Model; 2]) {
        // Stored sessions may be beyond the limits.
        let mut bounded = self.clone();
        bounded.compact();
        Model::train(&bounded.0.into_iter().map(|(_, classes)| classes).collect::<Vec<_>>())
    }
}

impl Event {
    fn parse(line: &str) -> Option<Self> {
        let json = || serde_json::from_str(line.get(line.find('{')?..=line.rfind('}')?)?).ok();
        Self::from_text(line).or_else(json).filter(|event| event.session.len() <= 128)
    }

    /// Parses `TIME [TRANSPORT,NUMBER,ADDRESS] CMD: INPUT`.
    fn from_text(line: &str) -> Option<Self> {
        let (time, rest) = line.split_once(" [").filter(|(time, _)| !time.contains('"'))?;
        let (origin, message) = rest.split_once("] ")?;
        let session = origin.split_once(',').filter(|(_, session)| session.contains(','))?.1.to_owned();
        let closed = message.starts_with("Connection lost");
        let eventid = if closed { "cowrie.session.closed" } else { "cowrie.command.input" }.to_owned();
        Some(Self {
            eventid,
            session,
            timestamp: time.into(),
            input: message.strip_prefix("CMD: ").map(str::to_owned),
        })
    }
}

/// Returns Unix milliseconds, from a number of seconds or from ISO 8601. A time without a zone is in UTC.
fn milliseconds(timestamp: &serde_json::Value) -> Option<u64> {
    let Some(text) = timestamp.as_str() else {
        return Duration::try_from_secs_f64(timestamp.as_f64()?).ok()?.as_millis().try_into().ok();
    };
    let text = text.trim_matches(['\u{feff}', ' ']);
    let (start, minutes) = text.split_at_checked(text.len().checked_sub(2)?)?;
    let forms = [text.to_owned(), format!("{start}:{minutes}"), format!("{text}Z")];
    let time = forms.iter().find_map(|form| OffsetDateTime::parse(form, &Rfc3339).ok())?;
    (time.unix_timestamp_nanos() / 1_000_000).try_into().ok()
}
