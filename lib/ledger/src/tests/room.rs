//! The room in the list of decisions, and the rate of new ones.

use super::*;
use netguard_core::{net::Protocol, subject::Service};
use std::net::Ipv4Addr;

impl TestLedger {
    /// Creates a ledger of this version that enforces two new decisions a minute.
    fn of_version(version: u16) -> Self {
        let mut test = Self { ledger: Ledger::new(), now: 1_000_000, next: 1 };
        test.accepted(Command::RaiseVersion { to: version });
        let policy = Policy { mode: Mode::Enforce, max_new_decisions_per_minute: 2, ..Policy::default() };
        test.accepted(Command::PolicyApply { policy: Box::new(policy), base_version: 0 });
        test
    }

    /// Fills the list with decisions that cannot be evicted, faster than commands would.
    fn fill_to(&mut self, count: usize) {
        let mut decision = proposal(0, "198.18.0.1");
        for id in self.ledger.decision_count()..count {
            decision.id = DecisionId(1_000_000 + id as u128);
            self.ledger.decisions.live.insert_mut(decision.id, decision.clone());
        }
    }

    fn import_addresses(&mut self, count: u8) -> Imported {
        let entry = |n| ImportEntry {
            prefix: Ipv4Addr::new(203, 0, 113, n).to_string().parse().unwrap(),
            ttl_seconds: 60,
            reason: None,
        };
        let (entries, reason) = ((0..count).map(entry).collect(), "list".to_owned());
        let import = Import { first_id: DecisionId(500), verb: Verb::Block, kind: None, reason, entries };
        match self.accepted(Command::Import(Box::new(import))) {
            Outcome::Imported(imported) => imported,
            other => panic!("{other:?}"),
        }
    }
}

fn proven(n: u8) -> Command {
    propose(proposal(n.into(), &format!("192.0.2.{n}")))
}

fn forgeable(n: u8) -> Command {
    propose(Decision {
        verb: Verb::Throttle,
        proof: Proof::None,
        ..proposal(n.into(), &format!("192.0.2.{n}"))
    })
}

fn shield(n: u8) -> Command {
    let service = Service { address: [10, 0, 0, n].into(), protocol: Protocol::TCP, port: 80 };
    let (target, kinds) = (Target::Service(service), vec![Kind::SynFlood]);
    propose(Decision {
        verb: Verb::Shield,
        target,
        kinds,
        proof: Proof::None,
        ..proposal(n.into(), "192.0.2.1")
    })
}

#[test]
fn forged_packets_use_up_only_their_own_rate_since_version_5() {
    let enforced = |version| {
        let mut test = TestLedger::of_version(version);
        let commands = [forgeable(1), forgeable(2), forgeable(3), shield(4), proven(5), proven(6), proven(7)];
        let enforced = commands.map(|command| !test.decided(command).is_simulated());
        let restored = Ledger::from_bytes(&test.ledger.to_bytes().unwrap()).unwrap();
        assert_eq!(restored.count_new_decisions(restored.now()), 2);
        enforced
    };
    assert_eq!(enforced(4), [true, true, false, false, false, false, false]);
    assert_eq!(enforced(5), [true, true, false, true, true, true, false]);
}

#[test]
fn all_share_one_room_in_version_4() {
    let mut test = TestLedger::of_version(4);
    test.decided(forgeable(1));
    test.fill_to(199_998);
    assert_eq!((test.ledger.import_room(), test.import_addresses(3).made), (2, 2));
    assert!(test.ledger.decision_room().is_full());
    let full = Refusal::Full { what: "the list of decisions".into(), limit: 200_000 };
    assert_eq!(test.refused(proven(2)), full);
    assert_eq!(test.refused(block(3, "192.0.2.3", 60)), full);
}

#[test]
fn less_important_decisions_leave_room_or_give_way() {
    let mut test = TestLedger::of_version(5);
    let simulated = [1, 2, 3].map(|n| test.decided(forgeable(n)).is_simulated());
    assert_eq!(simulated, [false, false, true]);
    test.fill_to(200_001);
    assert_eq!((test.ledger.import_room(), test.import_addresses(3).made), (2, 2));
    let room = test.ledger.decision_room();
    assert!(room.is_nearly_full() && !room.is_full(), "{room:?}");

    test.fill_to(245_000);
    assert!(matches!(test.refused(forgeable(4)), Refusal::Full { .. }));
    for (new, evicted) in [(5, 3), (6, 1), (7, 2)] {
        assert!(!test.ledger.decision_room().is_full());
        test.now += 61;
        assert!(!test.decided(proven(new)).is_simulated());
        assert_eq!(test.ledger.ended_decision(DecisionId(evicted)).unwrap().why, EndReason::Evicted);
    }
    assert!(test.ledger.decision_room().is_full());
    assert!(matches!(test.refused(proven(8)), Refusal::Full { .. }));
    assert!(!test.decided(block(9, "192.0.2.9", 60)).is_simulated());
}
