//! Prepares text from other sources to be shown: a terminal prints it instead of interpreting it, and its length is
//! limited.

use std::{borrow::Cow, fmt::Write as _};

/// Returns whether a character is a control character (C0, DEL, C1), or an invisible one that reorders or
/// hides text.
const fn is_dangerous(character: char) -> bool {
    matches!(character,
        '\0'..='\u{1f}' | '\u{7f}'..='\u{9f}'
        | '\u{ad}' | '\u{61c}' | '\u{180e}'
        | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}'
        | '\u{feff}' | '\u{fff9}'..='\u{fffb}' | '\u{e0000}'..='\u{e007f}')
}

/// Returns whether all bytes are printable ASCII, as those of nearly every text are.
#[must_use]
pub fn is_plain(bytes: &[u8]) -> bool {
    // A loop without an early exit checks many bytes at once.
    bytes.iter().fold(true, |is_plain, byte| is_plain & matches!(byte, b' '..=b'~'))
}

/// Escapes `text` for one line: dangerous characters, line ends and tabs are written out, such as `\u{1b}`.
pub fn one_line(text: &str) -> Cow<'_, str> {
    if is_plain(text.as_bytes()) || !text.contains(is_dangerous) {
        return Cow::Borrowed(text);
    }
    let mut shown = String::with_capacity(text.len() + 8);
    for character in text.chars() {
        match character {
            '\n' => shown.push_str("\\n"),
            '\t' => shown.push_str("\\t"),
            '\r' => shown.push_str("\\r"),
            other if is_dangerous(other) => {
                // Writing to a string cannot fail.
                let _ = write!(shown, "\\u{{{:x}}}", u32::from(other));
            }
            other => shown.push(other),
        }
    }
    Cow::Owned(shown)
}

/// Escapes `text` as [`one_line`] does, and makes no copy of a text that needs no escape.
#[must_use]
pub fn into_one_line(text: String) -> String {
    match one_line(&text) {
        Cow::Borrowed(_) => text,
        Cow::Owned(escaped) => escaped,
    }
}

/// Escapes a text of several lines, in which line ends and tabs stay.
pub fn lines(text: &str) -> String {
    text.split('\n')
        .map(|line| line.split('\t').map(one_line).collect::<Vec<_>>().join("\t"))
        .collect::<Vec<_>>()
        .join("\n")
}

/// Escapes dangerous characters in JSON text as `\uXXXX`: the value is the same, and a terminal prints it
/// safely. serde_json escapes only what JSON requires.
pub fn json(text: &str) -> Cow<'_, str> {
    let needs_escape = |character: char| is_dangerous(character) && character != '\n';
    if is_plain(text.as_bytes()) || !text.contains(needs_escape) {
        return Cow::Borrowed(text);
    }
    let mut shown = String::with_capacity(text.len() + 8);
    for character in text.chars() {
        if needs_escape(character) {
            for unit in character.encode_utf16(&mut [0; 2]) {
                let _ = write!(shown, "\\u{unit:04x}");
            }
        } else {
            shown.push(character);
        }
    }
    Cow::Owned(shown)
}

/// Returns the beginning of a text, at most `max` bytes, without a part of a character.
#[must_use]
pub fn beginning(text: &str, max: usize) -> &str {
    let end = (0..=max.min(text.len())).rev().find(|end| text.is_char_boundary(*end)).unwrap_or_default();
    text.get(..end).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_and_invisible_characters_are_escaped() {
        assert_eq!(one_line("web-1 ok"), "web-1 ok");
        assert_eq!(one_line("\u{1b}[2J\u{9b}31m\u{7f}"), "\\u{1b}[2J\\u{9b}31m\\u{7f}");
        assert_eq!(one_line("a\nb\tc\r"), "a\\nb\\tc\\r");
        assert_eq!(one_line("evil\u{202e}txt.exe\u{200b}"), "evil\\u{202e}txt.exe\\u{200b}");
        assert_eq!(one_line("größe ✓ 東京"), "größe ✓ 東京");
        assert_eq!(lines("a\n\tb\u{1b}c\n"), "a\n\tb\\u{1b}c\n");
    }

    #[test]
    fn no_dangerous_character_is_plain() {
        let is_plain = |character: char| is_plain(format!("a{character}b").as_bytes());
        assert_eq!(('\0'..='\u{2ff}').filter(|character| is_plain(*character)).count(), 95);
        assert!(!('\0'..='\u{ffff}').any(|character| is_dangerous(character) && is_plain(character)));
    }

    #[test]
    fn a_text_is_cut_between_characters() {
        assert_eq!(["", "é", "éa", "éa"].map(str::len), [1, 2, 3, 9].map(|max| beginning("éa", max).len()));
        assert_eq!(beginning("日本", 5), "日");
    }

    #[test]
    fn escaped_json_is_the_same_value() {
        let value = serde_json::json!({ "a": "\u{9b}\u{202e}\u{e0001}x\u{1b}" });
        let text = serde_json::to_string_pretty(&value).unwrap();
        let shown = json(&text);
        assert!(!shown.contains(|character: char| is_dangerous(character) && character != '\n'));
        assert_eq!(serde_json::from_str::<serde_json::Value>(&shown).unwrap(), value);
    }
}
