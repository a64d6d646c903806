//! Writes set elements over netlink. One batch is one kernel transaction, however large.
//!
//! A batch has to be one `sendmsg` call, since several calls would be several transactions. The socket's send
//! buffer limits its size; a million IPv4 addresses take 28 MB. The kernel applies the batch before `sendmsg`
//! returns, so its answers are available at once. It reports an error for each message that it refuses; one
//! error cancels the whole batch.
//!
//! Formats: linux/netfilter/nfnetlink.h, linux/netfilter/nf_tables.h.

use super::{
    message::{put, put_message, put_nested, write_at},
    netlink::{
        DATA_VALUE, ELEMENT_EXPIRATION, ELEMENT_KEY, FAMILY_INET, LIST_ELEMENT, LIST_ELEMENTS,
        NEW_SET_ELEMENTS, Netlink, SUBSYSTEM_NFTABLES, element_list_header,
    },
    script::timeout,
    sets::Set,
    shards::{KernelSet, ShardedSets},
};
use crate::backend::nfnetlink::{FLAG_ACK, FLAG_REQUEST, MESSAGE_ERROR};
use netguard_core::{
    plan::{Action, Element},
    time::Timestamp,
};
use rustix::io::Errno;
use std::{
    collections::{BTreeMap, BTreeSet},
    io::{self, IoSlice},
};

const BATCH_BEGIN: u16 = 0x10;
const BATCH_END: u16 = 0x11;
const BATCH_GENERATION: u16 = 1;
const DELETE_SET_ELEMENTS: u16 = SUBSYSTEM_NFTABLES | 14;
/// Like a deletion, but no error if the element does not exist (Linux 6.3).
const DESTROY_SET_ELEMENTS: u16 = SUBSYSTEM_NFTABLES | 30;
const FLAG_CREATE: u16 = 0x400;
const RESOURCE_NFTABLES: u16 = 10;
const ELEMENT_TIMEOUT: u16 = 4;
/// Maximum size of the elements in one message. A list's length field has 16 bits, and hundreds of sets may
/// be written at a time.
const MAX_LIST_BYTES: usize = 16_000;
/// Offset of a message's flags.
const FLAGS_AT: usize = 6;

/// How the running kernel changes an element's timeout.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kernel {
    /// Since Linux 6.12, adding an existing element sets its new timeout; its counter continues.
    Updates,
    /// Older kernels need the element deleted and added again. Packets do not see the gap, since both are in
    /// one transaction.
    Replaces,
}

impl Kernel {
    /// Detects the running kernel by its release number. Assumes an older kernel if that cannot be read.
    pub(super) fn running() -> Self {
        let release = std::fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
        Self::of_release(&release)
    }

    fn of_release(release: &str) -> Self {
        let mut numbers = release.split(|c: char| !c.is_ascii_digit()).map(str::parse::<u32>);
        match (numbers.next(), numbers.next()) {
            (Some(Ok(major)), Some(Ok(minor))) if (major, minor) >= (6, 12) => Self::Updates,
            _ => Self::Replaces,
        }
    }
}

/// The messages of one transaction, without its begin and end.
#[derive(Debug, Default)]
pub(super) struct Batch {
    bytes: Vec<u8>,
    /// The set that each message changes, in order.
    places: Vec<KernelSet>,
    /// Incomplete lists of elements, by command and set.
    open: BTreeMap<(u16, KernelSet), Vec<u8>>,
    sharded: ShardedSets,
    /// Offset of the last message in `bytes`.
    last: usize,
}

