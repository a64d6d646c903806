//! YAML files with several documents, each of which is read or refused on its own.

use super::{ItemError, Problem};
use encoding_rs::UTF_8;
use serde::de::{DeserializeOwned, DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use std::{borrow::Cow, cell::Cell, fmt};

/// Largest file with parsers or rules in bytes. The largest one of `CrowdSec`'s hub has 62 KiB.
const MAX_FILE_BYTES: usize = 1 << 20;
/// The values of a document may be this many times as large as its text, since references to anchors repeat values.
const MAX_EXPANSION: usize = 4;

/// A character that is often in text copied from web pages.
const NO_BREAK_SPACE: char = '\u{a0}';

/// A document of a YAML file.
#[derive(Debug, Clone, Copy)]
pub struct Document<'a> {
    file: &'a str,
    text: &'a str,
    /// Number of lines in the file before the document.
    offset: usize,
}

/// Decodes a file. Removes the byte-order mark, and converts line ends to line feeds and special spaces to ordinary
/// ones.
///
/// Errors: the file is too large, or neither UTF-8 nor UTF-16 with a byte-order mark.
pub fn decode<'a>(file: &str, content: &'a [u8]) -> Result<Cow<'a, str>, Problem> {
    let problem = |line, what: String| Problem { file: file.to_owned(), line, what, is_off: true };
    if content.len() > MAX_FILE_BYTES {
        return Err(problem(1, format!("the file has more than {} MiB", MAX_FILE_BYTES >> 20)));
    }
    // A byte-order mark selects UTF-16, the default of PowerShell.
    let (text, encoding, has_errors) = UTF_8.decode(content);
    if has_errors && encoding == UTF_8 {
        let before = text.split(char::REPLACEMENT_CHARACTER).next().unwrap_or_default();
        let line = 1 + before.matches('\n').count();
        return Err(problem(line, "the file is not UTF-8: save it in this encoding".to_owned()));
    }
    match text.contains(['\r', NO_BREAK_SPACE]) {
        true => Ok(Cow::Owned(text.replace("\r\n", "\n").replace('\r', "\n").replace(NO_BREAK_SPACE, " "))),
        false => Ok(text),
    }
}

/// Returns the documents of a decoded file, without empty ones.
#[must_use]
pub fn documents<'a>(file: &'a str, text: &'a str) -> Vec<Document<'a>> {
    let mut documents = Vec::new();
    let (mut start, mut offset, mut at) = (0, 0, 0);
    for (number, line) in text.split_inclusive('\n').enumerate() {
        // Three dashes at the start of a line end a document, even within a multi-line text.
        let after = line.strip_prefix("---");
        if after.is_some_and(|after| after.is_empty() || after.starts_with(char::is_whitespace)) {
            documents.push(Document { file, text: text.get(start..at).unwrap_or_default(), offset });
            (start, offset) = (at + 3, number);
        }
        at += line.len();
    }
    documents.push(Document { file, text: text.get(start..).unwrap_or_default(), offset });
    documents.retain(|document| document.first_line().is_some());
    documents
}

