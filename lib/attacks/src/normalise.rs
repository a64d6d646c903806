//! Brings text to one spelling before patterns are compared with it.

use memchr::memchr;

/// Maximum number of decoding rounds: a proxy, a framework and an application may each decode once.
const MAX_ROUNDS: usize = 3;

/// Marks the beginning and the end of every normalised text and never occurs within it, so that patterns can
/// be anchored.
pub(super) const EDGE: u8 = b'\n';

/// Normalises text, so that different spellings of the same input become equal.
///
/// Escapes are decoded, letters become lower case, NUL is removed, control characters become blanks. Several
/// blanks and SQL comments become one blank, which is removed next to punctuation. Several slashes,
/// backslashes and `/./` become one slash. More than two dots become two.
#[derive(Debug, Clone, Default)]
pub(super) struct Normaliser {
    text: Vec<u8>,
    buffer: Vec<u8>,
}

impl Normaliser {
    /// Returns the normalised text between its edge marks, and whether it contained escaped dots, which no
    /// legitimate client needs (RFC 3986 section 2.3).
    pub(super) fn normalise(&mut self, raw: &[u8], plus_is_blank: bool) -> (&[u8], bool) {
        if fold_simple(raw, &mut self.buffer) {
            return (&self.buffer, false);
        }
        self.text.clear();
        self.text.extend_from_slice(raw);
        if plus_is_blank {
            self.text.iter_mut().filter(|byte| **byte == b'+').for_each(|byte| *byte = b' ');
        }
        let mut has_escaped_dots = false;
        for _ in 0..MAX_ROUNDS {
            let Some(first) = memchr(b'%', &self.text) else { break };
            let (changed, dots) = decode_escapes(&self.text, first, &mut self.buffer);
            std::mem::swap(&mut self.text, &mut self.buffer);
            has_escaped_dots |= dots;
            if !changed {
                break;
            }
        }
        fold(&self.text, &mut self.buffer);
        (&self.buffer, has_escaped_dots)
    }

    #[cfg(test)]
    pub(super) fn capacity(&self) -> usize {
        self.text.capacity() + self.buffer.capacity()
    }
}

/// Decodes escapes once, beginning at the first `%`. Returns whether there was an escape, and whether one was
/// a dot.
fn decode_escapes(from: &[u8], first: usize, buffer: &mut Vec<u8>) -> (bool, bool) {
    buffer.clear();
    let (before, mut rest) = from.split_at(first);
    buffer.extend_from_slice(before);
    let (mut changed, mut dots) = (false, false);
    while let [byte, after @ ..] = rest {
        if let Some((value, after)) = decode_escape(rest) {
            buffer.push(value);
            changed = true;
            dots |= value == b'.';
            rest = after;
        } else {
            buffer.push(*byte);
            rest = after;
        }
    }
    (changed, dots)
}

/// Decodes an escape at the beginning of the text: `%2f`, or `%u002f` of old JavaScript and IIS. Returns its
/// byte and the rest of the text.
///
/// The crate `percent-encoding` neither knows the second form nor reports which bytes were escaped, and attackers use both
/// to hide a path.
fn decode_escape(text: &[u8]) -> Option<(u8, &[u8])> {
    match text {
        [b'%', b'u' | b'U', a, b, c, d, rest @ ..] => {
            let value = match (hex(*a, *b)?, hex(*c, *d)?) {
                (0, low) => low,
                // Full-width forms of ASCII, U+FF01 to U+FF5E, which IIS converts to ASCII.
                (0xff, low @ 0x01..=0x5e) => low + 0x20,
                _ => 0xff,
            };
            Some((value, rest))
        }
        [b'%', a, b, rest @ ..] => Some((hex(*a, *b)?, rest)),
        _ => None,
    }
}

pub(super) fn hex(high: u8, low: u8) -> Option<u8> {
    let digit = |byte: u8| match byte {
        b'0'..=b'9' => Some(byte - b'0'),
        b'a'..=b'f' => Some(byte - b'a' + 10),
        b'A'..=b'F' => Some(byte - b'A' + 10),
        _ => None,
    };
    Some(digit(high)? << 4 | digit(low)?)
}

/// The result of [`fold`] for bytes that need no context; 0 for all others.
const SIMPLE_BYTES: [u8; 256] = {
    let mut table = [0; 256];
    let mut byte = b'!';
    while byte <= b'~' {
        if !matches!(byte, b'%' | b'*' | b'+' | b'\\') {
            table[byte as usize] = byte.to_ascii_lowercase();
        }
        byte += 1;
    }
    table
};

