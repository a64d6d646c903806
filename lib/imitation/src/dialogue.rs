//! A protocol as steps from received bytes to answers, without a socket or a clock.

use std::time::Duration;
use time::OffsetDateTime;

/// The longest line, name or password. A longer one ends the session.
pub(crate) const MAX_LINE: usize = 16 << 10;

/// The server's side of a protocol. It reports observations within a step, and so before the delay of that step.
pub(crate) trait Dialogue: Send {
    /// Returns the bytes that precede any input.
    fn start(&mut self) -> Step {
        Step::default()
    }

    /// Answers the first message and advances `input` past it. Returns `None` if the message is incomplete: the caller
    /// then passes the same input again, with more bytes.
    fn step(&mut self, input: &mut &[u8], now: OffsetDateTime) -> Option<Step>;

    /// Returns the memory that its uploads take.
    fn held_bytes(&self) -> usize {
        0
    }

    /// Answers the end of an SSH channel's input, of which no step has used `rest`.
    fn finish(&mut self, _rest: &[u8]) -> Step {
        Step::last([])
    }
}

/// The answer to one message.
#[derive(Debug, Default)]
pub(crate) struct Step {
    pub(crate) output: Vec<u8>,
    /// Standard error, which only SSH channels have.
    pub(crate) errors: Vec<u8>,
    /// A pause after `output`, and the text that follows it.
    pub(crate) delayed: Option<(Duration, String)>,
    /// The exit status, if the dialogue ends.
    pub(crate) exit: Option<u8>,
}

impl Step {
    pub(crate) fn send(output: impl Into<Vec<u8>>) -> Self {
        Self { output: output.into(), ..Self::default() }
    }

    pub(crate) fn last(output: impl Into<Vec<u8>>) -> Self {
        Self::send(output).last_if(true)
    }

    pub(crate) fn last_if(self, ends: bool) -> Self {
        Self { exit: ends.then_some(0), ..self }
    }
}
