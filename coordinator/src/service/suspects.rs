//! Lists the hosts with signs of a compromise, and marks peers as expected.

use super::{
    Service,
    error::ServiceError,
    writer::{ChangeContext, Written},
};
use crate::{caller::Caller, single_host};
use netguard_cluster::wall_clock;
use netguard_core::{identity::Role, sign::Sign, time::Timestamp};
use netguard_ledger::{Command, Ledger, Outcome};
use netguard_proto::{convert::wire_time, v1};
use netguard_suspects::{Expected, RankedHost, RankedSign};

const MAX_LISTED: usize = 100;
/// The most alerts in an outcome, and the most hosts in notes.
const MAX_NAMED: usize = 5;

impl Service {
    pub(crate) async fn list_suspects(
        &self,
        _: &Caller,
        request: v1::ListSuspectsRequest,
    ) -> Result<v1::Suspects, ServiceError> {
        let v1::ListSuspectsRequest { host } = request;
        let ledger = self.ledger();
        let host = single_host::resolve(&ledger, host);
        let is_known =
            ledger.agent(Role::Sensor, &host).is_some() || ledger.suspects().hosts.contains_key(&host);
        if !host.is_empty() && !is_known {
            return Err(ServiceError::invalid("there is no such host: see `netguard suspects`"));
        }
        self.search(move |_| list(&ledger, &host, wall_clock::now())).await
    }

    pub(crate) async fn expect_peer(
        &self,
        by: ChangeContext,
        request: v1::ExpectPeerRequest,
    ) -> Result<Written, ServiceError> {
        let v1::ExpectPeerRequest { peer, host, reason, remove, owner } = request;
        let before = self.ledger();
        let host = single_host::resolve(&before, host);
        let peer = Expected::with_owner(&peer, &owner);
        let mark = Expected::normalise(&peer);
        if mark.is_err() {
            return Err(ServiceError::invalid(
                "name an IP address or a DNS name, with or without a port, a type of indicator such as scan, or first-day. \
                 All but first-day take one user, unit or container as their owner",
            ));
        }
        let matches = before.suspects().count_matches(&host, &mark.unwrap_or_default(), wall_clock::now());
        let words = format!(
            "{} is {}expected for {}",
            peer,
            if remove { "no longer " } else { "" },
            if host.is_empty() { "all hosts" } else { &host }
        );
        let command = Command::Expect { host, peer, reason: (!remove).then_some(reason) };
        let mut written =
            self.writer("expect_peer", by).commit_and_describe(command, |_: &Outcome| words).await?;
        if !remove {
            written.outcome += &effect(matches, &before, &self.ledger());
        }
        Ok(written)
    }
}

/// Names the marks that resolving an alert has added.
pub(super) fn new_marks(before: &Ledger, after: &Ledger) -> String {
    let added = after.suspects().expected.keys().filter(|key| !before.suspects().expected.contains_key(*key));
    added.map(|(host, peer)| format!("; {peer} is now expected for {host}")).collect()
}

/// Says how many entries a new mark matches, and which alerts it has ended.
fn effect(matches: usize, before: &Ledger, after: &Ledger) -> String {
    let mut text = match matches {
        0 => ", but matches no entry: `suspects` lists no such peer, or does not name this owner for it"
            .to_owned(),
        1 => ", and matches 1 entry".to_owned(),
        _ => format!(", and matches {matches} entries"),
    };
    let now = wall_clock::now();
    let ended = before
        .compromise_alerts(now)
        .filter(|(id, _)| after.alerts().get(*id).is_some_and(|it| !it.is_open(now)));
    text.extend(ended.take(MAX_NAMED).map(|(id, _)| format!("; alert {id} has ended")));
    text
}

fn list(ledger: &Ledger, host: &str, now: Timestamp) -> v1::Suspects {
    let mut ranked = if host.is_empty() {
        ledger.suspects().ranking(now)
    } else {
        vec![ledger.suspects().rank(host, now)]
    };
    ranked.retain(|it| it.points > 0);
    let expected = ledger
        .suspects()
        .expected
        .iter()
        .filter(|((of, _), _)| host.is_empty() || of.is_empty() || of == host);
    let expected = expected.map(|((host, peer), it)| v1::ExpectedPeer {
        peer: peer.clone(),
        host: host.clone(),
        reason: it.reason.clone(),
        by: it.by.clone(),
        at_us: it.at.as_micros(),
    });
    let note = "no indicators are collected: the cluster awaits its upgrade, or the policy turns the detection `compromised` off";
    let problems = ranked.iter().filter_map(|RankedHost { host, .. }| {
        let problem = &ledger.suspects().hosts.get(host)?.callers_problem;
        (!problem.is_empty()).then(|| format!("{host} names only the owners of open connections: {problem}"))
    });
    let notes = (!ledger.collects_signs())
        .then(|| note.to_owned())
        .into_iter()
        .chain(problems.take(MAX_NAMED))
        .collect();
    v1::Suspects {
        total: ranked.len() as u64,
        suspects: ranked.into_iter().take(MAX_LISTED).map(|it| suspect(it, now)).collect(),
        expected: expected.collect(),
        notes,
    }
}

fn suspect(ranked: RankedHost, now: Timestamp) -> v1::Suspect {
    let may_be_compromised = ranked.may_be_compromised();
    let signs = ranked.signs.into_iter().map(|ranked| {
        let expect =
            ranked.narrow_marks().into_iter().next().unwrap_or_else(|| ranked.sign.kind.name().to_owned());
        let RankedSign { sign, points, callers, known_since, is_reason, is_of_first_day, .. } = ranked;
        let circumstances = sign.circumstances().map(str::to_owned).collect();
        let Sign { kind, peer, text, owner, first_at, last_at, hours, pauses_ms, .. } = sign;
        let passed =
            usize::try_from((now.as_secs() / 3_600).saturating_sub(last_at.as_secs() / 3_600)).unwrap_or(0);
        v1::WeighedSign {
            kind: kind.name().to_owned(),
            hours: hours.iter().copied().chain(std::iter::repeat(0)).skip(passed).take(hours.len()).collect(),
            first_at_us: first_at.as_micros(),
            last_at_us: last_at.as_micros(),
            known_since_us: wire_time(known_since),
            points,
            peer,
            text,
            circumstances,
            owner,
            pauses_ms,
            callers,
            expect,
            alerts: is_reason,
            first_day: is_of_first_day,
        }
    });
    v1::Suspect { host: ranked.host, points: ranked.points, may_be_compromised, signs: signs.collect() }
}
