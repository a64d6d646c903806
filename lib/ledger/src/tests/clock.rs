use super::*;

const HOUR: i64 = 3_600;
const YEAR: i64 = 365 * 24 * HOUR;

impl TestLedger {
    /// Sets the clock `ahead` seconds ahead, as a leader does.
    fn set_clock(&mut self, ahead: i64) -> Outcome {
        let to = self.now.checked_add_signed(ahead).unwrap();
        let outcome = self.accepted(Command::SetClock { to: Timestamp::from_secs(to) });
        self.now = to;
        // All computed values are the same after a restart.
        let restored = Ledger::from_bytes(&self.ledger.to_bytes().unwrap()).unwrap();
        assert_eq!(restored.next_expiry(), self.ledger.next_expiry());
        assert_eq!(restored.digest(), self.ledger.digest());
        outcome
    }

    fn ends_within(&self, source: &str) -> u64 {
        let target = Target::Source(source.parse().unwrap());
        let decision = self.ledger.decision_on(target, Verb::Block).unwrap();
        decision.expires_at.since(self.ledger.now()).as_secs()
    }

    fn allowed_until(&self) -> Vec<u64> {
        self.ledger.allowlist().map(|entry| entry.expires_at.unwrap().as_secs()).collect()
    }
}

fn token(id: u64) -> Command {
    let (id, role) = (TokenId(id), AgentRole::Sensor);
    Command::TokenCreate { id, secret_sha256: [7; 32], role, name: None, ttl_seconds: 900 }
}

#[test]
fn the_remaining_time_is_the_same_after_the_clock_is_set_ahead_or_back() {
    for ahead in [HOUR, -HOUR, YEAR, -YEAR] {
        let mut test = TestLedger::new();
        test.now = 2 * YEAR.unsigned_abs();
        test.accepted(block(1, "192.0.2.1", 600));
        test.accepted(propose(proposal(2, "192.0.2.2")));
        test.accepted(token(1));
        test.now += 100;
        let before = test.ledger.revision();
        assert_eq!(test.set_clock(ahead), Outcome::Done);
        assert_eq!(test.ledger.revision(), before + 1, "responders get the new expiries");
        assert_eq!(test.ledger.now(), Timestamp::from_secs(test.now));
        assert_eq!((test.ends_within("192.0.2.1"), test.ends_within("192.0.2.2")), (500, 3_500));
        assert_eq!(test.ledger.count_new_decisions(test.ledger.now()), 0, "counted 100 s ago");
        let left = test.ledger.token(TokenId(1)).unwrap().expires_at.since(test.ledger.now());
        assert_eq!(left.as_secs(), 800);
        // The clock is set back, and then runs until the expiry.
        test.now += 100;
        test.set_clock(-ahead);
        assert_eq!(test.ends_within("192.0.2.1"), 400);
        test.now += 399;
        test.accepted(Command::Expire);
        assert_eq!(test.ledger.decision_count(), 2);
        test.now += 1;
        test.accepted(Command::Expire);
        assert_eq!(test.ledger.decision_count(), 1);
    }
}

#[test]
fn an_allowlist_entry_keeps_its_expiry_unless_that_would_be_over_at_once() {
    let mut test = TestLedger::new();
    let (soon, late) = (test.now + 600, test.now + 7_200);
    test.accepted(allow("192.0.2.1", Some(soon)));
    test.accepted(allow("192.0.2.2", Some(late)));
    test.set_clock(HOUR);
    assert_eq!(test.allowed_until(), [test.now + 600, late]);
    test.set_clock(-HOUR);
    assert_eq!(test.allowed_until(), [soon, late]);
}

#[test]
fn the_ledger_of_an_older_program_recovers_from_a_time_in_the_future() {
    let mut test = TestLedger { ledger: Ledger::new(), now: 1_000_000, next: 1 };
    test.accepted(Command::Initialise { cluster: "prod".into(), never_block: vec![] });
    test.accepted(block(1, "192.0.2.1", 7_200));
    // A leader's clock was an hour ahead for a moment, and the ledger's time has stood still since.
    test.now += 3_600;
    test.accepted(Command::Expire);
    test.now -= 3_600;
    test.accepted(block(2, "192.0.2.2", 600));
    assert_eq!(test.ends_within("192.0.2.2"), 600);
    test.accepted(Command::RaiseVersion { to: 4 });
    test.set_clock(60);
    assert_eq!(test.ends_within("192.0.2.1"), 7_140, "it was made before that, and expires in time");
    assert_eq!(test.ends_within("192.0.2.2"), 600, "the time of its creation is unknown");
}
