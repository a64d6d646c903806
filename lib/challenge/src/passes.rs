//! Issues tickets, and checks those that come back in cookies.

use crate::{Challenge, allowance::Bucket, slots::Slots, ticket::Ticket, visit::Visit};
use foldhash::quality::FixedState;
use netguard_core::time::Timestamp;
use ring::hmac;
use std::{hash::BuildHasher as _, time::Duration};

/// A browser needs 65,000 hashes on average, and less than a second.
const ZERO_BITS: u64 = 16;
const PASS_SECONDS: u64 = 86_400;
const PASS_PER_MINUTE: u32 = 600;
/// A blocked source may be guessing passwords, so it can send only a few forms, however many passes it has.
const BLOCKED_WRITES_PER_MINUTE: u32 = 10;
const MINUTE: Duration = Duration::from_secs(60);

/// What the cookies of a request show.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Pass {
    None,
    /// The client has a ticket that will be a pass after waiting.
    Waiting,
    Waited,
    JustSolved,
    Solved,
}

#[derive(Debug, Default)]
pub(crate) struct Passes {
    /// The first one signs.
    pub(crate) keys: Vec<hmac::Key>,
    rates: Slots<Bucket>,
    issued: u64,
}

impl Passes {
    /// Finds the pass of a request at a site of `domain`, and counts its use. One above its rate is ignored.
    pub(crate) fn check(&mut self, visit: &Visit<'_>, domain: &str) -> Pass {
        let request = visit.request;
        let age = |ticket: &Ticket| visit.now.as_secs().saturating_sub(ticket.issued_at);
        let is_valid = |ticket: &Ticket| {
            age(ticket) < PASS_SECONDS && visit.block().is_none_or(|id| id == ticket.decision)
        };
        let read = |text| Ticket::read(text, &self.keys, domain, request.agent).filter(is_valid);

        let solved = request.cookies("netguard_pass").filter_map(Ticket::solved_in).find_map(read);
        if let Some(ticket) = solved {
            let is_new = self.rates.get(ticket.id).is_none() && age(&ticket) < MINUTE.as_secs();
            if count(&mut self.rates, ticket.id, visit.now, PASS_PER_MINUTE) {
                return if is_new { Pass::JustSolved } else { Pass::Solved };
            }
        }
        match request.cookies("netguard_wait").filter_map(read).find(|ticket| ticket.client == visit.client) {
            Some(ticket) if age(&ticket) >= Challenge::WAIT_SECONDS => Pass::Waited,
            Some(_) => Pass::Waiting,
            None => Pass::None,
        }
    }

    /// Counts a form of a blocked client, and returns whether it has sent too many.
    pub(crate) fn exceeds_writes(&mut self, visit: &Visit<'_>) -> bool {
        visit.request.is_write()
            && visit
                .block()
                .is_some_and(|id| !count(&mut self.rates, id, visit.now, BLOCKED_WRITES_PER_MINUTE))
    }

    /// Returns a signed ticket, unless there is no key.
    pub(crate) fn issue(&mut self, visit: &Visit<'_>, domain: &str, hasher: &FixedState) -> Option<String> {
        self.issued += 1;
        let ticket = Ticket {
            issued_at: visit.now.as_secs(),
            zero_bits: ZERO_BITS,
            id: hasher.hash_one((self.issued, visit.now.as_micros())),
            client: visit.client,
            decision: visit.block().unwrap_or(0),
        };
        Some(ticket.write(self.keys.first()?, domain, visit.request.agent))
    }
}

/// Counts a request, and returns whether it is within the rate.
fn count(rates: &mut Slots<Bucket>, id: u64, now: Timestamp, per_minute: u32) -> bool {
    let mut bucket = rates.get_shared(id);
    let is_admitted = bucket.admits(now, per_minute, MINUTE);
    rates.set(id, bucket);
    is_admitted
}
