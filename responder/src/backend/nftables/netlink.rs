//! A netlink socket to nftables, and functions that read over it; [`batch`](super::batch) writes elements
//! over it.
//!
//! `nft get element` first loads every element of the table (0.3–0.5 s with 100,000 elements). One netlink
//! message reads one element in microseconds, without an `nft` process.
//!
//! Formats: linux/netlink.h, linux/netfilter/nfnetlink.h, linux/netfilter/nf_tables.h.

use super::{
    message::{Attributes, attribute, be32, be64, put, put_nested, put_text, text},
    ruleset::TABLE,
};
use crate::backend::{
    Stopped,
    nfnetlink::{NetfilterSocket, Request},
};
use netguard_core::time::Timestamp;
use std::{io, time::Duration};

pub(super) const SUBSYSTEM_NFTABLES: u16 = 10 << 8;
const GET_SET_ELEMENTS: u16 = SUBSYSTEM_NFTABLES | 13;
pub(super) const NEW_SET_ELEMENTS: u16 = SUBSYSTEM_NFTABLES | 12;
const GET_TABLE: u16 = SUBSYSTEM_NFTABLES | 1;
/// A dump is repeated up to this many times while other programs change the set.
const DUMP_ATTEMPTS: usize = 5;
pub(super) const FAMILY_INET: u8 = 1;

/// Attribute of every kind of object: the name of its table, or a table's own name.
const OF_TABLE: u16 = 1;
const TABLE_FLAGS: u16 = 2;
const TABLE_DORMANT: u32 = 1;
const LIST_SET: u16 = 2;
pub(super) const LIST_ELEMENTS: u16 = 3;
pub(super) const LIST_ELEMENT: u16 = 1;
pub(super) const ELEMENT_KEY: u16 = 1;
pub(super) const ELEMENT_EXPIRATION: u16 = 5;
pub(super) const DATA_VALUE: u16 = 1;
const ELEMENT_EXPRESSION: u16 = 7;
const EXPRESSION_NAME: u16 = 1;
const EXPRESSION_DATA: u16 = 2;
const COUNTER_BYTES: u16 = 1;
const COUNTER_PACKETS: u16 = 2;

/// One element as the kernel reports it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct RawElement<'a> {
    pub key: &'a [u8],
    /// The rest of its timeout; `None` if it has no timeout.
    pub expires_in: Option<Duration>,
    /// Packets and bytes that matched it, if the set has counters.
    pub stopped: Stopped,
}

impl RawElement<'_> {
    /// Returns the expiry time on the clock that shows `now`.
    pub(super) fn expires_at(&self, now: Timestamp) -> Timestamp {
        self.expires_in.map_or(Timestamp::MAX_SANE, |left| now.saturating_add(left))
    }
}

/// Kinds of objects in a table. `Stateful` objects are counters.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Objects {
    Chains,
    Rules,
    Sets,
    Stateful,
}

/// Access to our table in the network namespace of the thread that opened the socket.
#[derive(Debug)]
pub(super) struct Netlink {
    pub(super) socket: NetfilterSocket,
    pub(super) table: &'static str,
}

impl Netlink {
    pub(super) fn open() -> io::Result<Self> {
        Ok(Self { socket: NetfilterSocket::open()?, table: TABLE })
    }

    /// Returns the generation number of the ruleset. Every transaction of any program increments it.
    pub(super) fn generation(&mut self) -> io::Result<u32> {
        self.socket.generation()
    }

