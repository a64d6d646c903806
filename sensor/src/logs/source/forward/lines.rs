//! Turns events into lines.

use super::{
    message::{Events, Message, MessageEvents},
    record::LoggedRecord,
    stream::StreamFault,
    values::InvalidMessage,
};
use crate::logs::{
    PositionMark, local_clock,
    source::network::{NetworkLines, Received},
};
use bytes::Bytes;
use netguard_detect::logs::{LocalClock, SyslogMessage};
use std::borrow::Cow;

/// Tags for the files of syslog, whose lines have its header.
const SYSLOG_TAGS: [&[u8]; 5] = [b"syslog", b"auth", b"authlog", b"messages", b"secure"];

/// Adds the lines of events, and sends them to the engine except for the last ones. The events refer to `text`.
///
/// Errors: an event is damaged, or the sensor stops.
pub(super) async fn add_events(
    mut events: Events<'_>,
    text: &Bytes,
    tag: &[u8],
    lines: &mut NetworkLines,
) -> Result<(), StreamFault> {
    let clock = local_clock();
    // The first part of a tag names the program, as in `nginx.access`.
    let tag = tag.split(|byte| *byte == b'.').next().unwrap_or_default();
    while let Some(event) = events.next()? {
        let record = LoggedRecord::read(&event, clock.now)?;
        let Some(line) = record.text else { continue };
        if lines.is_full() {
            lines.send(PositionMark::None).await.map_err(|_| StreamFault::Lost)?;
        }
        let line = match line {
            Cow::Borrowed(line) => text.slice_ref(line),
            Cow::Owned(line) => line.into(),
        };
        let received = Received {
            at: event.at,
            program: record.program.unwrap_or(tag),
            process: record.process,
            text: line,
        };
        match SYSLOG_TAGS.contains(&received.program) {
            true => add_syslog(lines, &received, clock),
            false => lines.add(received, clock),
        }
    }
    Ok(())
}

/// Adds a line from a file that syslog wrote.
fn add_syslog(lines: &mut NetworkLines, received: &Received<'_>, clock: LocalClock) {
    let SyslogMessage { at, program, process, text, .. } = SyslogMessage::read(&received.text, clock);
    let text = received.text.slice_ref(text);
    lines.add(Received { at: at.or(received.at), program, process, text }, clock);
}

/// Checks a whole message, and returns the number of its lines. Compressed ones are not counted.
///
/// Errors: it is damaged.
pub fn count_forward_lines(message: &[u8]) -> Result<usize, InvalidMessage> {
    let Some(Message { events: MessageEvents::Plain(mut events), .. }) = Message::read(message)? else {
        return Ok(0);
    };
    let mut lines = 0;
    while let Some(event) = events.next()? {
        lines += usize::from(LoggedRecord::read(&event, local_clock().now)?.text.is_some());
    }
    Ok(lines)
}
