//! Splits a stream into lines.

/// Maximum length of a line in bytes. The rest of a longer one is skipped. Web servers allow 8 KiB
/// (`LimitRequestLine` of Apache, `large_client_header_buffers` of nginx), mail servers far less.
pub(super) const MAX_LINE: usize = 8_192;

/// Splits one direction of a line-based protocol into lines.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct LineReader {
    /// Number of pending bytes that were already searched for the end of the line.
    searched: usize,
    /// Whether the rest of an overlong line is being skipped.
    is_skipping: bool,
}

/// A line without its terminator.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Line<'a> {
    pub(super) text: &'a [u8],
    /// Number of bytes up to the next line.
    pub(super) consumed: usize,
    /// Whether the line was truncated to [`MAX_LINE`].
    pub(super) is_truncated: bool,
    /// Whether the line ended with a line feed without a carriage return.
    pub(super) is_bare_feed: bool,
    /// Whether the line ended with CR LF and contains no other carriage return and no NUL.
    pub(super) is_clean: bool,
}

impl LineReader {
    /// Returns the next line. If it is incomplete, returns the number of bytes to skip as the error.
    #[inline]
    pub(super) fn next<'a>(&mut self, data: &'a [u8]) -> Result<Line<'a>, usize> {
        // Nearly all lines are clean. For these, one search finds the end and checks the content.
        if !self.is_skipping
            && self.searched == 0
            && let Some(text) = clean_line(data)
        {
            return Ok(Line {
                text,
                consumed: text.len() + 2,
                is_truncated: false,
                is_bare_feed: false,
                is_clean: true,
            });
        }
        self.find_line(data)
    }

    /// Returns the next line if it is clean and not empty, and no earlier bytes are pending.
    #[inline]
    pub(super) fn next_clean<'a>(&self, data: &'a [u8]) -> Option<Line<'a>> {
        let text =
            clean_line(data).filter(|text| !text.is_empty() && !self.is_skipping && self.searched == 0)?;
        Some(Line {
            text,
            consumed: text.len() + 2,
            is_truncated: false,
            is_bare_feed: false,
            is_clean: true,
        })
    }

    /// Finds the next line, which may violate the format.
    fn find_line<'a>(&mut self, data: &'a [u8]) -> Result<Line<'a>, usize> {
        let mut start = 0;
        if self.is_skipping {
            match memchr::memchr(b'\n', data) {
                Some(end) => (self.is_skipping, start, self.searched) = (false, end + 1, 0),
                None => return Err(data.len()),
            }
        }
        let rest = data.get(start..).unwrap_or_default();
        let unread = rest.get(self.searched..).unwrap_or_default();
        match memchr::memchr(b'\n', unread).map(|end| end + self.searched) {
            Some(end) if end <= MAX_LINE => {
                self.searched = 0;
                let line = rest.get(..end).unwrap_or_default();
                let text = line.strip_suffix(b"\r").unwrap_or(line);
                let bare_feed = text.len() == line.len();
                Ok(Line {
                    text,
                    consumed: start + end + 1,
                    is_truncated: false,
                    is_bare_feed: bare_feed,
                    is_clean: false,
                })
            }
            None if rest.len() <= MAX_LINE => {
                self.searched = rest.len();
                Err(start)
            }
            _ => {
                self.searched = 0;
                self.is_skipping = true;
                let text = rest.get(..MAX_LINE).unwrap_or_default();
                Ok(Line {
                    text,
                    consumed: start + MAX_LINE,
                    is_truncated: true,
                    is_bare_feed: false,
                    is_clean: false,
                })
            }
        }
    }

    /// Skips the rest of the current line, after a gap.
    pub(super) fn skip_rest_of_line(&mut self) {
        *self = Self { searched: 0, is_skipping: true };
    }

    /// Resets the state because the pending bytes were consumed in another way.
    pub(super) fn reset(&mut self) {
        *self = Self::default();
    }
}

