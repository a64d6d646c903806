//! Limits the memory for requests in progress, since anybody can send them before the cluster has said who that is.
//!
//! Invariant: a body counts as it arrives, and until its request is answered. Announcing one takes nothing from others, and one address
//! gets only a share.

use netguard_core::net::Prefix;
use std::{
    collections::HashMap,
    net::IpAddr,
    sync::{Arc, Mutex, PoisonError, Weak},
    time::Duration,
};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Bytes for all requests, and for those from one address. Handlers need up to three times as much, and the chart gives a console 256 MiB.
const MAX_BYTES: usize = 32 << 20;
const MAX_BYTES_OF_ADDRESS: usize = 4 << 20;
/// Bytes that count for a request without a body, so that an address has up to 256 of them in progress.
const REQUEST_BYTES: usize = 16 << 10;
/// Bytes of a body that are part of that, so that a small request which has got its space is not refused halfway.
const INCLUDED_BODY_BYTES: usize = 4 << 10;
/// Requests that wait for space, each with up to 16 KiB of headers, and their longest wait.
const MAX_WAITING: usize = 2_048;
const MAX_WAIT: Duration = Duration::from_secs(20);
/// From this number of addresses on, those without a request are removed.
const CLEAN_UP_AT: usize = 1_000;

/// The space for all requests. Clones share it.
#[derive(Debug, Clone)]
pub(super) struct RequestSpace {
    all: Arc<Semaphore>,
    waiting: Arc<Semaphore>,
    addresses: Arc<Mutex<HashMap<Prefix, Weak<Semaphore>>>>,
}

impl Default for RequestSpace {
    fn default() -> Self {
        Self {
            all: Arc::new(Semaphore::new(MAX_BYTES)),
            waiting: Arc::new(Semaphore::new(MAX_WAITING)),
            addresses: Arc::default(),
        }
    }
}

/// The space that one request uses. It is free again when this is dropped.
#[derive(Debug)]
pub(super) struct UsedSpace {
    /// The space for all, and that of the address.
    free: [Arc<Semaphore>; 2],
    used: [Option<OwnedSemaphorePermit>; 2],
    /// The bytes of the body that need no further space.
    included: usize,
}

impl RequestSpace {
    /// Waits for space for a request from this address. Returns `None` if too many others wait, or after [`MAX_WAIT`].
    pub(super) async fn wait_for(&self, address: IpAddr) -> Option<UsedSpace> {
        if let Some(space) = self.take(address) {
            return Some(space);
        }
        let _waiting = self.waiting.try_acquire().ok()?;
        let (all, share) = (Arc::clone(&self.all), self.share_of(address));
        let bytes = u32::try_from(REQUEST_BYTES).ok()?;
        let wait = async {
            // The share comes first, so that a request which waits for it holds no space of other addresses.
            let of_share = Arc::clone(&share).acquire_many_owned(bytes).await.ok();
            [Arc::clone(&all).acquire_many_owned(bytes).await.ok(), of_share]
        };
        let used = tokio::time::timeout(MAX_WAIT, wait).await.ok()?;
        Some(UsedSpace { free: [all, share], used, included: INCLUDED_BODY_BYTES })
    }

    /// Takes space for a request from this address. All of an IPv6 /64 count together. Returns `None` if there is not enough.
    fn take(&self, address: IpAddr) -> Option<UsedSpace> {
        let free = [Arc::clone(&self.all), self.share_of(address)];
        let mut space = UsedSpace { free, used: [None, None], included: 0 };
        space.take(REQUEST_BYTES).then_some(UsedSpace { included: INCLUDED_BODY_BYTES, ..space })
    }

    fn share_of(&self, address: IpAddr) -> Arc<Semaphore> {
        let source = Prefix::containing(address, if address.to_canonical().is_ipv6() { 64 } else { 32 });
        // No code that holds the lock can panic.
        let mut addresses = self.addresses.lock().unwrap_or_else(PoisonError::into_inner);
        if addresses.len() >= CLEAN_UP_AT {
            addresses.retain(|_, share| share.strong_count() > 0);
        }
        let share = addresses.entry(source).or_default();
        share.upgrade().unwrap_or_else(|| {
            let new = Arc::new(Semaphore::new(MAX_BYTES_OF_ADDRESS));
            *share = Arc::downgrade(&new);
            new
        })
    }
}

impl UsedSpace {
    /// Takes space for a further part of the body. Returns whether there was enough.
    pub(super) fn take(&mut self, bytes: usize) -> bool {
        let included = bytes.min(self.included);
        self.included -= included;
        let bytes = u32::try_from(bytes - included).unwrap_or(u32::MAX);
        self.free.iter().zip(&mut self.used).all(|(free, used)| {
            let Ok(taken) = Arc::clone(free).try_acquire_many_owned(bytes) else { return false };
            match used {
                Some(used) => used.merge(taken),
                None => *used = Some(taken),
            }
            true
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_gets_its_share_and_others_get_theirs() {
        let space = RequestSpace::default();
        let [one, same_network, other] =
            ["2001:db8::1", "2001:db8::2", "192.0.2.7"].map(|address| address.parse::<IpAddr>().unwrap());
        let mut large = space.take(one).unwrap();
        assert!(large.take(MAX_BYTES_OF_ADDRESS - REQUEST_BYTES + INCLUDED_BODY_BYTES) && !large.take(1));
        assert!(space.take(same_network).is_none());
        assert!(space.take(other).unwrap().take(1));
        drop(large);
        let requests: Vec<UsedSpace> = (0..1_000).map_while(|_| space.take(same_network)).collect();
        assert_eq!(requests.len(), MAX_BYTES_OF_ADDRESS / REQUEST_BYTES);
        drop(requests);
        assert_eq!(space.all.available_permits(), MAX_BYTES);
    }

    #[tokio::test(start_paused = true)]
    async fn a_request_beyond_the_share_waits_for_its_turn_and_its_small_body_fits() {
        let (space, address) = (RequestSpace::default(), IpAddr::from([192, 0, 2, 1]));
        let mut in_progress: Vec<UsedSpace> = (0..1_000).map_while(|_| space.take(address)).collect();
        assert!(space.wait_for(address).await.is_none());
        let (next, ()) = tokio::join!(space.wait_for(address), async { drop(in_progress.pop()) });
        assert!(next.unwrap().take(INCLUDED_BODY_BYTES));
    }

    #[test]
    fn all_requests_together_are_limited() {
        let (space, body) =
            (RequestSpace::default(), MAX_BYTES_OF_ADDRESS - REQUEST_BYTES + INCLUDED_BODY_BYTES);
        let mut senders = Vec::new();
        let mut accepted = 0;
        for n in 0..20 {
            let Some(mut sender) = space.take(IpAddr::from([192, 0, 2, n])) else { break };
            accepted += usize::from(sender.take(body));
            senders.push(sender);
        }
        assert_eq!(accepted, MAX_BYTES / MAX_BYTES_OF_ADDRESS);
    }
}
