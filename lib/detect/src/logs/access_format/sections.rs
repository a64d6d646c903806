//! Finds the fields of a line.
//!
//! The quotes that the web server writes divide a line into sections. Quotes within fields are escaped. In a
//! section, fields without blanks are parsed from both ends. So at most one field with any text remains in the
//! middle.

use super::{
    FormatError,
    fields::{Field, Shape},
    syntax::{Token, Written},
};
use memchr::{memchr, memchr_iter, memrchr, memrchr_iter};

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct Section {
    /// Fields that are parsed from the left, each with the text before it.
    left: Vec<Piece>,
    /// The text after these fields.
    middle: Box<[u8]>,
    /// A field that can contain any text, with the text after it.
    free: Option<(Field, Box<[u8]>)>,
    /// Fields that are parsed from the right, each with the text after it.
    right: Vec<Piece>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Piece {
    text: Box<[u8]>,
    field: Field,
    extent: Extent,
}

/// How the end of a field is found.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Extent {
    Fixed(usize),
    /// The field ends at this byte, after this number of blanks. It is the adjacent byte of the text on the other
    /// side.
    Until(u8, usize),
    /// The field extends to the end of the section.
    ToEnd,
}

/// A field with the text before it, while a section is created.
#[derive(Debug)]
struct Named {
    before: String,
    name: String,
    field: Field,
    shape: Shape,
}

/// Divides a format into sections.
///
/// Errors: two adjacent fields can contain any text, and the end of the first one cannot be found.
pub(super) fn divide(written: Written) -> Result<Vec<Section>, FormatError> {
    let (mut sections, mut fields, mut before) = (Vec::new(), Vec::new(), String::new());
    for token in written.tokens {
        match token {
            Token::Literal(text) if written.is_escaped => {
                let mut parts = text.split('"');
                before.push_str(parts.next().unwrap_or_default());
                for part in parts {
                    sections.push(Section::new(std::mem::take(&mut fields), &before)?);
                    before = part.to_owned();
                }
            }
            Token::Literal(text) => before.push_str(&text),
            Token::Field { name, field, shape } => {
                let next = Named { before: std::mem::take(&mut before), name, field, shape };
                add(&mut fields, next)?;
            }
        }
    }
    sections.push(Section::new(fields, &before)?);
    Ok(sections)
}

/// Adds a field to a section, or joins it with the previous one.
fn add(fields: &mut Vec<Named>, next: Named) -> Result<(), FormatError> {
    let Some(last) = fields.last_mut() else {
        fields.push(next);
        return Ok(());
    };
    if let Some(joined) = last.field.joined(&next.before, next.field) {
        last.field = joined;
        if joined != Field::SourceAndPort {
            last.shape = Shape::Text;
        }
        last.name.push_str(&next.name);
    } else if next.before.is_empty() && !matches!(last.shape, Shape::Fixed(_)) {
        return Err(FormatError::Ambiguous(last.name.clone(), next.name));
    } else {
        fields.push(next);
    }
    Ok(())
}

/// Most fixed texts are empty. Their pointers lead to no memory, for which glibc's `memcmp` takes very long with AVX-512.
fn without_prefix<'a>(text: &'a [u8], prefix: &[u8]) -> Option<&'a [u8]> {
    if prefix.is_empty() { Some(text) } else { text.strip_prefix(prefix) }
}

fn without_suffix<'a>(text: &'a [u8], suffix: &[u8]) -> Option<&'a [u8]> {
    if suffix.is_empty() { Some(text) } else { text.strip_suffix(suffix) }
}

impl Section {
    /// Creates a section. `end` is the text after the last field.
    fn new(mut fields: Vec<Named>, end: &str) -> Result<Self, FormatError> {
        let is_free = |field: &Named| field.shape == Shape::Text;
        let (first, last) = (fields.iter().position(is_free), fields.iter().rposition(is_free));
        let (Some(first), Some(last)) = (first, last) else {
            return Ok(Self { left: read_from_left(&fields, end), middle: bytes(end), ..Self::default() });
        };
        // Several fields with any text are skipped together, if none of the fields among them is needed.
        let span = fields.get(first..=last).unwrap_or_default();
        if let Some(used) = span.iter().find(|field| field.field != Field::Ignored)
            && let Some(other) = span.iter().find(|other| is_free(other) && other.name != used.name)
        {
            return Err(FormatError::Ambiguous(used.name.clone(), other.name.clone()));
        }
        let after = fields.split_off(last + 1);
        let between = after.first().map_or(end, |next| &next.before);
        let free = fields.get(first).map(|field| (field.field, bytes(between)));
        let middle = fields.get(first).map(|field| field.before.clone()).unwrap_or_default();
        fields.truncate(first);
        Ok(Self {
            left: read_from_left(&fields, &middle),
            middle: bytes(&middle),
            free,
            right: read_from_right(&after, end),
        })
    }