/// Returns the first line if it is clean; see [`Line::is_clean`].
#[inline]
fn clean_line(data: &[u8]) -> Option<&[u8]> {
    let control = first_below::<0, { b'\r' + 1 }>(data)?;
    let (text, after) = data.split_at_checked(control)?;
    let text = match after {
        [b'\r' | b'\n' | 0, ..] => text,
        // A tab, or a control character that does not belong here.
        _ => data.get(..control + memchr::memchr3(b'\r', b'\n', 0, after)?)?,
    };
    (text.len() < MAX_LINE && data.get(text.len()..)?.starts_with(b"\r\n")).then_some(text)
}

/// Finds a byte like [`memchr::memchr`], but faster if it is near the beginning.
#[inline]
pub(super) fn find_near<const BYTE: u8>(text: &[u8]) -> Option<usize> {
    first_below::<BYTE, 1>(text)
}

/// Returns the position of the first byte that is below `BOUND` after an exclusive or with `FLIPPED`. Checks
/// eight bytes at a time ("Determine if a word has a byte less than n" in Anderson's "Bit Twiddling Hacks").
#[inline]
fn first_below<const FLIPPED: u8, const BOUND: u8>(text: &[u8]) -> Option<usize> {
    const EACH: u64 = u64::MAX / 0xff;
    let (words, rest) = text.as_chunks::<8>();
    for (number, word) in words.iter().enumerate() {
        let word = u64::from_le_bytes(*word) ^ (EACH * u64::from(FLIPPED));
        let below = word.wrapping_sub(EACH * u64::from(BOUND)) & (EACH << 7);
        // Bytes beyond ASCII can cause false positives, which the second condition excludes.
        if below != 0 && below & !word != 0 {
            return Some(8 * number + (below & !word).trailing_zeros() as usize / 8);
        }
    }
    let at = rest.iter().position(|byte| byte ^ FLIPPED < BOUND)?;
    Some(8 * words.len() + at)
}

/// Splits a text at the first blank, and trims both parts.
pub(super) fn split_word(text: &[u8]) -> (&[u8], &[u8]) {
    let text = text.trim_ascii_start();
    let end = text.iter().position(|byte| matches!(byte, b' ' | b'\t')).unwrap_or(text.len());
    let (word, rest) = text.split_at_checked(end).unwrap_or_default();
    (word, rest.trim_ascii())
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn read(lines: &mut LineReader, chunks: &[&[u8]]) -> Vec<(Vec<u8>, bool)> {
        let (mut found, mut waiting) = (Vec::new(), Vec::new());
        for chunk in chunks {
            waiting.extend_from_slice(chunk);
            let mut at = 0;
            loop {
                match lines.next(&waiting[at..]) {
                    Ok(line) => {
                        found.push((line.text.to_vec(), line.is_truncated));
                        at += line.consumed;
                    }
                    Err(passed) => break at += passed,
                }
            }
            waiting.drain(..at);
            assert!(waiting.len() <= MAX_LINE);
        }
        found
    }

    #[test]
    fn an_overlong_line_is_truncated_and_the_next_one_is_found() {
        let mut lines = LineReader::default();
        let long = vec![b'a'; 3 * MAX_LINE];
        let found = read(&mut lines, &[b"one\r\ntwo\n", &long, b"\nthree\r\n"]);
        let texts: Vec<_> = found.iter().map(|(text, cut)| (text.len(), *cut)).collect();
        assert_eq!(texts, [(3, false), (3, false), (MAX_LINE, true), (5, false)]);
        assert_eq!(split_word(b"  AUTH\tPLAIN x "), (&b"AUTH"[..], &b"PLAIN x"[..]));
    }

    proptest! {
        #[test]
        fn the_fast_search_finds_the_same_position(text in proptest::collection::vec(any::<u8>(), 0..40)) {
            prop_assert_eq!(find_near::<b':'>(&text), memchr::memchr(b':', &text));
            let control = text.iter().position(|byte| *byte <= b'\r');
            prop_assert_eq!(first_below::<0, { b'\r' + 1 }>(&text), control);
        }

        #[test]
        fn lines_do_not_depend_on_the_segmentation(
            text in proptest::collection::vec(prop_oneof![Just(b'\n'), Just(b'\r'), any::<u8>()], 0..200),
            size in 1usize..20,
        ) {
            let chunks: Vec<_> = text.chunks(size).collect();
            prop_assert_eq!(read(&mut LineReader::default(), &chunks), read(&mut LineReader::default(), &[&text]));
        }
    }
}
