//! What a judge knows about the standing of sources: published ranges, the users of all hosts, and what records say.

use super::subject_table::SHARDS;
use crate::{
    Judge, JudgeOutput, RecordContext, Warning,
    subject::{SubjectKey, SubjectState},
};
use netguard_core::{
    decision::Score,
    evidence::{EvidenceRecord, Fact},
    kind::Kind,
    net::{Prefix, Publisher},
    policy::Policy,
    sign::SignKind,
    standing::{Standing, holder},
    time::Timestamp,
};
use std::{collections::BTreeMap, net::IpAddr, sync::Arc, time::Duration};

/// Most users that a judge remembers, at some 50 bytes each. Further ones count only at the hosts that they use.
const MAX_USERS: usize = 1 << 20;
/// Sensors announce all their users every hour.
const REMEMBERED_FOR: Duration = Duration::from_secs(86_400);
/// Sensors report an erased standing until the request has reached them: within seconds, or a minute in the largest fleets.
const ERASED_AGAIN_AFTER: [Duration; 2] = [Duration::from_secs(5), Duration::from_secs(60)];
const SWEEP_EVERY: Duration = Duration::from_secs(3_600);

/// When each user was last announced.
#[derive(Debug, Clone, Default)]
pub(super) struct Users {
    announced: Arc<BTreeMap<IpAddr, Timestamp>>,
    swept_at: Timestamp,
    /// Addresses that are to be erased again at these times.
    forgetting: Vec<(IpAddr, Timestamp)>,
}

impl Users {
    /// Remembers the source of a record if it is a user.
    pub(super) fn add(&mut self, key: &SubjectKey, record: &EvidenceRecord, now: Timestamp) {
        let (Some(source), 1..) = (key.address().map(holder), record.counters.get(Fact::User)) else {
            return;
        };
        if self.announced.len() < MAX_USERS || self.announced.contains_key(&source) {
            Arc::make_mut(&mut self.announced).insert(source, now);
        }
    }

    /// Whether an address, or the /64 that holds a standing, is that of a user.
    pub(super) fn has(&self, holder: IpAddr) -> bool {
        self.announced.contains_key(&holder)
    }

    pub(super) fn age(&mut self, now: Timestamp) {
        if now.since(self.swept_at) >= SWEEP_EVERY {
            self.swept_at = now;
            Arc::make_mut(&mut self.announced).retain(|_, at| now.since(*at) < REMEMBERED_FOR);
        }
    }

    pub(super) fn standing(&self, key: &SubjectKey, state: &SubjectState, policy: &Policy) -> Standing {
        let Some(source) = key.address() else { return Standing::Stranger };
        if Publisher::of(source).is_some()
            || policy.ranges.overlaps(&policy.trusted.crawlers, Prefix::host(source))
        {
            Standing::Shared
        } else if self.has(holder(source)) {
            Standing::User
        } else {
            state.rare().standing
        }
    }
}

/// Whether a fact describes a source, and not what it did.
pub(super) const fn is_about_standing(fact: Fact) -> bool {
    matches!(
        fact,
        Fact::Visitor
            | Fact::User
            | Fact::KnownNeighbours
            | Fact::Member
            | Fact::DeclaredProxy
            | Fact::Served
            | Fact::Gateway
    )
}

/// Whether a record only announces a user, names, or an inside source that a host serves.
pub(super) fn is_announcement(record: &EvidenceRecord) -> bool {
    (record.counters.get(Fact::User) > 0
        || record.counters.get(Fact::Served) > 0
        || !record.entries.is_empty())
        && record.counters.iter().all(|(fact, _)| is_about_standing(fact))
        && record.logs.is_empty()
        && record.rules.is_empty()
        && record.entries.iter().all(|entry| entry.class.is_about_name())
        && record.shapes.is_empty()
        && record.contacts.is_empty()
}

/// Returns the path of [`Fact::UnknownLogin`], unless a shell would take a part of it for something else.
fn posted_path(record: &EvidenceRecord) -> Option<String> {
    let sample = record.logs.iter().find(|log| *log.rule == *Fact::UnknownLogin.name())?.samples.first()?;
    let path = sample.strip_prefix("path=")?.split(' ').next()?;
    let path = netguard_core::web::with_general_ids(path.as_bytes());
    netguard_core::web::is_plain_path(&path).then(|| String::from_utf8_lossy(&path).into_owned())
}

impl Judge {
    /// Makes a stranger of an address, or of the addresses in an IPv6 /64. Looks at every subject.
    pub fn forget_standing(&mut self, address: IpAddr, now: Timestamp) {
        self.erase_standing(address);
        self.shared_names.erase(address);
        self.rulebook
            .users
            .forgetting
            .extend(ERASED_AGAIN_AFTER.map(|delay| (address, now.saturating_add(delay))));
    }

    pub(super) fn repeat_erasures(&mut self, now: Timestamp) {
        let due: Vec<_> = self.rulebook.users.forgetting.extract_if(.., |(_, at)| *at <= now).collect();
        due.into_iter().for_each(|(address, _)| self.erase_standing(address));
    }

    fn erase_standing(&mut self, address: IpAddr) {
        Arc::make_mut(&mut self.rulebook.users.announced).remove(&holder(address));
        self.rulebook.intermediaries.erase(Prefix::containing(address, 64));
        let keys = (0..SHARDS).flat_map(|place| self.subjects.shard(place)).map(|entry| entry.key);
        let own: Vec<_> =
            keys.filter(|(_, key)| key.address().map(holder) == Some(holder(address))).collect();
        for key in own {
            if let Some(state) = self.subjects.get_mut(&key) {
                state.rare_mut().standing = Standing::Stranger;
                state.update_weight(&mut self.weight);
            }
        }
    }

    /// Reports a guessed password, and an unknown login.
    pub(super) fn report_intrusions(&mut self, key: &SubjectKey, case: &RecordContext<'_>) {
        let RecordContext { record, arrival, .. } = case;
        let has = |fact| record.counters.get(fact) > 0 && !case.policy.lacks_scopes;
        let guessed = has(Fact::GuessedLogin).then(|| {
            (
                Kind::GuessedLogin,
                "logged in after guessing passwords: find the account in the log of the host, change its password, and check the host"
                    .to_owned(),
            )
        });
        let unknown = has(Fact::UnknownLogin).then(|| posted_path(record)).flatten().map(|path| {
            (
                Kind::UnknownLogin,
                format!("only posts to one path; if that is a login, run `netguard packs add-login {path}`"),
            )
        });
        for (kind, reason) in guessed.into_iter().chain(unknown) {
            let rule = self.rulebook.rules(case.scope, key).iter().find(|rule| rule.row.kind == kind);
            let Some(rule) = rule.filter(|_| !self.rulebook.ignored_kinds(key).contains(kind)) else {
                continue;
            };
            let detection = Warning {
                subject: record.subject.clone(),
                kinds: vec![kind],
                score: Score { total_milli: u64::from(rule.weight) * 1000, parts: Vec::new() },
                sensors: vec![arrival.sensor.to_owned()],
                sources: key.address().into_iter().collect(),
                reason,
                trace: arrival.trace.clone(),
                first_packet_at: record.first_packet,
                pack_techniques: Vec::new(),
            };
            if let (Kind::GuessedLogin, Some(host)) = (kind, record.destinations.first()) {
                let source = record.subject.to_string();
                self.add_sign(
                    *host,
                    case.sign(SignKind::GuessedLogin, &source, &format!("{source} {}", detection.reason)),
                    case,
                );
            }
            self.take_output(JudgeOutput { detection: Some(detection), ..JudgeOutput::default() });
        }
    }
}