impl<'a> Document<'a> {
    #[must_use]
    pub const fn file(&self) -> &'a str {
        self.file
    }

    #[must_use]
    pub const fn text(&self) -> &'a str {
        self.text
    }

    /// Whether a line of the document begins with this key.
    #[must_use]
    pub fn has_key(&self, key: &str) -> bool {
        let is_key =
            |line: &str| line.strip_prefix(key).is_some_and(|rest| rest.trim_start().starts_with(':'));
        self.text.lines().any(is_key)
    }

    /// Parses the document into a type.
    ///
    /// Errors: the document is no valid YAML, its references make it much larger than its text, or it does not fit
    /// the type.
    pub fn read<T: DeserializeOwned>(&self) -> Result<T, Problem> {
        let left = Cell::new(MAX_EXPANSION * self.text.len());
        let measured = Measure(&left).deserialize(serde_norway::Deserializer::from_str(self.text));
        let read = measured.and_then(|()| serde_norway::from_str(self.text));
        read.map_err(|error: serde_norway::Error| self.yaml_problem(&error))
    }

    /// Returns the report about an item of this document that is disabled because of an error.
    #[must_use]
    pub fn problem(&self, error: &ItemError) -> Problem {
        let (file, line) = (self.file.to_owned(), self.line_of(&error.near));
        Problem { file, line, what: error.what.clone(), is_off: true }
    }

    fn yaml_problem(&self, error: &serde_norway::Error) -> Problem {
        let (mut what, mut line) = (error.to_string(), 1);
        if let Some(location) = error.location() {
            line = location.line().max(1);
            let place = format!(" at line {} column {}", location.line(), location.column());
            what.truncate(what.strip_suffix(&place).unwrap_or(&what).len());
        }
        let first = self.text.lines().nth(line - 1).and_then(|text| text.chars().next());
        let what = match first {
            Some('\t') => "the line begins with a tab: indent it with spaces".to_owned(),
            Some('`') => "this line is no YAML: remove the marks around the code".to_owned(),
            _ => with_lines_of_file(&what, self.offset),
        };
        Problem { file: self.file.to_owned(), line: self.offset + line, what, is_off: true }
    }

    /// Returns the number of the first line with content, counted in the document from 0.
    fn first_line(&self) -> Option<usize> {
        let is_content = |line: &str| !matches!(line.trim_start().chars().next(), None | Some('#' | '%'));
        self.text.lines().position(is_content)
    }

    /// Returns the line of the file that contains a text. If no line does, returns the first line with content.
    fn line_of(&self, text: &str) -> usize {
        let start = text.trim_start().lines().next().unwrap_or_default().trim_end();
        // The YAML file may contain the text with escapes, so only the part before the first special character is
        // searched.
        let unescaped = start.split(['\\', '"', '\'']).next().unwrap_or_default();
        let found = [start, unescaped].into_iter().filter(|text| !text.is_empty()).find_map(|text| {
            let before = self.text.get(..self.text.find(text)?)?;
            Some(before.matches('\n').count())
        });
        self.offset + 1 + found.or_else(|| self.first_line()).unwrap_or_default()
    }
}

/// Adds `offset` to the line numbers in a message of the YAML parser, which counts from the start of the document.
fn with_lines_of_file(message: &str, offset: usize) -> String {
    let mut parts = message.split(" line ");
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let digits = part.find(|char: char| !char.is_ascii_digit()).unwrap_or(part.len());
        let (number, rest) = part.split_at(digits);
        text.push_str(" line ");
        match number.parse::<usize>() {
            Ok(number) => text.push_str(&number.saturating_add(offset).to_string()),
            Err(_) => text.push_str(number),
        }
        text.push_str(rest);
    }
    text
}

/// Adds up the sizes of all values of a document, including repeated ones, without storing them. The cell contains
/// the size that is still allowed.
struct Measure<'a>(&'a Cell<usize>);

impl Measure<'_> {
    fn add<E: serde::de::Error>(&self, bytes: usize) -> Result<(), E> {
        let left = self.0.get().checked_sub(bytes + 1);
        self.0.set(left.ok_or_else(|| E::custom("references to anchors make it much larger than its text"))?);
        Ok(())
    }
}

