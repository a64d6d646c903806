use super::*;
use netguard_core::identity::{
    Role::{Responder, Sensor},
    TokenUses,
};
use netguard_ledger::{Applicant, CountedToken, NEWEST_VERSION, ReportedNetworks, Request, TokenId};

/// Applies a command, one second after the last one.
fn apply(ledger: &mut Ledger, command: Command) {
    let index = ledger.log_index() + 1;
    let (id, at) = (RequestId(index.into()), Timestamp::from_secs(index));
    let request = Request { id, at, actor: Actor::Leader(1), trace: TraceParent::default(), command };
    ledger.apply(index, &request).0.outcome.unwrap();
}

/// Returns a ledger with the ephemeral host `node` and the permanent host `server`.
fn two_hosts() -> Ledger {
    let mut ledger = Ledger::new();
    apply(&mut ledger, Command::RaiseVersion { to: NEWEST_VERSION });
    for (id, host, ephemeral) in [(TokenId(1), "node", true), (TokenId(2), "server", false)] {
        let (uses, secret_sha256) =
            (TokenUses { limit: 1, spent: 0, with_responder: true, ephemeral }, [0; 32]);
        let token = CountedToken { id, secret_sha256, role: Sensor, name: None, ttl_seconds: 60, uses };
        apply(&mut ledger, Command::CountedTokenCreate(Box::new(token)));
        let applicant = Applicant { key_sha256: [0; 32], machine_sha256: [0; 32] };
        for role in [Sensor, Responder] {
            let (agent, certificate_expires_at) = (host.into(), ledger.now());
            let join = Join { token: id, secret_sha256, role, agent, applicant, certificate_expires_at };
            apply(&mut ledger, Command::Join(Box::new(join)));
        }
    }
    ledger
}

fn only(role: Role) -> Connected {
    Connected::from([("node".into(), vec![role])])
}

#[test]
fn a_host_leaves_an_hour_after_its_last_agent_was_seen() {
    let (ledger, mut absences, start) = (two_hosts(), Absences::default(), Instant::now());
    let mut leaving = |minute: u64, connected| -> Vec<String> {
        let found = absences.leaving(&ledger, &connected, start + Duration::from_secs(60 * minute));
        found.iter().map(|agent| agent.id.clone()).collect()
    };
    let none = Connected::new;
    for (minute, connected) in [(0, none()), (70, only(Sensor)), (80, none()), (139, none())] {
        assert!(leaving(minute, connected).is_empty(), "{minute}");
    }
    assert_eq!(leaving(140, none()), ["node", "node"]);
}

#[test]
fn an_absent_host_leaves_early_if_another_one_has_its_address() {
    let (mut ledger, mut absences, start) = (two_hosts(), Absences::default(), Instant::now());
    for sensor in ["node", "server"] {
        let named =
            Box::new(ReportedNetworks { addresses: [[10, 0, 0, 5].into()].into(), ..Default::default() });
        apply(
            &mut ledger,
            Command::SensorNetworks { sensor: sensor.into(), from: [192, 0, 2, 1].into(), named },
        );
    }
    assert_eq!(
        [start, start + SETTLING].map(|at| absences.leaving(&ledger, &Connected::new(), at).len()),
        [0, 2]
    );
}

#[test]
fn an_agent_that_stopped_on_a_living_host_is_missed_again() {
    let mut ledger = two_hosts();
    apply(&mut ledger, Command::AgentLeft { role: Responder, agent: "node".into(), left: true });
    let back = |connected, after| returning(&ledger, &connected, ledger.now().saturating_add(after)).len();
    assert_eq!([back(Connected::new(), LEAVE_AFTER), back(only(Sensor), INTERVAL)], [0, 0]);
    assert_eq!([back(only(Responder), INTERVAL), back(only(Sensor), SETTLING)], [1, 1]);
}
