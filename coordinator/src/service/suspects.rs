//! Lists the hosts with signs of a compromise, and marks peers as expected.

use super::{
    Service,
    error::ServiceError,
    writer::{ChangeContext, Written},
};
use crate::single_host;
use netguard_cluster::wall_clock;
use netguard_core::{identity::Role, sign::Sign, time::Timestamp};
use netguard_ledger::{Command, Ledger, Outcome};
use netguard_proto::{convert::wire_time, v1};
use netguard_suspects::{Expected, RankedHost, RankedSign};

const MAX_LISTED: usize = 100;

impl Service {
    pub(crate) async fn suspects(&self, host: String) -> Result<v1::Suspects, ServiceError> {
        let ledger = self.ledger();
        let host = single_host::resolve(&ledger, host);
        let is_known =
            ledger.agent(Role::Sensor, &host).is_some() || ledger.suspects().hosts.contains_key(&host);
        if !host.is_empty() && !is_known {
            return Err(ServiceError::invalid("there is no such host: see `netguard-admin suspects`"));
        }
        self.search(move |_| list(&ledger, &host, wall_clock::now())).await
    }

    pub(crate) async fn expect_peer(
        &self,
        by: ChangeContext,
        request: v1::ExpectPeerRequest,
    ) -> Result<Written, ServiceError> {
        let v1::ExpectPeerRequest { peer, host, reason, remove } = request;
        let host = single_host::resolve(&self.ledger(), host);
        let words = format!(
            "{} is {}expected for {}",
            peer.trim(),
            if remove { "no longer " } else { "" },
            if host.is_empty() { "all hosts" } else { &host }
        );
        let command = Command::Expect { host, peer, reason: (!remove).then_some(reason) };
        self.writer("expect_peer", by).commit_and_describe(command, |_: &Outcome| words.clone()).await
    }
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
    let note = "no signs are collected: the cluster awaits its upgrade, or the policy turns the kind `compromised` off";
    v1::Suspects {
        total: ranked.len() as u64,
        suspects: ranked.into_iter().take(MAX_LISTED).map(|it| suspect(it, now)).collect(),
        expected: expected.collect(),
        notes: Vec::from_iter((!ledger.collects_signs()).then(|| note.to_owned())),
    }
}

fn suspect(ranked: RankedHost, now: Timestamp) -> v1::Suspect {
    let may_be_compromised = ranked.may_be_compromised();
    let signs = ranked.signs.into_iter().map(|RankedSign { sign, points, callers, known_since }| {
        let (expect, circumstances) =
            (Expected::text_for(&sign), sign.circumstances().map(str::to_owned).collect());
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
        }
    });
    v1::Suspect { host: ranked.host, points: ranked.points, may_be_compromised, signs: signs.collect() }
}
