//! Tests what a coordinator knows about its agents from their streams and reports.

use super::*;
use netguard_core::time::Timestamp;
use netguard_proto::convert::{Drift, NotEffective, Probe, Stopped};

fn arriving(id: &str, address: &str) -> ConnectingAgent {
    ConnectingAgent { id: id.into(), address: address.into(), ..ConnectingAgent::default() }
}

#[test]
fn a_new_stream_of_an_agent_replaces_the_old_one() {
    let agents = Agents::new(1, PipelineMetrics::default());
    let first = agents.connect(Role::Sensor, arriving("s1", "192.0.2.1:1"));
    let second = agents.connect(Role::Sensor, arriving("s1", "192.0.2.2:2"));
    assert!(first.replaced.is_cancelled() && !second.replaced.is_cancelled());
    assert_eq!(
        (first.replaced_address.clone(), second.replaced_address.clone()),
        (None, Some("192.0.2.1:1".to_owned()))
    );
    drop(first);
    assert_eq!(
        agents.connected_count(Role::Sensor),
        1,
        "the end of a replaced stream does not disconnect the agent"
    );
    assert_eq!(agents.metrics.sensors_connected.get(), 1);
    drop(second);
    assert_eq!((agents.connected_count(Role::Sensor), agents.metrics.sensors_connected.get()), (0, 0));
    assert_eq!(agents.local_state(false).agents.len(), 1, "it is remembered");
}

#[test]
fn effects_show_where_a_decision_is_effective_since_when_and_why_not() {
    let agents = Agents::new(1, PipelineMetrics::default());
    let decision = DecisionId(7);
    let target = (Verb::Block, Target::Source("192.0.2.9".parse().unwrap()));
    let at = Timestamp::from_secs(1_700_000_000);
    let report = |revision, not_effective| Report {
        effective_revision: revision,
        effective_at: Some(at),
        not_effective,
        ..Report::default()
    };
    let not =
        NotEffective { verb: target.0, target: target.1, why: "set full".into(), decision: Some(decision) };
    let changes = agents.report("holds", report(5, vec![]));
    assert_eq!(changes.effective, Some((0, 5, at)));
    assert_eq!(agents.report("fails", report(5, vec![not.clone()])).not_effective, vec![not.clone()]);
    assert!(agents.report("fails", report(5, vec![not])).not_effective.is_empty(), "reported once");
    let _ = agents.report("behind", report(4, vec![]));
    let _ = agents.report("old", Report { unsupported_decisions: vec![decision], ..report(5, vec![]) });

    let mut effects = agents.effects(decision, Some(target), 5);
    effects.sort_by(|a, b| a.responder.cmp(&b.responder));
    let shown: Vec<_> = effects
        .iter()
        .map(|e| (e.responder.as_str(), e.effective, e.effective_at, e.why_not.as_str()))
        .collect();
    assert_eq!(
        shown,
        [
            ("behind", false, None, "at revision 4, but the decision needs 5"),
            ("fails", false, None, "set full"),
            ("holds", true, Some(at), ""),
            ("old", false, None, "this responder's version does not support it: upgrade the responder")
        ]
    );
}

#[test]
fn the_effect_on_a_host_that_stopped_is_unknown_whether_or_not_it_reported_the_rule() {
    let agents = Agents::new(1, PipelineMetrics::default());
    let shown = [4, 5].map(|effective_revision| {
        let effective_at = Some(Timestamp::from_secs(1_700_000_000));
        let _ = agents.report("web-1", Report { effective_revision, effective_at, ..Report::default() });
        let last = agents.effects(DecisionId(7), None, 5).remove(0);
        let stopped = DecisionEffect { connected: false, ..last }.with_absence();
        let host = netguard_proto::v1::HostEffect::from(stopped);
        (host.effective, host.disconnected, host.why_not)
    });

    let reasons = [
        "not connected; its last report: at revision 4, but the decision needs 5",
        "not connected; it had the rule before",
    ];
    assert_eq!(shown, reasons.map(|reason| (false, true, reason.to_owned())));
}

#[test]
fn reports_return_changes_once_and_stopped_packets_are_summed() {
    let agents = Agents::new(1, PipelineMetrics::default());
    let decision = DecisionId(7);
    let stopped = |packets| Stopped { decision, packets, bytes: packets * 60 };
    let drift = Drift { what: "table inet netguard was missing".into(), noticed_at: None, repaired_at: None };
    let unmet = Probe { probed_at: Some(Timestamp::from_secs(1)), met: false, why: "no hook".into() };
    let report = |packets| Report {
        drift: vec![drift.clone()],
        stopped: vec![stopped(packets)],
        probe: Some(unmet.clone()),
        ..Report::default()
    };
    let connections = ["r1", "r2"].map(|id| agents.connect(Role::Responder, arriving(id, "192.0.2.1:1")));
    let changes = agents.report("r1", report(3));
    assert_eq!((changes.drift, changes.rules_bypassed), (vec![drift.clone()], Some("no hook".to_owned())));
    assert_eq!(agents.report("r1", report(5)).rules_bypassed, None, "reported once");
    let met = Probe { probed_at: Some(Timestamp::from_secs(2)), met: true, why: String::new() };
    let unknown = Probe { probed_at: None, met: false, why: "no permission".into() };
    let changes_of = |probe: &Probe| {
        let changes = agents.report("r3", Report { probe: Some(probe.clone()), ..Report::default() });
        (changes.rules_bypassed.is_some(), changes.probe_change)
    };
    assert_eq!(changes_of(&met), (false, None), "a successful first probe is no change");
    assert_eq!(changes_of(&unmet), (true, None));
    assert_eq!(changes_of(&met), (false, Some(met.clone())), "reached again");
    assert_eq!(changes_of(&unknown), (false, Some(unknown.clone())));
    assert_eq!(changes_of(&unknown), (false, None), "reported once");
    let _ = agents.report("r2", report(10));
    assert_eq!(agents.stopped(&[decision].into()), [stopped(15)]);
    let effects = agents.effects(decision, None, 0);
    assert!(effects.iter().any(|effect| effect.stopped == (5, 300)), "{effects:?}");
    let shown = agents.local_state(false).agents;
    let r1 = shown.iter().find(|agent| agent.id == "r1").unwrap();
    assert_eq!(r1.not_effective, ["packets bypass the firewall rules: no hook"]);
    drop(connections);
    assert_eq!(agents.stopped(&[decision].into()), []);
}

#[test]
fn a_report_from_the_future_counts_as_now() {
    let agents = Agents::new(1, PipelineMetrics::default());
    let report =
        Report { effective_revision: 1, effective_at: Some(Timestamp::MAX_SANE), ..Report::default() };
    let (_, _, at) = agents.report("r", report).effective.unwrap();
    assert!(at <= now());
}
