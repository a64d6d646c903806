//! Lists alerts, and records the reactions of people.

use super::{
    Service,
    alert_sources::Attacks,
    decisions::page_size,
    error::ServiceError,
    text::{format_duration, format_time, given, parse_prefix},
    to_u32,
    writer::{ChangeContext, Written},
};
use crate::{caller::Caller, single_host};
use netguard_cluster::wall_clock;
use netguard_core::{
    alert::{Alert, AlertId, Concern, SilenceId, SilenceMatch, Verdict, is_known_kind},
    time::Timestamp,
};
use netguard_ledger::{AlertCommand, Command, Ledger, Outcome};
use netguard_proto::{
    convert::{self, write_alert_sent},
    v1,
};
use std::{cmp::Reverse, time::Duration};

/// Number of alerts that are listed by default, and at most, so that they fit into a message.
const DEFAULT_LIMIT: usize = 100;
const MAX_LIMIT: usize = 2_000;

impl Service {
    /// Lists open alerts, all alerts, or one with the channels that got it.
    pub(crate) async fn list_alerts(
        &self,
        caller: &Caller,
        request: v1::ListAlertsRequest,
    ) -> Result<v1::ListAlertsResponse, ServiceError> {
        let v1::ListAlertsRequest { id, with_ended, limit, source } = request;
        let attacks = self.attacks_of(&source).await?;
        let (ledger, now) = (self.ledger(), wall_clock::now());
        let mut found = match id {
            0 => list(&ledger, with_ended, attacks.as_ref(), limit, now),
            id => {
                v1::ListAlertsResponse { alerts: vec![with_messages(&ledger, AlertId(id), now)?], count: 1 }
            }
        };
        let redaction = self.redaction(caller);
        found.alerts.iter_mut().for_each(|alert| redaction.alert(alert));
        Ok(found)
    }

    /// Records that a person handles an alert.
    pub(crate) async fn acknowledge_alert(
        &self,
        by: ChangeContext,
        request: v1::AcknowledgeAlertRequest,
    ) -> Result<Written, ServiceError> {
        let id = AlertId(request.id);
        let for_seconds = Some(request.for_seconds).filter(|seconds| *seconds > 0);
        let command = Command::Alert(AlertCommand::Acknowledge { id, for_seconds });
        let until = match for_seconds {
            Some(seconds) => format!("for {}", format_duration(Duration::from_secs(seconds))),
            None => "until it is over".to_owned(),
        };
        let describe = |_: &Outcome| {
            format!(
                "alert {id} is acknowledged {until}: nobody is notified of it again unless it becomes worse"
            )
        };
        self.writer("alerts.acknowledge", by).commit_and_describe(command, describe).await
    }

    pub(crate) async fn resolve_alert(
        &self,
        by: ChangeContext,
        request: v1::ResolveAlertRequest,
    ) -> Result<Written, ServiceError> {
        let (id, verdict) = (AlertId(request.id), parse_verdict(&request.verdict)?);
        let command = self.resolution(id, verdict, &request.technique)?;
        let before = self.ledger();
        let describe = |_: &Outcome| {
            format!(
                "alert {id} is resolved as {}{}",
                verdict.name(),
                super::suspects::new_marks(&before, &self.ledger())
            )
        };
        self.writer("alerts.resolve", by).commit_and_describe(command, describe).await
    }