impl Batch {
    /// Builds the element commands for `actions`, and first empties the sets in `emptied`.
    ///
    /// Deletions come first, so that they make space for additions in sets of limited size.
    pub(super) fn of<'a>(
        actions: impl Iterator<Item = &'a Action> + Clone,
        now: Timestamp,
        kernel: Kernel,
        (sharded, emptied): (&ShardedSets, &BTreeSet<Set>),
    ) -> Self {
        let mut batch = Self { sharded: sharded.clone(), ..Self::default() };
        for set in emptied {
            batch.message(DELETE_SET_ELEMENTS, KernelSet::unsharded(*set), &[]);
        }
        let removed_element = |action: &'a Action| match action {
            Action::Remove { element } => Some(*element),
            Action::Extend { element, .. } if kernel == Kernel::Replaces => Some(*element),
            Action::Add { .. } | Action::Extend { .. } | Action::SetThrottle { .. } => None,
        };
        if kernel == Kernel::Replaces {
            // Deleting an element that expired a moment ago would fail the whole transaction, so it is added
            // first.
            for element in actions.clone().filter_map(removed_element) {
                batch.push(NEW_SET_ELEMENTS, &element, None);
            }
            batch.close();
        }
        let delete = if kernel == Kernel::Replaces { DELETE_SET_ELEMENTS } else { DESTROY_SET_ELEMENTS };
        for element in actions.clone().filter_map(removed_element) {
            batch.push(delete, &element, None);
        }
        batch.close();
        for action in actions {
            match action {
                Action::Add { element, expires_at } => {
                    batch.push(NEW_SET_ELEMENTS, element, Some((timeout(*expires_at, now), false)));
                }
                Action::Extend { element, expires_at } => {
                    let update = kernel == Kernel::Updates;
                    batch.push(NEW_SET_ELEMENTS, element, Some((timeout(*expires_at, now), update)));
                }
                Action::Remove { .. } | Action::SetThrottle { .. } => {}
            }
        }
        batch.close();
        batch
    }

    pub(super) fn is_empty(&self) -> bool {
        self.places.is_empty()
    }

    /// Adds one element to its list. `timeout` is in milliseconds; the flag says whether an existing
    /// element's timeout restarts.
    fn push(&mut self, kind: u16, element: &Element, timeout: Option<(u64, bool)>) {
        let Some(place) = self.sharded.locate(element) else { return };
        let list = self.open.entry((kind, place)).or_default();
        put_nested(list, LIST_ELEMENT, |into| {
            put_nested(into, ELEMENT_KEY, |into| put(into, DATA_VALUE, &Set::key(element)));
            if let Some((milliseconds, update)) = timeout {
                put(into, ELEMENT_TIMEOUT, &milliseconds.to_be_bytes());
                if update {
                    put(into, ELEMENT_EXPIRATION, &milliseconds.to_be_bytes());
                }
            }
        });
        if list.len() >= MAX_LIST_BYTES {
            let list = std::mem::take(list);
            self.message(kind, place, &list);
        }
    }

    /// Completes all lists, so that the kernel applies them before anything that is pushed later.
    fn close(&mut self) {
        for ((kind, place), list) in std::mem::take(&mut self.open) {
            if !list.is_empty() {
                self.message(kind, place, &list);
            }
        }
    }

    /// Appends one message. An empty `list` stands for all elements of the set.
    fn message(&mut self, kind: u16, place: KernelSet, list: &[u8]) {
        // Only the last message asks for an acknowledgement: it shows that the whole batch was accepted.
        write_at(&mut self.bytes, self.last + FLAGS_AT, &flags(0).to_ne_bytes());
        self.last = self.bytes.len();
        self.places.push(place);
        let header = (kind, flags(FLAG_ACK), sequence(self.places.len()));
        put_message(&mut self.bytes, header, (FAMILY_INET, 0), |into| {
            into.extend_from_slice(&element_list_header(&place.to_string()));
            if !list.is_empty() {
                put_nested(into, LIST_ELEMENTS, |into| into.extend_from_slice(list));
            }
        });
    }
}

const fn flags(more: u16) -> u16 {
    FLAG_REQUEST | FLAG_CREATE | more
}

/// Returns the sequence number of a message in a batch; the batch's begin is number 0. Single requests never
/// use these numbers.
fn sequence(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(0) | 1 << 31
}

/// Why a batch was not applied.
#[derive(Debug)]
pub(super) enum Unwritten {
    /// The ruleset has another generation number than expected: another program changed it.
    Moved,
    /// The kernel refused an element of this set, or the whole batch.
    Refused(io::Error, Option<KernelSet>),
    /// The batch could not be sent, or the answer was lost.
    Unsent(io::Error),
}