/// Normalises a text that needs only lower-casing, as most paths do. Returns false if the text needs
/// [`fold`].
fn fold_simple(from: &[u8], buffer: &mut Vec<u8>) -> bool {
    buffer.clear();
    buffer.resize(from.len() + 2, EDGE);
    let (mut is_usual, mut follows_mark) = (true, false);
    for (place, byte) in buffer.get_mut(1..).unwrap_or_default().iter_mut().zip(from) {
        *place = SIMPLE_BYTES[usize::from(*byte)];
        // Repeated dots and slashes are shortened by `fold`. The two characters differ in their last bit
        // only.
        let is_mark = *place | 1 == b'/';
        is_usual &= *place != 0 && !(is_mark && follows_mark);
        follows_mark = is_mark;
    }
    is_usual
}

fn fold(mut from: &[u8], buffer: &mut Vec<u8>) {
    buffer.clear();
    buffer.push(EDGE);
    loop {
        // Copy a run of ordinary characters at once, which is faster.
        let rest = skip_while(from, is_context_free);
        let plain = from.get(..from.len() - rest.len()).unwrap_or_default();
        buffer.extend(plain.iter().map(u8::to_ascii_lowercase));
        let Some((byte, rest)) = next_character(rest) else { break };
        from = rest;
        if byte == b'/'
            && let Some(after) = skip_comment(from)
        {
            from = after;
            push_blank(buffer);
            continue;
        }
        match byte {
            0 => {}
            // The end of a comment whose content MySQL executes: `/*!50000union*/`.
            b'*' if from.first() == Some(&b'/') => {
                from = from.get(1..).unwrap_or_default();
                push_blank(buffer);
            }
            b'/' | b'\\' => push_slash(buffer),
            b'.' if buffer.ends_with(b"..") => {}
            b';' | b'|' | b'&' | b'(' | b')' | b',' | b'=' => {
                if buffer.last() == Some(&b' ') {
                    buffer.pop();
                }
                buffer.push(byte);
            }
            ..=b' ' | 0x7f => push_blank(buffer),
            _ => buffer.push(byte.to_ascii_lowercase()),
        }
    }
    if buffer.last() == Some(&b' ') {
        buffer.pop();
    }
    buffer.push(EDGE);
}

/// Returns whether a byte is normalised independently of its neighbours.
const fn is_context_free(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b':' | b'<' | b'>' | b'"' | b'\'')
}

/// Returns the next character and the rest of the text. Overlong UTF-8 (more bytes than a character needs,
/// RFC 3629 section 10) is decoded to ASCII: IIS read `%c0%af` as a slash (CVE-2000-0884), and Tomcat
/// `%c0%ae` as a dot (CVE-2008-2938).
fn next_character(text: &[u8]) -> Option<(u8, &[u8])> {
    match text {
        [high @ (0xc0 | 0xc1), low @ 0x80..=0xbf, rest @ ..]
        | [0xe0, high @ (0x80 | 0x81), low @ 0x80..=0xbf, rest @ ..] => {
            Some(((high & 1) << 6 | (low & 0x3f), rest))
        }
        [byte, rest @ ..] => Some((*byte, rest)),
        [] => None,
    }
}

/// Skips an SQL comment whose slash was just read. Only comments of letters, digits and blanks are skipped,
/// because browsers and shells do not treat this as a comment and process its content.
fn skip_comment(behind_slash: &[u8]) -> Option<&[u8]> {
    match behind_slash {
        [b'*', b'!', rest @ ..] => Some(skip_while(rest, |byte| byte.is_ascii_digit())),
        [b'*', rest @ ..] => {
            skip_while(rest, |byte| byte.is_ascii_alphanumeric() || byte == b' ').strip_prefix(b"*/")
        }
        _ => None,
    }
}

fn push_blank(buffer: &mut Vec<u8>) {
    if !matches!(buffer.last(), Some(&(EDGE | b' ' | b';' | b'|' | b'&' | b'(' | b')' | b',' | b'='))) {
        buffer.push(b' ');
    }
}

fn push_slash(buffer: &mut Vec<u8>) {
    if buffer.ends_with(b"/.") {
        buffer.pop();
    }
    if buffer.last() != Some(&b'/') {
        buffer.push(b'/');
    }
}

pub(super) fn skip_while(text: &[u8], passed: impl Fn(u8) -> bool) -> &[u8] {
    let end = text.iter().position(|byte| !passed(*byte)).unwrap_or(text.len());
    text.get(end..).unwrap_or_default()
}
