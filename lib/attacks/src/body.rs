//! Detects attacks in the body of a request: each form field and each JSON string is inspected like a
//! parameter.
//!
//! Fields are inspected separately, so words from two fields never add up. Text written by people is no
//! attack, whatever it quotes. The content of uploaded files is not inspected.

use super::{
    AttackDetector, AttackSet, BodyFormat,
    decoding::decode_json,
    is_plain,
    patterns::{DECODED, PROSE, VALUE},
    prose::{is_search, is_text},
};
use memchr::memmem;

impl AttackDetector {
    /// Returns the attacks in a body or in the beginning of one.
    pub fn inspect_body(&mut self, format: BodyFormat, body: &[u8]) -> AttackSet {
        let mut attacks = AttackSet::default();
        // Some programs send JSON with the content type of a form or of plain text.
        let is_json = matches!(body.trim_ascii_start(), [b'{' | b'[', ..]);
        match format {
            BodyFormat::Multipart => self.inspect_multipart(body, &mut attacks),
            _ if is_json => self.inspect_json(body, &mut attacks),
            BodyFormat::Form => self.inspect_form(body, &mut attacks),
            BodyFormat::Json | BodyFormat::Text if is_text(body) => {}
            BodyFormat::Json | BodyFormat::Text => attacks = self.inspect_header(body),
        }
        attacks
    }

    fn inspect_form(&mut self, body: &[u8], attacks: &mut AttackSet) {
        for field in body.split(|byte| *byte == b'&').filter(|field| !is_plain(field)) {
            let equals = memchr::memchr(b'=', field).unwrap_or(field.len());
            let (name, value) = field.split_at(equals);
            self.inspect_field(
                name,
                |buffer| netguard_core::percent::decode_form(value.get(1..).unwrap_or_default(), buffer),
                attacks,
            );
        }
    }

    /// Inspects the string values. Numbers and member names cannot carry an attack.
    fn inspect_json(&mut self, body: &[u8], attacks: &mut AttackSet) {
        let (mut rest, mut name): (&[u8], &[u8]) = (body, &[]);
        while let Some(start) = memchr::memchr(b'"', rest) {
            let string = rest.get(start + 1..).unwrap_or_default();
            let length = string_end(string);
            let text = string.get(..length).unwrap_or_default();
            rest = string.get(length + 1..).unwrap_or_default();
            if rest.trim_ascii_start().starts_with(b":") {
                name = text;
            } else if !is_plain(text) {
                self.inspect_field(name, |buffer| decode_json(text, buffer), attacks);
            }
        }
    }

    fn inspect_multipart(&mut self, body: &[u8], attacks: &mut AttackSet) {
        // The first line is the boundary between the parts (RFC 2046 section 5.1.1).
        let Some(end) = memmem::find(body, b"\r\n").filter(|_| body.starts_with(b"--")) else { return };
        let (boundary, rest) = body.split_at(end);
        let boundary = memmem::Finder::new(boundary);
        let mut rest = rest;
        loop {
            let end = boundary.find(rest).unwrap_or(rest.len());
            let part = rest.get(..end).unwrap_or_default();
            if let Some(head) = memmem::find(part, b"\r\n\r\n") {
                let (head, value) = part.split_at(head);
                let value = value.trim_ascii();
                if memmem::find(head, b"filename").is_none() && !is_plain(value) {
                    self.inspect_field(field_name(head), |buffer| buffer.extend_from_slice(value), attacks);
                }
            }
            let Some(next) = rest.get(end + boundary.needle().len()..) else { return };
            rest = next;
        }
    }

    /// Inspects one field. `write` appends the value as the application receives it.
    fn inspect_field(&mut self, name: &[u8], write: impl FnOnce(&mut Vec<u8>), attacks: &mut AttackSet) {
        let mut field = std::mem::take(&mut self.field);
        field.clear();
        field.extend_from_slice(name);
        field.push(b'=');
        write(&mut field);
        field.truncate(field.trim_ascii_end().len());
        let value = field.get_mut(name.len() + 1..).unwrap_or_default();
        if !is_text(value) {
            // A shell treats the next line as another command.
            value.iter_mut().filter(|byte| **byte == b'\n').for_each(|byte| *byte = b';');
            let place = if is_search(&field) && !is_stored_text(name) { PROSE } else { VALUE };
            self.inspect_piece(&field, place | DECODED, 0, attacks);
        }
        self.field = field;
    }
}

/// Returns whether a field name is a search term in a query, but stored text in a body.
fn is_stored_text(name: &[u8]) -> bool {
    matches!(name, b"text" | b"title")
}

/// Returns the offset of the closing quote of a JSON string (RFC 8259 section 7).
fn string_end(text: &[u8]) -> usize {
    let mut at = 0;
    while let Some(found) = memchr::memchr2(b'"', b'\\', text.get(at..).unwrap_or_default()) {
        at += found;
        if text.get(at) == Some(&b'"') {
            return at;
        }
        at += 2;
    }
    text.len()
}

/// Returns the value of `name="…"` in a part's `Content-Disposition`.
fn field_name(head: &[u8]) -> &[u8] {
    const NAME: &[u8] = b"name=\"";
    let start = memmem::find(head, NAME).map_or(head.len(), |at| at + NAME.len());
    head.get(start..).unwrap_or_default().split(|byte| *byte == b'"').next().unwrap_or_default()
}
