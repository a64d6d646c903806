//! The service that a decision names.

use super::*;
use netguard_core::{decision::DecisionId, net::Protocol};

fn service_after(evidence: impl FnOnce(&mut EvidenceRecord)) -> Option<String> {
    let mut fixture = TestJudge::with_sensors(1);
    let proposal = fixture.observe("a", evidence, SCANNER).remove(0);
    proposal.into_decision(DecisionId(1), fixture.now).service_name()
}

#[test]
fn guessing_names_the_login_service_whatever_else_the_source_tries() {
    let service = service_after(|record| {
        logins(record, 100);
        record.add_attacked(Protocol::TCP, 443);
    });
    assert_eq!(service.as_deref(), Some("ssh"));
}

#[test]
fn a_web_attack_names_the_port_of_its_server() {
    let service = service_after(|record| {
        record.counters.add(Fact::WebSqli, 100);
        record.proof = Proof::Handshake;
        record.add_attacked(Protocol::TCP, 8081);
    });
    assert_eq!(service.as_deref(), Some("tcp/8081"));
}

#[test]
fn a_sweep_names_its_port_and_a_scan_of_many_ports_names_none() {
    let sweep = service_after(|record| (1..=200).for_each(|host| failed(record, host, 3389)));
    let scan = service_after(|record| (1..=200).for_each(|port| failed(record, 1, port)));
    assert_eq!((sweep.as_deref(), scan), (Some("rdp"), None));
}