    /// Calls `found` with the value of each field. Returns whether the text has this form. If not, `found` may have
    /// been called for some fields.
    pub(super) fn read<'a>(&self, mut text: &'a [u8], found: &mut impl FnMut(Field, &'a [u8])) -> bool {
        for piece in &self.left {
            let Some(rest) = without_prefix(text, &piece.text) else { return false };
            let length = match piece.extent {
                Extent::Fixed(length) => length,
                Extent::Until(byte, 0) => memchr(byte, rest).unwrap_or(rest.len()),
                Extent::Until(byte, blanks) => {
                    let Some(blank) = memchr_iter(b' ', rest).nth(blanks - 1) else { return false };
                    let after = rest.get(blank + 1..).unwrap_or_default();
                    memchr(byte, after).map_or(rest.len(), |end| blank + 1 + end)
                }
                Extent::ToEnd => rest.len(),
            };
            let Some((value, after)) = rest.split_at_checked(length) else { return false };
            found(piece.field, value);
            text = after;
        }
        let Some(mut text) = without_prefix(text, &self.middle) else { return false };
        let Some((field, after)) = &self.free else { return text.is_empty() };
        for piece in &self.right {
            let Some(rest) = without_suffix(text, &piece.text) else { return false };
            let start = match piece.extent {
                Extent::Fixed(length) => rest.len().checked_sub(length),
                Extent::Until(byte, blanks) => {
                    let first = match blanks.checked_sub(1) {
                        Some(others) => memrchr_iter(b' ', rest).nth(others),
                        None => Some(rest.len()),
                    };
                    first.and_then(|first| {
                        memrchr(byte, rest.get(..first)?).map_or(Some(0), |at| Some(at + 1))
                    })
                }
                Extent::ToEnd => Some(0),
            };
            let Some((before, value)) = start.and_then(|start| rest.split_at_checked(start)) else {
                return false;
            };
            found(piece.field, value);
            text = before;
        }
        let Some(value) = without_suffix(text, after) else { return false };
        found(*field, value);
        true
    }

    /// Whether the section has one of these fields.
    pub(super) fn has_any(&self, fields: &[Field]) -> bool {
        self.free.as_ref().is_some_and(|(field, _)| fields.contains(field))
            || self.left.iter().any(|piece| fields.contains(&piece.field))
            || self.ends_with_any(fields)
    }

    /// Whether one of these fields follows a field that can contain any text.
    pub(super) fn ends_with_any(&self, fields: &[Field]) -> bool {
        self.right.iter().any(|piece| fields.contains(&piece.field))
    }

    /// Whether the section contains a user name. For an empty one, Apache writes two quotes.
    pub(super) fn has_user(&self) -> bool {
        self.free.as_ref().is_some_and(|(field, _)| *field == Field::User)
    }
}

fn read_from_left(fields: &[Named], end: &str) -> Vec<Piece> {
    let next = fields.iter().skip(1).map(|field| field.before.as_str()).chain([end]);
    let piece = |(field, next): (&Named, &str)| Piece {
        text: bytes(&field.before),
        field: field.field,
        extent: extent(field.shape, next.bytes().next()),
    };
    fields.iter().zip(next).map(piece).collect()
}

/// Returns the fields in the order from the last to the first.
fn read_from_right(fields: &[Named], end: &str) -> Vec<Piece> {
    let after = fields.iter().skip(1).map(|field| field.before.as_str()).chain([end]);
    let piece = |(field, after): (&Named, &str)| Piece {
        text: bytes(after),
        field: field.field,
        extent: extent(field.shape, field.before.bytes().next_back()),
    };
    let mut pieces: Vec<_> = fields.iter().zip(after).map(piece).collect();
    pieces.reverse();
    pieces
}

fn extent(shape: Shape, neighbour: Option<u8>) -> Extent {
    match (shape, neighbour) {
        (Shape::Fixed(length), _) => Extent::Fixed(length),
        (Shape::Words(blanks), Some(byte)) => Extent::Until(byte, blanks),
        (_, Some(byte)) => Extent::Until(byte, 0),
        (_, None) => Extent::ToEnd,
    }
}

fn bytes(text: &str) -> Box<[u8]> {
    text.as_bytes().into()
}
