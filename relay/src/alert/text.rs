//! Splits the text of a message for channels that limit its length.

/// Splits a text into parts of at most `length` characters, at line ends if possible. The rest after `count` parts
/// is replaced by `…`.
pub(super) fn parts(text: &str, length: usize, count: usize) -> Vec<String> {
    let (mut parts, mut rest) = (Vec::new(), text.trim_end());
    while !rest.is_empty() && parts.len() < count {
        let is_last = parts.len() + 1 == count;
        let place = |number: usize| rest.char_indices().nth(number).map(|(place, _)| place);
        let Some(end) = place(length) else {
            parts.push(rest.to_owned());
            break;
        };
        let end = if is_last { place(length.saturating_sub(1)).unwrap_or(end) } else { end };
        let line_end = rest.split_at(end).0.rfind('\n').filter(|line_end| *line_end > end / 2);
        let (part, after) = rest.split_at(line_end.unwrap_or(end));
        parts.push(if is_last { format!("{part}…") } else { part.to_owned() });
        rest = after.trim_start_matches('\n');
    }
    parts
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::foreign_text::plain;

    #[test]
    fn text_from_elsewhere_is_no_link_and_has_no_controls() {
        let hostile = "GET /\u{1b}[2J\r\nBcc: x@example.org https://evil.example www.evil.example\u{202e}";
        let plain = plain(hostile);
        assert!(!plain.contains(['\u{1b}', '\r', '\n', '\u{202e}']), "{plain}");
        assert!(!plain.contains("://") && !plain.contains("www."), "{plain}");
    }

    #[test]
    fn long_texts_are_split_at_line_ends_and_cut() {
        assert_eq!(parts("ab\ncd\nef", 5, 9), ["ab\ncd", "ef"]);
        assert_eq!(parts("äöüäöü", 4, 9), ["äöüä", "öü"]);
        assert_eq!(parts("äöüäöü", 4, 1), ["äöü…"]);
        assert_eq!(parts("abcd\n", 4, 1), ["abcd"]);
        assert!(parts("\n", 4, 1).is_empty());
    }
}
