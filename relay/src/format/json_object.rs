//! Writes a JSON object field by field.
//!
//! Most of a document for a search engine is the same in every event: names and constants. serde_json searches all of them
//! for characters to escape, which takes longer than reading the event.

use super::{Unsendable, json};
use netguard_core::escape;
use serde_json::{Value, value::RawValue};

/// An object that is being written. Names and constants are copied without escaping, so they must be printable ASCII
/// without `"` and `\`.
#[derive(Debug)]
pub(super) struct JsonObject<'a> {
    out: &'a mut Vec<u8>,
    has_fields: bool,
}

#[allow(
    clippy::inline_always,
    reason = "it makes the length of each name a constant, so that a few instructions copy it"
)]
impl JsonObject<'_> {
    /// Appends an object, on one line, with the fields that `write_fields` adds.
    #[inline(always)]
    pub(super) fn write<T>(out: &mut Vec<u8>, write_fields: impl FnOnce(&mut JsonObject<'_>) -> T) -> T {
        out.push(b'{');
        let result = write_fields(&mut JsonObject { out, has_fields: false });
        out.push(b'}');
        result
    }

    #[inline(always)]
    pub(super) fn object(&mut self, name: &'static str, write_fields: impl FnOnce(&mut JsonObject<'_>)) {
        self.begin_field(name);
        JsonObject::write(self.out, write_fields);
    }

    /// Adds a text that needs no escaping.
    #[inline(always)]
    pub(super) fn constant(&mut self, name: &'static str, text: &'static str) {
        self.begin_field(name);
        push_constant(self.out, text);
    }

    /// Adds a text, escaped where necessary.
    #[inline(always)]
    pub(super) fn text(&mut self, name: &'static str, text: &str) {
        self.joined(name, &[text]);
    }

    /// Adds a text if there is one.
    #[inline(always)]
    pub(super) fn optional_text(&mut self, name: &'static str, text: Option<&str>) {
        if let Some(text) = text {
            self.text(name, text);
        }
    }

    /// Adds the concatenation of several texts.
    #[inline(always)]
    pub(super) fn joined(&mut self, name: &'static str, pieces: &[&str]) {
        self.begin_field(name);
        push_text(self.out, pieces);
    }

    /// Adds a list of texts, unless it is empty.
    #[inline(always)]
    pub(super) fn texts<'t>(&mut self, name: &'static str, texts: impl IntoIterator<Item = &'t str>) {
        let mut texts = texts.into_iter();
        let Some(first) = texts.next() else { return };
        self.begin_field(name);
        self.out.push(b'[');
        push_text(self.out, &[first]);
        for text in texts {
            self.out.push(b',');
            push_text(self.out, &[text]);
        }
        self.out.push(b']');
    }

    /// Adds a number if there is one.
    #[inline(always)]
    pub(super) fn number(&mut self, name: &'static str, number: Option<u64>) {
        if let Some(number) = number {
            self.begin_field(name);
            // Writing a number to memory cannot fail.
            let _ = serde_json::to_writer(&mut *self.out, &number);
        }
    }

    /// Adds a value that is JSON already.
    ///
    /// Errors: it is not on one line.
    pub(super) fn json(&mut self, name: &'static str, value: &RawValue) -> Result<(), Unsendable> {
        self.begin_field(name);
        json::write(self.out, &value)
    }

    #[inline(always)]
    fn begin_field(&mut self, name: &'static str) {
        if self.has_fields {
            self.out.push(b',');
        }
        self.has_fields = true;
        push_constant(self.out, name);
        self.out.push(b':');
    }
}

#[allow(clippy::inline_always, reason = "as for the methods of `JsonObject`")]
#[inline(always)]
fn push_constant(out: &mut Vec<u8>, text: &'static str) {
    debug_assert!(needs_no_escape(text), "{text}");
    out.push(b'"');
    out.extend_from_slice(text.as_bytes());
    out.push(b'"');
}

/// Appends a text in quotes. Control characters and invisible ones are escaped, as by [`json::write`].
fn push_text(out: &mut Vec<u8>, pieces: &[&str]) {
    if pieces.iter().all(|piece| needs_no_escape(piece)) {
        out.push(b'"');
        for piece in pieces {
            out.extend_from_slice(piece.as_bytes());
        }
        out.push(b'"');
    } else {
        let quoted = Value::String(pieces.concat()).to_string();
        out.extend_from_slice(escape::json(&quoted).as_bytes());
    }
}

fn needs_no_escape(text: &str) -> bool {
    // A loop without an early exit checks many bytes at once.
    text.bytes().fold(true, |is_plain, byte| {
        is_plain & matches!(byte, b' '..=b'~') & (byte != b'"') & (byte != b'\\')
    })
}

#[cfg(test)]
mod tests {
    use super::{super::samples, *};
    use proptest::prelude::*;
    use serde_json::json;

    proptest! {
        #[test]
        fn an_object_is_written_as_serde_json_writes_it(first in samples::texts(), second in any::<String>(), number in any::<u64>()) {
            let mut written = Vec::new();
            JsonObject::write(&mut written, |object| {
                object.texts("absent", []);
                object.object("empty", |empty| empty.number("absent", None));
                object.object("inner", |inner| {
                    inner.constant("constant", "a & b");
                    inner.joined("joined", &[&first, "-", &second]);
                });
                object.texts("list", [first.as_str(), second.as_str()]);
                object.number("number", Some(number));
                object.optional_text("absent", None);
                object.optional_text("text", Some(&second));
            });
            let same = json!({
                "empty": {}, "inner": { "constant": "a & b", "joined": format!("{first}-{second}") },
                "list": [first, second], "number": number, "text": second,
            });
            let mut expected = Vec::new();
            json::write(&mut expected, &same).unwrap();
            prop_assert_eq!(String::from_utf8(written), String::from_utf8(expected));
        }
    }
}