    pub(crate) async fn silence_alerts(
        &self,
        by: ChangeContext,
        request: v1::SilenceAlertsRequest,
    ) -> Result<Written, ServiceError> {
        let v1::SilenceAlertsRequest { kind, source, host, for_seconds, reason } = request;
        let matches = SilenceMatch {
            kind: given(kind),
            source: given(source).map(|source| parse_prefix(&source)).transpose()?,
            host: given(host).map(|host| single_host::resolve(&self.ledger(), host)),
        };
        let reason = convert::text("reason", reason)?;
        let (selected, notes) = (matches.to_string(), unknown_names(&self.ledger(), &matches));
        let command = Command::Alert(AlertCommand::Silence { matches, for_seconds, reason });
        let until = wall_clock::now().saturating_add(Duration::from_secs(for_seconds));
        let describe = |outcome: &Outcome| match outcome {
            Outcome::Created(id) => {
                format!(
                    "silence {id} ({selected}) until {}: alerts are recorded, not sent",
                    format_time(until)
                )
            }
            _ => "the silence exists already".to_owned(),
        };
        Ok(Written {
            notes,
            ..self.writer("alerts.silence", by).commit_and_describe(command, describe).await?
        })
    }

    /// Returns the silences that are not over, oldest first.
    pub(crate) async fn list_silences(
        &self,
        _: &Caller,
        _: v1::ListSilencesRequest,
    ) -> Result<v1::ListSilencesResponse, ServiceError> {
        let silences = self.ledger().silences().current(wall_clock::now()).map(Into::into).collect();
        Ok(v1::ListSilencesResponse { silences })
    }

    pub(crate) async fn end_silence(
        &self,
        by: ChangeContext,
        request: v1::EndSilenceRequest,
    ) -> Result<Written, ServiceError> {
        let id = SilenceId(request.id);
        let command = Command::Alert(AlertCommand::Unsilence { id });
        let describe = |_: &Outcome| {
            format!(
                "silence {id} has ended: open alerts are sent with the next message of their kind, within 5 minutes"
            )
        };
        self.writer("alerts.unsilence", by).commit_and_describe(command, describe).await
    }
}

/// Returns whether a host or a group of hosts has this name.
pub(super) fn has_host(ledger: &Ledger, name: &str) -> bool {
    let mut agents = ledger.agents().filter(|agent| !single_host::has_former_name(agent));
    name == "coordinator"
        || name.starts_with("coordinator-")
        || agents.any(|agent| Concern::Host(agent.id.clone()).is_within(name))
}

/// Returns a warning for each name in a silence that is probably misspelt. They are no errors, since a host may be
/// silenced before it is enrolled, and newer agents may report other kinds.
fn unknown_names(ledger: &Ledger, matches: &SilenceMatch) -> Vec<String> {
    let has_kind = |kind: &str| is_known_kind(kind) || ledger.alerts().iter().any(|alert| alert.kind == kind);
    let mut warnings = Vec::new();
    if matches.kind.as_deref().is_some_and(|kind| !has_kind(kind)) {
        warnings.push("warning: no alert has this kind, check its spelling".to_owned());
    }
    if matches.host.as_deref().is_some_and(|name| !has_host(ledger, name)) {
        warnings.push("warning: no enrolled host or group has this name".to_owned());
    }
    warnings
}

/// Returns the most severe alerts, and of the same severity the newest.
fn list(
    ledger: &Ledger,
    with_ended: bool,
    attacks: Option<&Attacks>,
    limit: u32,
    now: Timestamp,
) -> v1::ListAlertsResponse {
    let is_listed = |alert: &&Alert| {
        (with_ended || alert.is_open(now)) && attacks.is_none_or(|attacks| attacks.are_part_of(alert))
    };
    let mut found: Vec<&Alert> = ledger.alerts().iter().filter(is_listed).collect();
    found.sort_by_key(|alert| Reverse((alert.is_open(now), alert.severity, alert.last_at, alert.id)));
    let count = to_u32(found.len());
    found.truncate(page_size(limit, DEFAULT_LIMIT, MAX_LIMIT));
    v1::ListAlertsResponse {
        alerts: found.into_iter().map(|alert| listed(ledger, alert, now)).collect(),
        count,
    }
}

fn listed(ledger: &Ledger, alert: &Alert, now: Timestamp) -> v1::Alert {
    v1::Alert {
        state: alert.state_name(now).to_owned(),
        silenced_by: ledger.silences().hiding(alert, now).map_or(0, |silence| silence.id.0),
        ..alert.into()
    }
}

