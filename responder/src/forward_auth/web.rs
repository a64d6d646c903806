//! Access rules and the challenge in the answers to proxies.

use super::{Answer, challenged_blocks::ChallengedBlocks, websites::Websites};
use netguard_access::{Connection, Proxy};
use netguard_challenge::{Demand, Gate, Request, Verdict};
use netguard_core::{
    decision::DecisionId,
    net::AddressSet,
    policy::{AccessRule, Mode},
    time::Timestamp,
};
use netguard_proto::v1;
use std::{
    collections::BTreeSet,
    net::IpAddr,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError, RwLock, RwLockReadGuard,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

/// What the policy says about the clients of websites.
#[derive(Debug, Default)]
pub struct WebAccess {
    pub rules: Vec<WebRule>,
    pub fronts: AddressSet,
    /// They are not challenged for a busy site.
    pub welcome: AddressSet,
    /// No rule applies to them either.
    pub never: AddressSet,
    /// Whether there is any rule or site.
    pub is_in_use: bool,
    /// The clients whose probes pass. `None` if those of all clients do.
    pub unscreened: Option<AddressSet>,
}

#[derive(Debug)]
pub struct WebRule {
    pub name: Arc<str>,
    pub settings: AccessRule,
    pub sources: AddressSet,
    pub matched: Arc<AtomicU64>,
}

#[derive(Debug)]
pub struct Web {
    access: RwLock<WebAccess>,
    gate: Mutex<Gate>,
    blocks: Mutex<ChallengedBlocks>,
    websites: Mutex<Websites>,
    /// Whether a proxy has described a request, and not only named its client.
    has_described: AtomicBool,
}

impl Default for Web {
    fn default() -> Self {
        Self {
            access: RwLock::default(),
            gate: Mutex::new(Gate::new(rand::random())),
            blocks: Mutex::default(),
            websites: Mutex::default(),
            has_described: false.into(),
        }
    }
}

impl Web {
    pub fn set(&self, access: WebAccess) {
        *self.access.write().unwrap_or_else(PoisonError::into_inner) = access;
    }

    pub fn gate(&self) -> MutexGuard<'_, Gate> {
        self.gate.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn blocks(&self) -> MutexGuard<'_, ChallengedBlocks> {
        self.blocks.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn websites(&self) -> MutexGuard<'_, Websites> {
        self.websites.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn access(&self) -> RwLockReadGuard<'_, WebAccess> {
        self.access.read().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn has_fronts(&self) -> bool {
        !self.access().fronts.is_empty()
    }

    /// Returns the blocks that the firewall leaves open, if they have changed. There are none until a proxy can show the challenge.
    pub(crate) fn take_challenged(&self) -> Option<BTreeSet<DecisionId>> {
        self.has_described.load(Ordering::Relaxed).then(|| self.blocks().take_changed())?
    }

    /// Whether the policy has the probes of a client refused.
    pub(super) fn screens(&self, client: IpAddr) -> bool {
        let access = self.access();
        access
            .unscreened
            .as_ref()
            .is_some_and(|spared| !spared.contains(client) && !access.never.contains(client))
    }

    /// Completes the answer that the decisions about a client give.
    pub fn decide(&self, decided: Answer, client: IpAddr, request: &Request<'_>, now: Timestamp) -> Answer {
        let is_described = !request.target.is_empty();
        self.has_described.fetch_or(is_described, Ordering::Relaxed);
        if request.target == Proxy::CHECK_PATH && decided.passes() {
            return Answer::Check { client };
        }
        let access = self.access();
        let mut demand = match decided {
            Answer::Blocked { decision, left }
                if is_described && self.blocks().admits(decision, now.saturating_add(left)) =>
            {
                Demand::Blocked(decision)
            }
            Answer::Pass | Answer::Slowed { .. }
                if access.is_in_use && !access.never.contains(client) && !request.is_for_certificate() =>
            {
                Demand::WhileBusy
            }
            _ => return decided,
        };
        for WebRule { name, settings, sources, matched } in &access.rules {
            if !sources.contains(client)
                || !settings.sites.is_empty() && !settings.sites.iter().any(|it| request.is_for(it))
            {
                continue;
            }
            matched.fetch_add(1, Ordering::Relaxed);
            match settings.mode {
                Mode::Enforce if settings.challenge.is_empty() => {
                    return Answer::Denied { rule: name.clone() };
                }
                Mode::Enforce if demand == Demand::WhileBusy => demand = Demand::Always,
                _ => {}
            }
        }
        if !is_described || demand == Demand::WhileBusy && access.welcome.contains(client) {
            return decided;
        }
        let verdict = self.gate().decide(client, request, demand, now);
        match (verdict, decided) {
            (Verdict::Challenge(challenge), _) => Answer::Challenged(challenge),
            (Verdict::Limited, _) => Answer::Busy,
            (Verdict::Pass, Answer::Blocked { decision, left }) => {
                self.blocks().served(decision, now.saturating_add(left));
                Answer::Slowed { decision }
            }
            (Verdict::Pass, decided) => decided,
        }
    }

    /// `is_open`: all visitors pass, so no site challenges them.
    pub(crate) fn report(&self, now: Timestamp, is_open: bool) -> v1::AccessReport {
        let gate = self.gate();
        let sites = gate.counts().map(|(name, it)| v1::SiteReport {
            name: name.to_owned(),
            requests: it.requests,
            challenged: it.challenged,
            limited: it.limited,
            passes: it.passes,
            peak_per_second: it.peak_per_second,
            busy: !is_open && now < it.busy_until,
            many_passes: now < it.many_passes_until,
        });
        let websites = self.websites();
        let is_waiting =
            websites.connections(now).any(|row| row == (Connection::ANY_SITE, Connection::NotYetSeen));
        v1::AccessReport {
            rules: Vec::new(),
            sites: sites.collect(),
            connections: websites
                .connections(now)
                .map(|(name, state)| (name.to_owned(), state.name().to_owned()))
                .collect(),
            answers_sites: is_waiting || self.has_described.load(Ordering::Relaxed),
        }
    }
}