impl<'de> DeserializeSeed<'de> for Measure<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Measure<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value without a tag")
    }

    fn visit_unit<E: serde::de::Error>(self) -> Result<(), E> {
        self.add(0)
    }

    fn visit_bool<E: serde::de::Error>(self, _: bool) -> Result<(), E> {
        self.add(0)
    }

    fn visit_i64<E: serde::de::Error>(self, _: i64) -> Result<(), E> {
        self.add(0)
    }

    fn visit_u64<E: serde::de::Error>(self, _: u64) -> Result<(), E> {
        self.add(0)
    }

    fn visit_f64<E: serde::de::Error>(self, _: f64) -> Result<(), E> {
        self.add(0)
    }

    fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<(), E> {
        self.add(text.len())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut entries: A) -> Result<(), A::Error> {
        self.add(0)?;
        while entries.next_element_seed(Self(self.0))?.is_some() {}
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<(), A::Error> {
        self.add(0)?;
        while entries.next_key_seed(Self(self.0))?.is_some() {
            entries.next_value_seed(Self(self.0))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde::Deserialize;

    #[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Item {
        name: String,
        #[serde(default)]
        size: u32,
    }

    fn read(text: &str) -> Vec<Result<Item, String>> {
        let text = decode("a.yaml", text.as_bytes()).unwrap();
        let read = |document: &Document<'_>| document.read().map_err(|problem| problem.to_string());
        documents("a.yaml", &text).iter().map(read).collect()
    }

    fn item(name: &str) -> Result<Item, String> {
        Ok(Item { name: name.to_owned(), size: 0 })
    }

    #[test]
    fn a_wrong_document_is_named_by_its_line_and_the_others_are_read() {
        let text =
            "# first\nname: a\n---\n\nname: b\nsise: 1\n--- # last\nname: [\n---\nname: d\n---\n# nothing\n";
        let read = read(text);
        assert_eq!((&read[0], &read[3], read.len()), (&item("a"), &item("d"), 4));
        let error = read[1].clone().unwrap_err();
        assert!(error.starts_with("a.yaml:6: ") && error.contains("unknown field `sise`"), "{error}");
        let error = read[2].clone().unwrap_err();
        assert!(error.starts_with("a.yaml:9: ") || error.starts_with("a.yaml:8: "), "{error}");
    }

    #[test]
    fn the_forms_in_which_editors_save_a_file_mean_the_same() {
        let text = "name: a\n---\nname: b\n";
        for form in [
            text.replace('\n', "\r\n"),
            text.replace('\n', "\r"),
            format!("\u{feff}{text}"),
            text.trim_end().to_owned(),
            text.replace('\n', "  \n\n"),
            text.replace(' ', "\u{a0}"),
        ] {
            assert_eq!(read(&form), [item("a"), item("b")], "{form:?}");
        }
        let utf16: Vec<u8> = format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert_eq!(decode("a.yaml", &utf16).unwrap(), text);
        let problem = decode("a.yaml", b"name: a\nname: \xff").unwrap_err();
        assert_eq!(problem.to_string(), "a.yaml:2: the file is not UTF-8: save it in this encoding");
    }

    #[test]
    fn a_leading_tab_and_the_fences_of_markdown_are_reported() {
        for (text, expected) in [
            ("name: a\nlabels:\n\tx: y\n", "a.yaml:3: the line begins with a tab"),
            ("```yaml\nname: a\n```\n", "a.yaml:1: this line is no YAML"),
        ] {
            let error = read(text)[0].clone().unwrap_err();
            assert!(error.starts_with(expected), "{error}");
        }
    }

    #[test]
    fn references_cannot_make_a_document_much_larger_than_its_text() {
        let repeated = format!("a: &a {}\nb: [{}]\n", "x".repeat(1_000), vec!["*a"; 1_000].join(", "));
        let nested = "a: &a [x, x, x, x, x, x, x, x]\nb: &b [*a, *a, *a, *a, *a, *a, *a, *a]\nc: [*b, *b, *b, *b, *b]\n";
        for text in [&repeated, nested] {
            let documents = documents("bomb.yaml", text);
            let problem = documents[0].read::<serde_norway::Value>().unwrap_err();
            assert!(problem.what.contains("references to anchors"), "{problem}");
        }
        assert!(read(&format!("name: {}", "[".repeat(10_000)))[0].is_err());
        assert!(decode("large.yaml", &vec![b'#'; MAX_FILE_BYTES + 1]).is_err());
    }

    #[test]
    fn the_line_of_a_wrong_text_is_found() {
        let text = "name: a\n---\n# x\nname: b\nfilter: \"evt.X == \\\"y\\\"\"\n";
        let documents = documents("a.yaml", text);
        let line = |near: &str| documents[1].problem(&ItemError::new(near, "wrong")).line;
        assert_eq!([line("evt.X == \"y\""), line("filter"), line("elsewhere"), line("")], [5, 5, 4, 4]);
    }
}
