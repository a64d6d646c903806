//! Remembers from which addresses admins, consoles and coordinators connect.

use super::address_entry;
use crate::caller::Caller;
use netguard_core::{
    identity::Role,
    net::{NeverBlockEntry, canonical},
};
use std::{
    collections::BTreeMap,
    net::IpAddr,
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};
use tokio::sync::Notify;

/// How long an address is protected after its last call.
const PROTECT_FOR: Duration = Duration::from_secs(30 * 60);
/// The most addresses protected at the same time, which is more than the admins of a cluster use. Beyond that, the one
/// without a call for the longest time is removed.
const MAX_ADDRESSES: usize = 64;

/// The reason given for an admin's address on the list.
pub const ADMIN_REASON: &str = "an admin connects from here";
/// The reason given for a console's address on the list.
pub const CONSOLE_REASON: &str = "a console connects from here";
/// The reason given for another coordinator's address on the list.
pub const COORDINATOR_REASON: &str = "a coordinator connects from here";

/// The addresses from which admins, consoles and other coordinators called recently. They must not be locked out.
#[derive(Debug, Clone, Default)]
pub struct RecentCallers {
    seen: Arc<Mutex<CallerAddresses>>,
    new_address: Arc<Notify>,
}

#[derive(Debug, Default)]
struct CallerAddresses {
    admins: BTreeMap<IpAddr, Instant>,
    consoles: BTreeMap<IpAddr, Instant>,
    coordinators: BTreeMap<IpAddr, Instant>,
}

impl RecentCallers {
    /// Records a call, and the browser or program for which a console made it. Those of viewers are not protected: whoever
    /// steals a viewer's password must not be exempt from blocks.
    pub fn record_call(&self, caller: &Caller) {
        self.record(caller.spiffe.role, caller.remote.ip());
        let role = caller.person.as_ref().map(|person| person.role);
        if let (Some(role @ (Role::AdminOperator | Role::AdminOwner)), Some(address)) =
            (role, caller.client_address)
        {
            self.record(role, address);
        }
    }

    /// Records that somebody with this role is connected from an address.
    pub fn record(&self, role: Role, address: IpAddr) {
        let mut seen = self.seen.lock().unwrap_or_else(PoisonError::into_inner);
        let list = match role {
            Role::AdminViewer | Role::AdminOperator | Role::AdminOwner => &mut seen.admins,
            Role::Console => &mut seen.consoles,
            Role::Coordinator => &mut seen.coordinators,
            Role::Sensor | Role::Responder | Role::Relay | Role::Bouncer | Role::Decoy => return,
        };
        let is_new = list.insert(canonical(address), Instant::now()).is_none();
        if list.len() > MAX_ADDRESSES
            && let Some(oldest) = list.iter().min_by_key(|(_, at)| **at).map(|(address, _)| *address)
        {
            list.remove(&oldest);
        }
        if is_new {
            self.new_address.notify_one();
        }
    }

    /// Waits for a call from an address that is not on the list.
    pub async fn wait_for_new_address(&self) {
        self.new_address.notified().await;
    }

    /// Returns the addresses of recent callers: those of consoles and admins, then those of coordinators.
    #[must_use]
    pub fn entries(&self) -> (Vec<NeverBlockEntry>, Vec<NeverBlockEntry>) {
        let mut seen = self.seen.lock().unwrap_or_else(PoisonError::into_inner);
        let mut list = |which: fn(&mut CallerAddresses) -> &mut BTreeMap<IpAddr, Instant>, why: &str| {
            let list = which(&mut seen);
            list.retain(|_, at| at.elapsed() < PROTECT_FOR);
            list.keys().map(|address| address_entry(*address, why)).collect::<Vec<_>>()
        };
        let mut people = list(|seen| &mut seen.consoles, CONSOLE_REASON);
        people.extend(list(|seen| &mut seen.admins, ADMIN_REASON));
        (people, list(|seen| &mut seen.coordinators, COORDINATOR_REASON))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::time::Timestamp;
    use netguard_ledger::people::{SecretHash, SignedIn};

    #[test]
    fn admins_and_coordinators_are_protected_up_to_a_limit() {
        let callers = RecentCallers::default();
        callers.record(Role::AdminViewer, "192.0.2.1".parse().unwrap());
        callers.record(Role::AdminOwner, "::ffff:192.0.2.1".parse().unwrap());
        callers.record(Role::Sensor, "192.0.2.2".parse().unwrap());
        callers.record(Role::Coordinator, "192.0.2.3".parse().unwrap());
        let (admins, coordinators) = callers.entries();
        assert_eq!(admins, [address_entry("192.0.2.1".parse().unwrap(), ADMIN_REASON)]);
        assert_eq!(coordinators, [address_entry("192.0.2.3".parse().unwrap(), COORDINATOR_REASON)]);
        for i in 0..200u32 {
            callers.record(Role::AdminViewer, IpAddr::V4((0x0a00_0000 + i).into()));
        }
        assert_eq!(callers.entries().0.len(), MAX_ADDRESSES);
    }

    #[test]
    fn a_console_is_protected_and_the_browsers_of_those_who_can_block() {
        let callers = RecentCallers::default();
        let call = |role, browser: &str| {
            let console = "spiffe://prod/console/1".parse().unwrap();
            let mut caller = Caller::certified(console, "192.0.2.1:1".parse().unwrap(), Timestamp::MAX_SANE);
            let secret = SecretHash::of("session");
            caller.person = Some(SignedIn { name: "alice".into(), role, token: None, secret });
            caller.client_address = Some(browser.parse().unwrap());
            callers.record_call(&caller);
        };
        call(Role::AdminViewer, "192.0.2.7");
        call(Role::AdminOperator, "192.0.2.8");
        call(Role::AdminOwner, "192.0.2.9");
        let entry = |address: &str, why| address_entry(address.parse().unwrap(), why);
        let expected = [
            entry("192.0.2.1", CONSOLE_REASON),
            entry("192.0.2.8", ADMIN_REASON),
            entry("192.0.2.9", ADMIN_REASON),
        ];
        assert_eq!(callers.entries(), (expected.to_vec(), Vec::new()));
    }
}