impl Netlink {
    /// Applies `batch` in one transaction. If `generation` is given, the kernel refuses the batch when the
    /// ruleset has another one.
    pub(super) fn commit(&mut self, batch: &Batch, generation: Option<u32>) -> Result<(), Unwritten> {
        // Discards late answers to requests that timed out.
        let _ = self.socket.socket.drain_answers(|_, _| {});
        let mut begin = Vec::new();
        put_message(&mut begin, (BATCH_BEGIN, FLAG_REQUEST, sequence(0)), (0, RESOURCE_NFTABLES), |into| {
            if let Some(generation) = generation {
                put(into, BATCH_GENERATION, &generation.to_be_bytes());
            }
        });
        let mut end = Vec::new();
        let last = sequence(batch.places.len() + 1);
        put_message(&mut end, (BATCH_END, FLAG_REQUEST, last), (0, RESOURCE_NFTABLES), |_| {});
        let sections = [IoSlice::new(&begin), IoSlice::new(&batch.bytes), IoSlice::new(&end)];
        self.socket.socket.send(&sections).map_err(Unwritten::Unsent)?;
        self.read_answers(batch)
    }

    /// Evaluates the kernel's answers to a batch. Only the first error counts, since it causes the others.
    fn read_answers(&mut self, batch: &Batch) -> Result<(), Unwritten> {
        let mut refusal = None;
        let mut acknowledged = false;
        let received = self.socket.socket.drain_answers(|header, payload| {
            if header.kind != MESSAGE_ERROR || refusal.is_some() {
                return;
            }
            let code = payload.first_chunk().map_or(0, |bytes| i32::from_ne_bytes(*bytes));
            let number = usize::try_from(header.sequence & !(1 << 31)).unwrap_or(0);
            if code == 0 {
                acknowledged = true;
            } else if -code == Errno::RESTART.raw_os_error() {
                refusal = Some(Unwritten::Moved);
            } else {
                let place = number.checked_sub(1).and_then(|at| batch.places.get(at)).copied();
                refusal = Some(Unwritten::Refused(io::Error::from_raw_os_error(-code), place));
            }
        });
        match (refusal, received) {
            (Some(refusal), _) => Err(refusal),
            (None, Err(error)) => Err(Unwritten::Unsent(error)),
            (None, Ok(())) if acknowledged => Ok(()),
            (None, Ok(())) => Err(Unwritten::Unsent(io::Error::new(
                io::ErrorKind::UnexpectedEof,
                "the kernel did not acknowledge the transaction",
            ))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::backend::nfnetlink::message::split_message;

    #[test]
    fn the_release_number_decides_how_timeouts_are_changed() {
        for (release, kernel) in [
            ("6.12.0-amd64", Kernel::Updates),
            ("6.18.44", Kernel::Updates),
            ("7.0-rc1", Kernel::Updates),
            ("6.1.0-30-amd64", Kernel::Replaces),
            ("5.15.0", Kernel::Replaces),
            ("", Kernel::Replaces),
            ("linux", Kernel::Replaces),
        ] {
            assert_eq!(Kernel::of_release(release), kernel, "{release}");
        }
    }

    #[test]
    fn a_batch_requests_one_acknowledgement_and_its_lists_fit_their_length_field() {
        let now = Timestamp::from_secs(1000);
        let actions: Vec<_> = (0..5000u32)
            .map(|number| Action::Add {
                element: Element::block(netguard_core::net::Prefix::host(
                    std::net::Ipv4Addr::from(0x0b00_0000 + number).into(),
                )),
                expires_at: Timestamp::from_secs(1060),
            })
            .collect();
        let unsharded = (&ShardedSets::default(), &BTreeSet::new());
        let batch = Batch::of(actions.iter(), now, Kernel::Replaces, unsharded);
        let (mut rest, mut flags) = (&batch.bytes[..], Vec::new());
        while let Some((header, payload, next)) = split_message(rest) {
            assert!(payload.len() <= usize::from(u16::MAX));
            assert_eq!(header.sequence, sequence(flags.len() + 1));
            flags.push(header.flags & FLAG_ACK);
            rest = next;
        }
        assert_eq!(flags.pop(), Some(FLAG_ACK));
        assert_eq!(flags, vec![0; 5000 * 28 / MAX_LIST_BYTES]);
        assert!(Batch::of([].iter(), now, Kernel::Updates, unsharded).is_empty());
    }
}
