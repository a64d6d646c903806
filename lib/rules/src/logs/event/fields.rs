//! Names of fields, and positions of their texts in the buffer of an event.

use std::ops::Range;

/// A part of the buffer of an event. The default is an empty text.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(in crate::logs) struct Span {
    start: u32,
    end: u32,
}

impl Span {
    /// Offsets are smaller than the buffer, which has a few MiB at most.
    pub(in crate::logs) fn new(start: usize, end: usize) -> Self {
        let offset = |offset: usize| u32::try_from(offset).unwrap_or(u32::MAX);
        Self { start: offset(start), end: offset(end) }
    }

    pub(in crate::logs) const fn range(self) -> Range<usize> {
        self.start as usize..self.end as usize
    }

    /// Returns a part of this one, by offsets from its start.
    pub(in crate::logs) fn part(self, start: usize, end: usize) -> Self {
        Self::new(self.start as usize + start, self.start as usize + end)
    }
}

/// The name of a field, with the digest by which events find it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::logs) struct Name {
    digest: u64,
    text: Box<str>,
}

impl Name {
    pub(in crate::logs) fn new(text: &str) -> Self {
        Self { digest: digest(text), text: text.into() }
    }

    pub(in crate::logs) const fn digest(&self) -> u64 {
        self.digest
    }

    pub(in crate::logs) fn text(&self) -> &str {
        &self.text
    }
}

/// Returns the FNV-1a digest of a name. All names are from packs, never from lines, so an attacker cannot cause
/// collisions.
pub(in crate::logs) const fn digest(name: &str) -> u64 {
    let mut digest: u64 = 0xcbf2_9ce4_8422_2325;
    let mut rest = name.as_bytes();
    while let [first, after @ ..] = rest {
        digest = (digest ^ *first as u64).wrapping_mul(0x100_0000_01b3);
        rest = after;
    }
    digest
}

/// Fields by the digests of their names. An event has only a few, so a linear search is fastest.
#[derive(Debug, Clone, Default)]
pub(super) struct Fields(Vec<Field>);

#[derive(Debug, Clone, Copy)]
struct Field {
    digest: u64,
    name: Span,
    value: Span,
}

impl Fields {
    pub(super) fn get(&self, digest: u64) -> Option<Span> {
        self.0.iter().find(|field| field.digest == digest).map(|field| field.value)
    }

    /// Sets a value. `name` is stored only if the field is new.
    pub(super) fn set(&mut self, digest: u64, name: Span, value: Span) {
        match self.0.iter_mut().find(|field| field.digest == digest) {
            Some(field) => field.value = value,
            None => self.0.push(Field { digest, name, value }),
        }
    }

    /// Iterates over the names and values.
    pub(super) fn iter(&self) -> impl Iterator<Item = (Span, Span)> {
        self.0.iter().map(|field| (field.name, field.value))
    }
}
