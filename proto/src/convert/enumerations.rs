//! The enumerations that decisions and their targets contain.

use super::ConvertError;
use crate::v1;
use netguard_core::{
    decision::{Origin, Proof, Verb},
    signature::Packets,
};

macro_rules! enumeration {
    ($function:ident, $domain:ident, $field:literal, $($variant:ident),+) => {
        enumeration!($function, $domain, $field, $($variant = $variant),+);
    };
    // Variants with another name in the `.proto` file: `domain = wire`.
    ($function:ident, $domain:ident, $field:literal, $($variant:ident = $wire:ident),+) => {
        impl From<$domain> for v1::$domain {
            fn from(value: $domain) -> Self {
                match value { $($domain::$variant => Self::$wire),+ }
            }
        }

        impl TryFrom<v1::$domain> for $domain {
            type Error = ConvertError;

            fn try_from(wire: v1::$domain) -> Result<Self, ConvertError> {
                match wire {
                    v1::$domain::Unspecified => Err(ConvertError::Missing { field: $field }),
                    $(v1::$domain::$wire => Ok(Self::$variant)),+
                }
            }
        }

        /// Converts the number of the enumeration, as prost decodes it.
        ///
        /// Errors: [`ConvertError::Missing`] for 0, [`ConvertError::UnknownNumber`] for a number that is not
        /// in the `.proto` file.
        pub fn $function(number: i32) -> Result<$domain, ConvertError> {
            v1::$domain::try_from(number)
                .map_err(|_| ConvertError::UnknownNumber { field: $field, value: number })?
                .try_into()
        }
    };
}

enumeration!(verb, Verb, "verb", Block, Throttle, Shield);
enumeration!(origin, Origin, "origin", Detector, Admin, Feed, Decoy, Import);
enumeration!(proof, Proof, "proof", None, Handshake, Application, Decoy);
enumeration!(
    packets,
    Packets,
    "signature.packets",
    Any = Any,
    Unsolicited = Unasked,
    Stray = Stray,
    LaterFragment = Part,
    NewConnection = Opening
);
