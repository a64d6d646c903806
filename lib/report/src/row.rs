//! A decision, or packets that one stopped, in a fixed number of bytes. Only the process that writes them reads them.

use netguard_core::{
    decision::{MAX_SENSORS, Origin, Verb},
    kind::Category,
    net::{Prefix, address_from_number},
};

/// The size of a row: that of its fields, rounded up to a multiple of 16.
pub(crate) const ROW_BYTES: usize = 144;

/// A value that a row contains.
trait Field {
    fn take(bytes: &mut &[u8]) -> Self;
    fn put(self, bytes: &mut Vec<u8>);
}

macro_rules! number_fields {
    ($($number:ty),*) => {$(
        impl Field for $number {
            #[inline]
            fn take(bytes: &mut &[u8]) -> Self {
                let all = *bytes;
                let Some((first, rest)) = all.split_first_chunk() else { return 0 };
                *bytes = rest;
                Self::from_le_bytes(*first)
            }

            fn put(self, bytes: &mut Vec<u8>) {
                bytes.extend_from_slice(&self.to_le_bytes());
            }
        }
    )*};
}

number_fields!(u8, u16, u32, u64, u128);

impl Field for [u16; MAX_SENSORS] {
    #[inline]
    fn take(bytes: &mut &[u8]) -> Self {
        let mut numbers = [0; MAX_SENSORS];
        for number in &mut numbers {
            *number = u16::take(bytes);
        }
        numbers
    }

    fn put(self, bytes: &mut Vec<u8>) {
        self.into_iter().for_each(|number| number.put(bytes));
    }
}

macro_rules! row {
    ($($(#[$doc:meta])* $name:ident: $field:ty,)*) => {
        /// A decision, or packets with the properties of their decision. 0 stands for "none" or "not known" in every field.
        #[derive(Debug, Clone, Copy, Default)]
        pub(crate) struct Row {
            $($(#[$doc])* pub(crate) $name: $field,)*
        }

        const _: () = assert!(size_of::<Row>() <= ROW_BYTES);

        impl Row {
            #[inline]
            pub(crate) fn decode(bytes: &[u8; ROW_BYTES]) -> Self {
                let mut rest = bytes.as_slice();
                Self { $($name: Field::take(&mut rest),)* }
            }

            pub(crate) fn encode(&self) -> Vec<u8> {
                let mut bytes = Vec::with_capacity(ROW_BYTES);
                $(self.$name.put(&mut bytes);)*
                bytes.resize(ROW_BYTES, 0);
                bytes
            }
        }
    };
}

row! {
    /// The time of its event, and the number of that event in the history.
    at: u64,
    record: u64,
    id: u128,
    /// The source, or the address of a shielded service.
    address: u128,
    expires_at: u64,
    lifted_at: u64,
    /// For a decision: all that it has stopped.
    packets: u64,
    bytes: u64,
    /// The previous rows whose id, and whose source, have the same hash.
    next_by_id: u32,
    next_by_source: u32,
    /// The row at which the reason begins. For an imported decision, the number of its list.
    reason: u32,
    asn: u32,
    reason_bytes: u16,
    /// Numbers in [`crate::names::Names`]. The hosts of packets are only the one that stopped them.
    country: u16,
    service: u16,
    kinds: u16,
    techniques: u16,
    hosts: [u16; MAX_SENSORS],
    prefix_length: u8,
    /// Values of [`Code::code`].
    verb: u8,
    origin: u8,
    category: u8,
    simulated: u8,
    had_successes: u8,
}

/// An enumeration that rows contain.
pub(crate) trait Code: Copy {
    /// Returns its number, which is never 0.
    fn code(self) -> u8;
}

macro_rules! codes {
    ($($enumeration:ty),*) => {$(
        impl Code for $enumeration {
            #[inline]
            fn code(self) -> u8 {
                self as u8 + 1
            }
        }
    )*};
}

codes!(Verb, Origin, Category);

impl Row {
    /// Returns whether the decision is known. If not, the row has only packets.
    #[inline]
    pub(crate) fn is_known(&self) -> bool {
        self.verb != 0
    }

    #[inline]
    pub(crate) fn has_source(&self) -> bool {
        self.is_known() && self.verb != Verb::Shield.code()
    }

    pub(crate) fn is_imported(&self) -> bool {
        self.origin == Origin::Import.code() || self.origin == Origin::Feed.code()
    }

    /// Returns the source as a key that is quick to hash, and is ordered like the addresses.
    #[inline]
    pub(crate) fn source(&self) -> Source {
        (self.address.to_be_bytes(), self.prefix_length)
    }

    pub(crate) fn prefix(&self) -> Prefix {
        prefix_of(self.source())
    }

    #[inline]
    pub(crate) fn hosts(&self) -> impl Iterator<Item = u16> {
        self.hosts.iter().copied().take_while(|host| *host != 0)
    }
}

/// An address and the length of its prefix.
pub(crate) type Source = ([u8; 16], u8);

pub(crate) fn prefix_of((address, length): Source) -> Prefix {
    Prefix::containing(address_from_number(u128::from_be_bytes(address)), length)
}
