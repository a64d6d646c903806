//! Limits the number of connections in total, for each address and for each identity.
//!
//! Invariants: a slot is returned exactly once, so the counts are always those of the open connections. A new
//! connection always gets a slot among those without a certificate: if there is none, the address with most of
//! these connections loses the one that it has not used for longest. So nobody can keep others out by holding
//! connections open, not even others behind the same address.

use super::Limits;
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet, HashMap},
    net::{IpAddr, Ipv6Addr},
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
};
use tokio::sync::OwnedSemaphorePermit;
use tokio_util::sync::CancellationToken;

/// The reason for the drop counter when connections with certificates leave only the reserve.
pub const AT_LIMIT: &str = "at_limit";
/// The same for the connections of one address.
pub const ADDRESS_AT_LIMIT: &str = "address_at_limit";
/// This fraction of the connections is reserved for urgent clients, and for handshakes.
const RESERVE_FRACTION: usize = 32;

/// The open connections of a listener.
#[derive(Debug)]
pub(super) struct ConnectionSlots {
    limits: Limits,
    connections: Mutex<Connections>,
}

/// Connections by the turn in which each was last used. The first one has been unused for longest.
type ConnectionsByUse = BTreeMap<u64, CancellationToken>;

#[derive(Debug, Default)]
struct Connections {
    all: usize,
    unknown: usize,
    addresses: HashMap<IpAddr, AddressConnections>,
    /// Addresses with unknown connections. The last one has most of them; among equals, it is the one with the
    /// connection unused for longest.
    ranking: BTreeSet<Rank>,
    identities: HashMap<Arc<str>, ConnectionsByUse>,
    last_turn: u64,
}

type Rank = (usize, Reverse<u64>, IpAddr);

#[derive(Debug, Default)]
struct AddressConnections {
    all: usize,
    unknown: ConnectionsByUse,
}

/// A slot for a new connection.
#[derive(Debug)]
pub(super) struct Admission {
    pub(super) slot: ConnectionSlot,
    /// Why another connection was closed for it, as the reason for the drop counter.
    pub(super) replaced_because: Option<&'static str>,
}

impl ConnectionSlots {
    pub(super) fn new(limits: Limits) -> Arc<Self> {
        Arc::new(Self { limits, connections: Mutex::default() })
    }

    fn lock(&self) -> MutexGuard<'_, Connections> {
        // A panic elsewhere cannot leave these numbers and tokens inconsistent, since they are changed together.
        self.connections.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns a slot for a connection that has not presented a certificate yet. The error is the reason for the
    /// drop counter.
    pub(super) fn take(self: &Arc<Self>, remote: IpAddr) -> Result<Admission, &'static str> {
        let (key, limits) = (address_key(remote), &self.limits);
        let mut connections = self.lock();
        let (all, unknown) =
            connections.addresses.get(&key).map_or((0, 0), |address| (address.all, address.unknown.len()));
        let full = if all >= limits.max_per_address {
            Some(("address_connections_full", Some(key)))
        } else if unknown >= limits.max_unknown_per_address {
            Some(("address_unknown_full", Some(key)))
        } else if connections.all >= limits.max_connections {
            Some(("connections_full", connections.address_with_most()))
        } else if connections.unknown >= limits.max_unknown {
            Some(("unknown_full", connections.address_with_most()))
        } else {
            None
        };
        if let Some((reason, crowded_address)) = full
            && !crowded_address.is_some_and(|crowded_address| connections.close_oldest_of(crowded_address))
        {
            return Err(reason);
        }
        let (turn, closed) = (connections.next_turn(), CancellationToken::new());
        connections.change(key, |address| {
            address.all += 1;
            address.unknown.insert(turn, closed.clone());
        });
        let slot = ConnectionSlot {
            slots: self.clone(),
            address: key,
            identity: None,
            turn: turn.into(),
            closed,
            unknown_socket: None,
        };
        Ok(Admission { slot, replaced_because: full.map(|(reason, _)| reason) })
    }
}

impl Connections {
    fn next_turn(&mut self) -> u64 {
        self.last_turn += 1;
        self.last_turn
    }

    /// Changes the connections of an address, and updates the totals and the ranking.
    fn change<T>(&mut self, key: IpAddr, change: impl FnOnce(&mut AddressConnections) -> T) -> T {
        let address = self.addresses.entry(key).or_default();
        let (all, unknown, rank) = (address.all, address.unknown.len(), address.rank(key));
        let result = change(address);
        self.all = self.all + address.all - all;
        self.unknown = self.unknown + address.unknown.len() - unknown;
        let new_rank = address.rank(key);
        if address.all == 0 {
            self.addresses.remove(&key);
        }
        if rank != new_rank {
            rank.map(|rank| self.ranking.remove(&rank));
            self.ranking.extend(new_rank);
        }
        result
    }

