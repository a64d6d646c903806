//! Texts from packets, with a maximum length.

use std::fmt;

/// Number of bytes stored without an allocation, enough for most hosts, users and targets.
const INLINE: usize = 38;

/// A text of bounded length, as it was sent. It may contain any bytes and has to be escaped when shown.
#[derive(Clone, Default)]
pub struct Text {
    stored: Storage,
    /// The original length, which may exceed the stored one.
    full_length: u32,
}

#[derive(Clone)]
enum Storage {
    Inline(u8, [u8; INLINE]),
    Heap(Box<[u8]>),
}

impl Default for Storage {
    fn default() -> Self {
        Self::Inline(0, [0; INLINE])
    }
}

impl Text {
    /// Stores the first `limit` bytes.
    #[must_use]
    pub fn new(bytes: &[u8], limit: usize) -> Self {
        let stored = bytes.get(..limit).unwrap_or(bytes);
        let whole = u32::try_from(bytes.len()).unwrap_or(u32::MAX);
        // Constructed in place to avoid copies.
        let mut text = Self { stored: Storage::default(), full_length: whole };
        match &mut text.stored {
            Storage::Inline(length, inline) if stored.len() <= INLINE => {
                *length = u8::try_from(stored.len()).unwrap_or_default();
                inline.get_mut(..stored.len()).unwrap_or_default().copy_from_slice(stored);
            }
            held => *held = Storage::Heap(stored.into()),
        }
        text
    }

    /// Sets the original length, if more bytes had been sent than were available here.
    #[must_use]
    pub(super) fn with_full_length(self, whole: usize) -> Self {
        Self { full_length: u32::try_from(whole).unwrap_or(u32::MAX).max(self.full_length), ..self }
    }

    #[must_use]
    pub fn bytes(&self) -> &[u8] {
        match &self.stored {
            Storage::Inline(length, bytes) => bytes.get(..usize::from(*length)).unwrap_or_default(),
            Storage::Heap(bytes) => bytes,
        }
    }

    pub(super) fn bytes_mut(&mut self) -> &mut [u8] {
        match &mut self.stored {
            Storage::Inline(length, bytes) => bytes.get_mut(..usize::from(*length)).unwrap_or_default(),
            Storage::Heap(bytes) => bytes,
        }
    }

    /// Returns the original length in bytes.
    #[must_use]
    pub fn full_length(&self) -> u32 {
        self.full_length
    }

    #[must_use]
    pub fn is_truncated(&self) -> bool {
        u32::try_from(self.bytes().len()).is_ok_and(|stored| stored < self.full_length)
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.bytes().is_empty()
    }

    /// Converts to a string for a sink that escapes special characters itself. Invalid UTF-8 becomes `\xNN`.
    #[must_use]
    pub fn to_text(&self) -> String {
        self.to_string()
    }
}

impl fmt::Display for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for chunk in self.bytes().utf8_chunks() {
            f.write_str(chunk.valid())?;
            for byte in chunk.invalid() {
                write!(f, "\\x{byte:02x}")?;
            }
        }
        Ok(())
    }
}

impl fmt::Debug for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\"{}\"", self.bytes().escape_ascii())?;
        if self.is_truncated() { write!(f, " of {}", self.full_length) } else { Ok(()) }
    }
}

impl PartialEq for Text {
    fn eq(&self, other: &Self) -> bool {
        self.bytes() == other.bytes() && self.full_length == other.full_length
    }
}
impl Eq for Text {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_texts_are_truncated_and_marked() {
        for length in [0, 1, INLINE, INLINE + 1, 300] {
            let text = Text::new(&vec![b'a'; length], 256);
            assert_eq!(text.bytes().len(), length.min(256));
            assert_eq!(text.full_length() as usize, length);
            assert_eq!(text.is_truncated(), length > 256);
        }
        assert_eq!(Text::new(b"a\xffb\0", 9).to_text(), "a\\xffb\0");
        assert_eq!(format!("{:?}", Text::new(b"a\nb", 2)), "\"a\\n\" of 3");
    }
}
