//! Splits the content of a file into lines.

use crate::logs::line::{length_limit, line_text, without_hole};
use bytes::Bytes;
use memchr::{memchr, memchr_iter, memrchr};
use std::path::Path;

/// How the lines of a file are separated.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(in crate::logs) enum Framing {
    #[default]
    LineFeeds,
    /// By lengths, as Docker's driver `local` writes them.
    Lengths,
}

impl Framing {
    pub(in crate::logs) fn of(path: &Path) -> Self {
        let is_in_directory = path.parent().is_some_and(|directory| directory.ends_with("local-logs"));
        let has_name =
            path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"container.log"));
        if is_in_directory && has_name { Self::Lengths } else { Self::LineFeeds }
    }
}

/// Splits consecutive pieces of a file. Only LF ends a line. NUL, a CR without LF and invalid UTF-8 are part of the
/// line.
#[derive(Debug, Default)]
pub(in crate::logs) struct LineSplitter {
    pub(super) framing: Framing,
    /// The beginning of a line whose end was not read yet.
    partial: Vec<u8>,
    /// Whether everything up to the next LF is skipped.
    skips_line: bool,
}

/// The lines of one piece.
#[derive(Debug, Default, PartialEq, Eq)]
pub(in crate::logs) struct SplitLines {
    pub(in crate::logs) lines: Vec<Bytes>,
    /// Number of lines that were too long and are truncated.
    pub(super) cut: u64,
    /// Whether the first line is known to be the beginning of a write.
    pub(super) begins_write: bool,
}

impl LineSplitter {
    pub(in crate::logs) fn new(framing: Framing) -> Self {
        Self { framing, ..Self::default() }
    }

    /// Creates a splitter for a file that is read from the middle of a line. The rest of that line is skipped.
    pub(super) fn within_line() -> Self {
        Self { skips_line: true, ..Self::default() }
    }

    /// Whether everything up to the next LF is skipped.
    pub(super) fn skips_line(&self) -> bool {
        self.skips_line
    }

    /// Returns the number of bytes that belong to a line without an end.
    pub(super) fn partial_bytes(&self) -> usize {
        self.partial.len()
    }

    /// Returns the lines that end in this piece.
    pub(in crate::logs) fn split(&mut self, mut piece: &[u8]) -> SplitLines {
        let mut split = SplitLines::default();
        if self.framing == Framing::Lengths {
            self.partial.extend_from_slice(piece);
            split.lines.extend(super::frames::take_records(&mut self.partial).into_iter().map(Bytes::from));
            return split;
        }
        if self.skips_line {
            let Some(end) = memchr(b'\n', piece) else { return split };
            self.skips_line = false;
            piece = piece.get(end + 1..).unwrap_or_default();
        }
        let complete = memrchr(b'\n', piece).map_or(0, |end| end + 1);
        let (complete, rest) = piece.split_at(complete);
        if !complete.is_empty() {
            let mut block = std::mem::take(&mut self.partial);
            block.extend_from_slice(complete);
            let (block, mut start) = (Bytes::from(block), 0);
            for end in memchr_iter(b'\n', &block) {
                split.add(&block.slice(start..end));
                start = end + 1;
            }
        }
        self.keep(rest, &mut split);
        split
    }

    /// Returns the last line although it has no LF. Called when nothing is added to the file any more.
    pub(super) fn finish(&mut self) -> SplitLines {
        let mut split = SplitLines::default();
        split.add(&std::mem::take(&mut self.partial).into());
        split
    }

    /// Stores the beginning of a line until its end is read, up to the maximum length.
    fn keep(&mut self, rest: &[u8], split: &mut SplitLines) {
        let rest = if self.partial.is_empty() { without_hole(rest) } else { rest };
        self.partial.extend_from_slice(rest);
        if self.partial.len() > length_limit(&self.partial) {
            split.add(&std::mem::take(&mut self.partial).into());
            self.skips_line = true;
        }
    }
}

impl SplitLines {
    fn add(&mut self, line: &Bytes) {
        let text = line_text(line);
        let text = match text.get(..length_limit(text)) {
            Some(beginning) if text.len() > beginning.len() => {
                self.cut += 1;
                beginning
            }
            _ => text,
        };
        if !text.is_empty() {
            self.lines.push(line.slice_ref(text));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::logs::MAX_LINE_BYTES;
    use proptest::prelude::*;

    fn split(pieces: &[&[u8]]) -> Vec<Vec<u8>> {
        let mut splitter = LineSplitter::default();
        pieces.iter().flat_map(|piece| splitter.split(piece).lines).map(|line| line.to_vec()).collect()
    }

    #[test]
    fn a_line_may_arrive_in_pieces_and_ends_with_lf_only() {
        assert_eq!(split(&[b"on", b"e\ntw", b"o\r\nthree"]), [b"one".to_vec(), b"two".to_vec()]);
        assert_eq!(split(&[b"\xef\xbb\xbfone\n"]), [b"one".to_vec()]);
        assert_eq!(split(&[b"a\0b\rc\x1b[2J\xff\n\n"]), [b"a\0b\rc\x1b[2J\xff".to_vec()]);
    }

    #[test]
    fn the_first_64_kib_of_a_longer_line_are_read_and_the_rest_is_skipped() {
        for piece in [1_000, 70_000, 300_000] {
            let text = [vec![b'x'; 200_000], b"\nnext\n".to_vec()].concat();
            let mut splitter = LineSplitter::default();
            let found: Vec<_> = text.chunks(piece).map(|piece| splitter.split(piece)).collect();
            let lengths: Vec<_> = found.iter().flat_map(|split| &split.lines).map(Bytes::len).collect();
            assert_eq!(lengths, [MAX_LINE_BYTES, 4], "pieces of {piece}");
            assert_eq!(found.iter().map(|split| split.cut).sum::<u64>(), 1);
        }
    }

    #[test]
    fn a_line_without_an_end_uses_no_more_memory_than_the_longest_one() {
        let mut splitter = LineSplitter::default();
        for _ in 0..1_000 {
            splitter.split(&[b'x'; 10_000]);
            assert!(splitter.partial.capacity() <= 4 * MAX_LINE_BYTES);
        }
    }

    #[test]
    fn the_hole_after_a_truncation_belongs_to_no_line() {
        let hole = vec![0; 300_000];
        assert_eq!(split(&[&hole, b"\0first\n", b"second\n"]), [b"first".to_vec(), b"second".to_vec()]);
    }

    #[test]
    fn a_file_that_is_read_from_within_a_line_begins_with_the_next_one() {
        let mut splitter = LineSplitter::within_line();
        assert_eq!(splitter.split(b"192.0.2.1 forged").lines, Vec::<Bytes>::new());
        assert_eq!(splitter.split(b" end\nnext\nlast").lines, ["next"]);
        assert_eq!(splitter.finish().lines, ["last"]);
    }

    proptest! {
        #[test]
        fn pieces_of_any_size_give_the_same_lines(
            text in prop::collection::vec(prop_oneof![Just(b'\n'), any::<u8>()], 0..200),
            size in 1_usize..50,
        ) {
            prop_assert_eq!(split(&text.chunks(size).collect::<Vec<_>>()), split(&[&text]));
        }
    }
}
