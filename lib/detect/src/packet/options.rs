//! Decodes TCP options.

/// TCP header options (RFC 9293 section 3.2, RFC 7323, RFC 2018). Most of them appear only in segments with
/// SYN.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct TcpOptions {
    /// The largest segment that the sender accepts, in bytes.
    pub max_segment: Option<u16>,
    /// The number of bits by which the sender's window is shifted. Receivers treat values above 14 as 14.
    pub window_scale: Option<u8>,
    pub selective_acknowledgement: bool,
    /// The sender's timestamp and the echoed timestamp of its peer.
    pub timestamps: Option<(u32, u32)>,
    /// An option has an invalid length; the options after it were not read.
    pub malformed: bool,
}

const END: u8 = 0;
const NO_OPERATION: u8 = 1;
const MAX_SEGMENT: u8 = 2;
const WINDOW_SCALE: u8 = 3;
const SELECTIVE_ACKNOWLEDGEMENT: u8 = 4;
const TIMESTAMPS: u8 = 8;
/// Largest valid window scale (RFC 7323 section 2.3).
const MAX_WINDOW_SCALE: u8 = 14;

impl TcpOptions {
    /// Parses options. Terminates because each step consumes at least one byte; a TCP header has at most 40
    /// bytes of options.
    pub(super) fn read(mut rest: &[u8]) -> Self {
        let mut options = Self::default();
        loop {
            rest = match rest {
                [] | [END, ..] => return options,
                [NO_OPERATION, rest @ ..] => rest,
                [kind, length, ..] => {
                    // The length includes kind and length. With a value below 2 the loop would not advance.
                    let length = usize::from(*length).max(1);
                    let (Some(value), Some(after)) = (rest.get(2..length), rest.get(length..)) else {
                        return Self { malformed: true, ..options };
                    };
                    options.set(*kind, value);
                    after
                }
                [_] => return Self { malformed: true, ..options },
            };
        }
    }

    fn set(&mut self, kind: u8, value: &[u8]) {
        match (kind, value) {
            (MAX_SEGMENT, [high, low]) => self.max_segment = Some(u16::from_be_bytes([*high, *low])),
            (WINDOW_SCALE, [shift]) => self.window_scale = Some((*shift).min(MAX_WINDOW_SCALE)),
            (SELECTIVE_ACKNOWLEDGEMENT, []) => self.selective_acknowledgement = true,
            (TIMESTAMPS, [a, b, c, d, e, f, g, h]) => {
                let number = |bytes| u32::from_be_bytes(bytes);
                self.timestamps = Some((number([*a, *b, *c, *d]), number([*e, *f, *g, *h])));
            }
            _ => {}
        }
    }
}
