//! How a type is written and read in each version.
//!
//! postcard stores neither names nor the boundaries of structs. So a value is one flat sequence of numbers and
//! texts: a struct is its fields, and an enum is the number of its variant and then the fields of that.

use super::convert::NeedsUpgrade;
use serde::{
    Deserialize, Serialize,
    de::{Error as _, SeqAccess},
};
use std::marker::PhantomData;

/// The format of a type in all versions.
///
/// A type implements this for itself. A second format of the same type has a marker type, such as [`AsOf`].
pub(crate) trait Format {
    /// The type that the program works with.
    type Domain;

    /// Writes a value as `version` stores it.
    ///
    /// Errors: that version cannot represent the value, or the writer fails.
    fn write<W: Writer>(value: &Self::Domain, version: u16, writer: &mut W) -> Result<(), W::Error>;

    /// Reads a value that was written in `version`.
    ///
    /// Errors: the data is damaged.
    fn read<'de, R: SeqAccess<'de>>(version: u16, reader: &mut R) -> Result<Self::Domain, R::Error>;
}

/// The destination of a flat sequence.
pub(crate) trait Writer {
    type Error;

    /// Appends an element. Its `Serialize` is part of the format, so it must not be that of a domain type.
    fn put<T: Serialize + ?Sized>(&mut self, element: &T) -> Result<(), Self::Error>;

    /// Returns the error for a value that the version cannot represent.
    fn refuse(what: NeedsUpgrade) -> Self::Error;
}

/// Reads the next element of a flat sequence.
pub(super) fn next<'de, T: Deserialize<'de>, R: SeqAccess<'de>>(reader: &mut R) -> Result<T, R::Error> {
    match reader.next_element()? {
        Some(element) => Ok(element),
        None => Err(R::Error::custom("a field is missing")),
    }
}

/// The format that `F` has in `VERSION`, for a field that keeps it in all versions.
pub(super) struct AsOf<const VERSION: u16, F>(PhantomData<F>);

impl<const VERSION: u16, F: Format> Format for AsOf<VERSION, F> {
    type Domain = F::Domain;

    fn write<W: Writer>(value: &F::Domain, _: u16, writer: &mut W) -> Result<(), W::Error> {
        F::write(value, VERSION, writer)
    }

    fn read<'de, R: SeqAccess<'de>>(_: u16, reader: &mut R) -> Result<F::Domain, R::Error> {
        F::read(VERSION, reader)
    }
}

/// The format `Old` before `VERSION`, and `New` since then.
pub(super) struct Changed<const VERSION: u16, Old, New>(PhantomData<(Old, New)>);

impl<const VERSION: u16, Old: Format, New: Format<Domain = Old::Domain>> Format
    for Changed<VERSION, Old, New>
{
    type Domain = Old::Domain;

    fn write<W: Writer>(value: &Self::Domain, version: u16, writer: &mut W) -> Result<(), W::Error> {
        if version < VERSION {
            Old::write(value, version, writer)
        } else {
            New::write(value, version, writer)
        }
    }

    fn read<'de, R: SeqAccess<'de>>(version: u16, reader: &mut R) -> Result<Self::Domain, R::Error> {
        if version < VERSION { Old::read(version, reader) } else { New::read(version, reader) }
    }
}
