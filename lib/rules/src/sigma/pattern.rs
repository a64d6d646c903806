//! Texts with wildcards: `*` stands for any bytes, and `?` for one byte. After a backslash, these characters and
//! the backslash stand for themselves.

/// The position that a text needs in a value.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Position {
    #[default]
    Whole,
    Start,
    End,
    Anywhere,
}

/// A text with wildcards.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Pattern {
    /// The pieces between the asterisks. A missing byte stands for `?`.
    pieces: Vec<Vec<Option<u8>>>,
    /// Whether upper and lower case differ. If they do not, the pieces are in lower case.
    is_cased: bool,
}

impl Pattern {
    pub(super) fn new(text: &str, position: Position, is_cased: bool) -> Self {
        let (mut pieces, mut piece) = (Vec::new(), Vec::new());
        let mut bytes = text.bytes().peekable();
        while let Some(byte) = bytes.next() {
            let unit = match byte {
                b'*' => {
                    pieces.push(std::mem::take(&mut piece));
                    continue;
                }
                b'?' => None,
                b'\\' => bytes.next_if(|next| matches!(next, b'*' | b'?' | b'\\')).or(Some(byte)),
                _ => Some(byte),
            };
            piece.push(unit);
        }
        pieces.push(piece);
        Self::placed(pieces, position, is_cased)
    }

    /// Returns a pattern without wildcards.
    pub(super) fn literal(text: &[u8], position: Position, is_cased: bool) -> Self {
        Self::placed(vec![text.iter().copied().map(Some).collect()], position, is_cased)
    }

    fn placed(mut pieces: Vec<Vec<Option<u8>>>, position: Position, is_cased: bool) -> Self {
        if !is_cased {
            pieces.iter_mut().flatten().flatten().for_each(|byte| byte.make_ascii_lowercase());
        }
        if matches!(position, Position::End | Position::Anywhere) {
            pieces.insert(0, Vec::new());
        }
        if matches!(position, Position::Start | Position::Anywhere) {
            pieces.push(Vec::new());
        }
        Self { pieces, is_cased }
    }

    /// Returns the text if the pattern has no wildcards and matches only the whole value.
    pub(super) fn as_literal(&self) -> Option<Vec<u8>> {
        match self.pieces.as_slice() {
            [only] => only.iter().copied().collect(),
            _ => None,
        }
    }

    pub(super) fn is_match(&self, value: &[u8]) -> bool {
        let [first, between @ .., last] = self.pieces.as_slice() else {
            let rest = self.pieces.first().and_then(|all| self.strip(all, value));
            return rest.is_some_and(<[u8]>::is_empty);
        };
        let Some(mut rest) = self.strip(first, value) else { return false };
        for piece in between {
            match self.find(piece, rest) {
                Some(after) => rest = after,
                None => return false,
            }
        }
        let end = rest.len().checked_sub(last.len()).and_then(|at| rest.get(at..));
        end.is_some_and(|end| self.strip(last, end).is_some())
    }

    /// Returns the longest text that every matching value contains, in lower case. It may be empty.
    pub(super) fn longest_text(&self) -> Vec<u8> {
        let texts = self.pieces.iter().flat_map(|piece| piece.split(Option::is_none));
        let longest = texts.max_by_key(|text| text.len()).unwrap_or_default();
        longest.iter().flatten().map(u8::to_ascii_lowercase).collect()
    }

    /// If a text begins with a piece, returns the remaining text.
    fn strip<'a>(&self, piece: &[Option<u8>], text: &'a [u8]) -> Option<&'a [u8]> {
        let (start, rest) = text.split_at_checked(piece.len())?;
        let is_same = |(wanted, byte): (&Option<u8>, &u8)| {
            wanted
                .is_none_or(|wanted| wanted == if self.is_cased { *byte } else { byte.to_ascii_lowercase() })
        };
        piece.iter().zip(start).all(is_same).then_some(rest)
    }

    /// Finds the first occurrence of a piece, and returns the remaining text.
    fn find<'a>(&self, piece: &[Option<u8>], text: &'a [u8]) -> Option<&'a [u8]> {
        (0..=text.len()).find_map(|at| self.strip(piece, text.get(at..)?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn matches(pattern: &str, position: Position, value: &str) -> bool {
        Pattern::new(pattern, position, false).is_match(value.as_bytes())
    }

    #[test]
    fn a_text_has_to_be_where_its_position_says() {
        for (position, values) in [
            (Position::Whole, [true, false, false, false]),
            (Position::Start, [true, true, false, false]),
            (Position::End, [true, false, true, false]),
            (Position::Anywhere, [true, true, true, true]),
        ] {
            assert_eq!(
                ["/Etc", "/etc/x", "x/ETC", "x/etc/x"].map(|value| matches("/etc", position, value)),
                values,
                "{position:?}"
            );
        }
    }

    #[test]
    fn asterisks_and_question_marks_are_wildcards_unless_they_are_escaped() {
        for (pattern, value, expected) in [
            ("/home/*/.bashrc", "/home/a/b/.bashrc", true),
            ("/home/*/.bashrc", "/home/.bashrc", false),
            ("a*a", "a", false),
            ("a*a", "aa", true),
            ("*", "", true),
            ("a?c", "abc", true),
            ("a?c", "ac", false),
            (r"a\*c", "a*c", true),
            (r"a\*c", "abc", false),
            (r"a\?c", "abc", false),
            (r"c:\windows", r"C:\Windows", true),
            (r"a\\*", r"a\bc", true),
            (r"a\\*", "abc", false),
            ("ab*bc*cd", "abbcd", false),
            ("ab*bc*cd", "ab-bc-cd", true),
        ] {
            assert_eq!(matches(pattern, Position::Whole, value), expected, "{pattern} {value}");
        }
    }

    #[test]
    fn case_counts_only_where_the_rule_says_so() {
        let cased = Pattern::new("GET", Position::Anywhere, true);
        assert!(cased.is_match(b"a GET b") && !cased.is_match(b"a get b"));
        assert_eq!(cased.longest_text(), b"get");
    }

    #[test]
    fn the_longest_text_is_between_wildcards() {
        let longest = |pattern| Pattern::new(pattern, Position::Anywhere, false).longest_text();
        assert_eq!(
            [longest("WGET * | s"), longest("a?bc*"), longest("*?")],
            [b"wget ".to_vec(), b"bc".to_vec(), vec![]]
        );
    }

    proptest! {
        #[test]
        fn a_value_matches_a_pattern_made_of_its_pieces(pieces in prop::collection::vec("[a-c]{0,3}", 1..5), gap in "[a-c]{0,2}") {
            prop_assert!(matches(&pieces.join("*"), Position::Whole, &pieces.join(&gap)));
        }
    }
}