    /// Whether a table with this name exists in the inet family.
    pub(super) fn has_table(&mut self, name: &str) -> io::Result<bool> {
        let mut body = Vec::new();
        put_text(&mut body, OF_TABLE, name);
        match self.socket.request(request(GET_TABLE, &body), |_| {}) {
            Ok(()) => Ok(true),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Whether our table's hooks are switched off (`flags dormant`).
    pub(super) fn is_dormant(&mut self) -> io::Result<bool> {
        let mut body = Vec::new();
        put_text(&mut body, OF_TABLE, self.table);
        let mut flags = 0;
        self.socket.request(request(GET_TABLE, &body), |payload| {
            flags = attribute(payload, TABLE_FLAGS).and_then(be32).unwrap_or(0);
        })?;
        Ok(flags & TABLE_DORMANT != 0)
    }

    /// Returns all objects of one kind in our table, each as its block of attributes.
    pub(super) fn objects(&mut self, kind: Objects) -> io::Result<Vec<Vec<u8>>> {
        let get = match kind {
            Objects::Chains => 4,
            Objects::Rules => 7,
            Objects::Sets => 10,
            Objects::Stateful => 19,
        };
        let mut body = Vec::new();
        let table = self.table;
        put_text(&mut body, OF_TABLE, table);
        self.dump_consistently(SUBSYSTEM_NFTABLES | get, &body, |found: &mut Vec<Vec<u8>>, payload| {
            // Some kernels ignore the table name in the request.
            if text(payload, OF_TABLE) == Some(table) {
                found.push(payload.to_vec());
            }
        })
    }

    /// Returns the element with this key, converted by `read`, or `None` if the set does not have it.
    pub(super) fn element<T>(
        &mut self,
        place: impl ToString,
        key: &[u8],
        mut read: impl FnMut(RawElement<'_>) -> Option<T>,
    ) -> io::Result<Option<T>> {
        let mut body = list_header(self.table, &place.to_string());
        put_nested(&mut body, LIST_ELEMENTS, |list| {
            put_nested(list, LIST_ELEMENT, |element| {
                put_nested(element, ELEMENT_KEY, |inner| put(inner, DATA_VALUE, key));
            });
        });
        let mut found = None;
        match self.socket.request(request(GET_SET_ELEMENTS, &body), |payload| {
            for_each_element(payload, |element| found = read(element).or(found.take()));
        }) {
            Ok(()) => Ok(found),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Returns all elements of a set, converted by `read`. Returns none if the set does not exist.
    pub(super) fn dump<T>(
        &mut self,
        set: &str,
        mut read: impl FnMut(RawElement<'_>) -> Option<T>,
    ) -> io::Result<Vec<T>> {
        let all = self.dump_consistently(
            GET_SET_ELEMENTS,
            &list_header(self.table, set),
            |found: &mut Vec<T>, payload| {
                for_each_element(payload, |element| found.extend(read(element)));
            },
        );
        match all {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
            all => all,
        }
    }

    /// Reads a whole dump, and repeats it if the ruleset changed in the meantime.
    fn dump_consistently<T: Default>(
        &mut self,
        kind: u16,
        body: &[u8],
        mut each: impl FnMut(&mut T, &[u8]),
    ) -> io::Result<T> {
        for _ in 0..DUMP_ATTEMPTS {
            let mut found = T::default();
            match self.socket.dump(request(kind, body), |payload| each(&mut found, payload)) {
                Ok(()) => return Ok(found),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Err(io::Error::new(io::ErrorKind::Interrupted, "the firewall kept changing while it was read"))
    }
}

const fn request(kind: u16, body: &[u8]) -> Request<'_> {
    Request { kind, flags: 0, family: FAMILY_INET, body }
}

fn for_each_element(payload: &[u8], mut each: impl FnMut(RawElement<'_>)) {
    let Some(list) = attribute(payload, LIST_ELEMENTS) else { return };
    for (_, element) in Attributes(list) {
        let Some(key) = attribute(element, ELEMENT_KEY).and_then(|key| attribute(key, DATA_VALUE)) else {
            continue;
        };
        let expires_in = attribute(element, ELEMENT_EXPIRATION).and_then(be64).map(Duration::from_millis);
        let stopped = attribute(element, ELEMENT_EXPRESSION).and_then(read_counter).unwrap_or_default();
        each(RawElement { key, expires_in, stopped });
    }
}

/// Returns the count of a counter among an element's expressions.
fn read_counter(expression: &[u8]) -> Option<Stopped> {
    if text(expression, EXPRESSION_NAME) != Some("counter") {
        return None;
    }
    let data = attribute(expression, EXPRESSION_DATA)?;
    Some(Stopped {
        packets: attribute(data, COUNTER_PACKETS).and_then(be64)?,
        bytes: attribute(data, COUNTER_BYTES).and_then(be64)?,
    })
}

pub(super) fn element_list_header(set: &str) -> Vec<u8> {
    list_header(TABLE, set)
}

fn list_header(table: &str, set: &str) -> Vec<u8> {
    let mut body = Vec::new();
    put_text(&mut body, OF_TABLE, table);
    put_text(&mut body, LIST_SET, set);
    body
}
