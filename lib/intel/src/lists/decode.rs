//! Decodes the text of a file, and splits it into lines.

use std::borrow::Cow;

/// A decoded file.
#[derive(Debug)]
pub struct Decoded<'a> {
    pub text: Cow<'a, str>,
    /// Whether some bytes were invalid, and were replaced by U+FFFD.
    pub has_invalid_bytes: bool,
}

/// Decodes UTF-8, or UTF-16 with a byte order mark.
pub fn decode(input: &[u8]) -> Decoded<'_> {
    let (text, _, has_invalid_bytes) = encoding_rs::UTF_8.decode(input);
    Decoded { text, has_invalid_bytes }
}

/// Returns the lines of a text with their numbers from 1, whichever line ends it has. A line that begins with three
/// backquotes, as around text copied from a chat or a web page, is returned empty.
pub fn lines(text: &str) -> impl Iterator<Item = (u32, &str)> + Clone {
    // Only files from old Macs end lines with CR alone, and then all lines.
    let end = if text.contains('\n') { '\n' } else { '\r' };
    (1_u32..).zip(text.split(end)).map(|(number, line)| {
        let line = line.trim_matches(['\r', '\0', '\u{feff}']);
        (number, if line.starts_with("```") { "" } else { line })
    })
}

/// Removes white space and invisible characters around a text.
pub fn trim_invisible(text: &str) -> &str {
    text.trim_matches(|c: char| c.is_whitespace() || matches!(c, '\0' | '\u{feff}' | '\u{200b}'))
}

/// Returns the document without comment lines above it, and without the Markdown code fence around text copied from
/// a chat or page.
pub fn strip_surroundings(text: &str) -> &str {
    let mut rest = trim_invisible(text);
    while rest.starts_with("//") || rest.starts_with('#') || rest.starts_with("```") {
        rest = trim_invisible(rest.split_once(['\n', '\r']).map_or("", |(_, below)| below));
    }
    trim_invisible(rest.strip_suffix("```").unwrap_or(rest))
}