    /// Closes the unknown connection of an address that was unused for longest. Returns false if there is none.
    fn close_oldest_of(&mut self, key: IpAddr) -> bool {
        self.change(key, |address| {
            let oldest = address.unknown.pop_first();
            address.all -= usize::from(oldest.is_some());
            oldest.map(|(_, connection)| connection.cancel()).is_some()
        })
    }

    fn address_with_most(&self) -> Option<IpAddr> {
        self.ranking.last().map(|(.., address)| *address)
    }
}

impl AddressConnections {
    fn rank(&self, address: IpAddr) -> Option<Rank> {
        let (oldest, _) = self.unknown.first_key_value()?;
        Some((self.unknown.len(), Reverse(*oldest), address))
    }
}

/// Returns the address under which connections are counted. An IPv6 customer has a whole /64.
fn address_key(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(v6) => IpAddr::V6(Ipv6Addr::from_bits(v6.to_bits() & !u128::from(u64::MAX))),
        v4 @ IpAddr::V4(_) => v4,
    }
}

/// The slot of one connection.
#[derive(Debug)]
pub(super) struct ConnectionSlot {
    slots: Arc<ConnectionSlots>,
    address: IpAddr,
    /// The identity in the certificate that it presented.
    identity: Option<Arc<str>>,
    turn: AtomicU64,
    closed: CancellationToken,
    /// Held until the connection has presented a certificate, or its socket is closed.
    pub(super) unknown_socket: Option<OwnedSemaphorePermit>,
}

impl ConnectionSlot {
    /// Returns a token that is cancelled when the connection has to be closed in favour of another one.
    pub(super) fn closed(&self) -> &CancellationToken {
        &self.closed
    }