/// Returns one alert with the messages that each channel received.
fn with_messages(ledger: &Ledger, id: AlertId, now: Timestamp) -> Result<v1::Alert, ServiceError> {
    let alert = ledger.alerts().get(id).ok_or_else(|| {
        ServiceError::not_found(format!("there is no alert {id}: see `netguard alerts list --all`"))
    })?;
    let sent =
        ledger.sent_messages().channels_of(id).map(|(channel, sent)| write_alert_sent(id, channel, sent));
    Ok(v1::Alert { sent: sent.collect(), ..listed(ledger, alert, now) })
}

/// Parses the verdict about an alert.
fn parse_verdict(text: &str) -> Result<Verdict, ServiceError> {
    text.parse::<Verdict>()
        .map_err(|error| ServiceError::invalid(format!("`{}`: {error}", super::text::escape_input(text))))
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::{
        alert::{AlertChange, AlertNews, Basis, Concern, Sighting},
        event::Severity,
        trace::TraceParent,
    };
    use netguard_ledger::{Actor, Request, RequestId};

    fn ledger_with(alerts: &[(&str, Severity, Option<u64>)]) -> Ledger {
        let change = |(kind, severity, ends_at): &(&str, Severity, Option<u64>)| AlertChange {
            kind: (*kind).to_owned(),
            concern: Concern::Cluster,
            news: AlertNews::Seen(Sighting {
                severity: *severity,
                summary: "x".into(),
                sources: 0,
                new_sources: 0,
                named_sources: vec![],
                first_at: Timestamp::from_secs(1_000),
                last_at: Timestamp::from_secs(1_000),
                basis: Basis::Occurrence,
                ends_at: ends_at.map(Timestamp::from_secs),
                is_silenced: false,
            }),
        };
        let changes = alerts.iter().map(change).collect();
        let record = AlertCommand::Record { read_from: String::new(), read_to: "1.0".into(), changes };
        let request = Request {
            id: RequestId(1),
            at: Timestamp::from_secs(1_000),
            actor: Actor::Leader(1),
            trace: TraceParent::default(),
            command: Command::Alert(record),
        };
        let mut ledger = Ledger::default();
        assert_eq!(ledger.apply(1, &request).0.outcome, Ok(Outcome::Done));
        ledger
    }

    #[test]
    fn a_silence_warns_of_names_that_nothing_has() {
        let ledger = ledger_with(&[("of.newer_version", Severity::Warning, None)]);
        let warnings = |kind: &str, host: &str| {
            let matches = SilenceMatch { kind: Some(kind.into()), source: None, host: Some(host.into()) };
            unknown_names(&ledger, &matches).join("; ")
        };
        assert_eq!(warnings("port_scan", "coordinator-2"), "");
        assert_eq!(warnings("of.newer_version", "coordinator"), "");
        assert_eq!(
            warnings("portscan", "wbe-1"),
            "warning: no alert has this kind, check its spelling; warning: no enrolled host or group has this name"
        );
    }

    #[test]
    fn the_most_severe_open_alerts_come_first() {
        let ledger = ledger_with(&[
            ("a", Severity::Notice, None),
            ("b", Severity::Error, Some(2_000)),
            ("c", Severity::Warning, None),
            ("d", Severity::Warning, None),
        ]);
        let kinds = |with_ended, limit| {
            let listed = list(&ledger, with_ended, None, limit, Timestamp::from_secs(3_000));
            let kinds: Vec<_> = listed.alerts.iter().map(|it| format!("{} {}", it.kind, it.state)).collect();
            (kinds.join(", "), listed.count)
        };
        assert_eq!(kinds(false, 0), ("d open, c open, a open".to_owned(), 3));
        assert_eq!(kinds(true, 0), ("d open, c open, a open, b over".to_owned(), 4));
        assert_eq!(kinds(true, 1), ("d open".to_owned(), 4));
    }
}