    /// Checks that one more connection with a certificate leaves the reserve. The error is the reason for the drop counter.
    pub(super) fn check_reserve(&self) -> Result<(), &'static str> {
        let (connections, limits) = (self.slots.lock(), &self.slots.limits);
        let is_full = |known: usize, limit: usize| known >= limit - limit / RESERVE_FRACTION;
        if is_full(connections.all - connections.unknown, limits.max_connections) {
            return Err(AT_LIMIT);
        }
        match connections.addresses.get(&self.address) {
            Some(own) if is_full(own.all - own.unknown.len(), limits.max_per_address) => {
                Err(ADDRESS_AT_LIMIT)
            }
            _ => Ok(()),
        }
    }

    /// Marks the connection as just used. Among those without a certificate, others are closed before it.
    pub(super) fn mark_used(&self) {
        let mut connections = self.slots.lock();
        let before = self.turn.load(Ordering::Relaxed);
        if self.identity.is_some() || before == connections.last_turn {
            return;
        }
        let turn = connections.next_turn();
        connections.change(self.address, |address| {
            if let Some(connection) = address.unknown.remove(&before) {
                address.unknown.insert(turn, connection);
                // This is only read and written while the lock is held.
                self.turn.store(turn, Ordering::Relaxed);
            }
        });
    }

    /// Marks the connection as one with a certificate. Returns whether the oldest connection of the same identity
    /// was closed, because there were too many.
    pub(super) fn set_identity(&mut self, identity: &str) -> bool {
        let mut connections = self.slots.lock();
        let turn = *self.turn.get_mut();
        if connections.change(self.address, |address| address.unknown.remove(&turn)).is_none() {
            return false;
        }
        self.unknown_socket = None;
        let identity: Arc<str> = identity.into();
        let same_identity = connections.identities.entry(identity.clone()).or_default();
        same_identity.insert(turn, self.closed.clone());
        self.identity = Some(identity);
        if same_identity.len() <= self.slots.limits.max_per_identity {
            return false;
        }
        same_identity.pop_first().inspect(|(_, oldest)| oldest.cancel()).is_some()
    }
}

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        let mut connections = self.slots.lock();
        let turn = *self.turn.get_mut();
        let Some(identity) = &self.identity else {
            return connections.change(self.address, |address| {
                address.all -= usize::from(address.unknown.remove(&turn).is_some());
            });
        };
        connections.change(self.address, |address| address.all -= 1);
        if let Some(same_identity) = connections.identities.get_mut(identity) {
            same_identity.remove(&turn);
            if same_identity.is_empty() {
                connections.identities.remove(identity);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Connections from several addresses.
    struct Crowd {
        slots: Arc<ConnectionSlots>,
        taken: Vec<ConnectionSlot>,
    }

    impl Crowd {
        fn within(limits: Limits) -> Self {
            Self { slots: ConnectionSlots::new(limits), taken: Vec::new() }
        }

        fn connect_from(&mut self, address: &str) -> Result<Option<&'static str>, &'static str> {
            let Admission { slot, replaced_because } = self.slots.take(address.parse().unwrap())?;
            self.taken.push(slot);
            Ok(replaced_because)
        }

        /// Returns the indices of the connections that were closed, in the order in which they came.
        fn ended(&self) -> Vec<usize> {
            let ended = |(at, slot): (usize, &ConnectionSlot)| slot.closed().is_cancelled().then_some(at);
            self.taken.iter().enumerate().filter_map(ended).collect()
        }

        fn counts(&self) -> (usize, usize) {
            let connections = self.slots.lock();
            (connections.all, connections.unknown)
        }
    }

    #[test]
    fn a_new_connection_replaces_the_one_that_its_address_has_not_used_for_longest() {
        let mut crowd = Crowd::within(Limits { max_unknown_per_address: 3, ..Limits::default() });
        assert!(
            ["10.0.0.1", "::ffff:10.0.0.1", "10.0.0.1"].iter().all(|own| crowd.connect_from(own) == Ok(None))
        );
        crowd.taken[0].mark_used();
        assert_eq!(crowd.connect_from("10.0.0.1"), Ok(Some("address_unknown_full")));
        assert_eq!(
            (crowd.ended(), crowd.counts()),
            (vec![1], (3, 3)),
            "the first one was used in the meantime"
        );
        assert_eq!(crowd.connect_from("10.0.0.2"), Ok(None), "other addresses have limits of their own");
        crowd.taken.clear();
        assert_eq!(crowd.counts(), (0, 0));
        assert!(crowd.slots.lock().addresses.is_empty() && crowd.slots.lock().ranking.is_empty());
    }

    #[test]
    fn the_address_with_most_connections_loses_one_to_others() {
        let mut crowd = Crowd::within(Limits { max_unknown: 6, ..Limits::default() });
        for own in ["10.0.0.1", "10.0.0.2", "10.0.0.2", "10.0.0.3", "10.0.0.3", "10.0.0.3"] {
            assert_eq!(crowd.connect_from(own), Ok(None));
        }
        assert_eq!(crowd.connect_from("10.0.0.4"), Ok(Some("unknown_full")));
        assert_eq!(crowd.ended(), [3]);
        // Two addresses have two connections each now. The one with the oldest connection loses it.
        assert_eq!(crowd.connect_from("10.0.0.5"), Ok(Some("unknown_full")));
        assert_eq!(crowd.ended(), [1, 3]);
        assert_eq!(crowd.counts(), (6, 6));
    }

    #[test]
    fn an_ipv6_prefix_of_64_bits_counts_as_one_address() {
        let mut crowd = Crowd::within(Limits { max_unknown_per_address: 1, ..Limits::default() });
        assert_eq!(crowd.connect_from("2001:db8::1"), Ok(None));
        assert_eq!(crowd.connect_from("2001:db8::ffff:2"), Ok(Some("address_unknown_full")));
        assert_eq!(crowd.connect_from("2001:db8:0:1::1"), Ok(None));
    }

    #[test]
    fn connections_with_a_certificate_are_limited_but_not_replaced() {
        let limits =
            Limits { max_connections: 4, max_per_address: 3, max_per_identity: 2, ..Limits::default() };
        let mut crowd = Crowd::within(limits);
        for (at, identity) in ["web-1", "web-1", "web-2"].into_iter().enumerate() {
            assert_eq!(crowd.connect_from("10.0.0.1"), Ok(None));
            assert!(!crowd.taken[at].set_identity(identity));
        }
        assert_eq!(crowd.counts(), (3, 0));
        assert_eq!(crowd.connect_from("10.0.0.1"), Err("address_connections_full"));
        assert_eq!(crowd.connect_from("10.0.0.2"), Ok(None));
        assert_eq!(crowd.connect_from("10.0.0.3"), Ok(Some("connections_full")));
        assert_eq!(crowd.ended(), [3]);
        assert!(!crowd.taken[3].set_identity("web-3"), "it was closed before it presented its certificate");
        assert!(crowd.taken[4].set_identity("web-1"), "this identity has one connection too many");
        assert_eq!((crowd.ended(), crowd.counts()), (vec![0, 3], (4, 0)));
        assert_eq!(crowd.connect_from("10.0.0.4"), Err("connections_full"));
        crowd.taken.clear();
        assert_eq!(crowd.counts(), (0, 0));
        let connections = crowd.slots.lock();
        assert!(connections.addresses.is_empty() && connections.identities.is_empty());
    }
}
