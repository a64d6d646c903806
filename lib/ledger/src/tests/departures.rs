use super::*;
use netguard_core::identity::{
    Role::{self, Responder, Sensor},
    TokenUses,
};

const DAY: u64 = 86_400;

impl TestLedger {
    /// Enrols an agent with the ephemeral token of the day. All machines have the same id, as those of one image may.
    fn join(&mut self, role: Role, agent: &str) -> Result<Outcome, Refusal> {
        let (id, secret_sha256) = (TokenId(self.now / DAY), [7; 32]);
        if self.ledger.token(id).is_none() {
            let uses = TokenUses { limit: 100_000, spent: 0, with_responder: true, ephemeral: true };
            let token = CountedToken { id, secret_sha256, role: Sensor, name: None, ttl_seconds: DAY, uses };
            self.accepted(Command::CountedTokenCreate(Box::new(token)));
        }
        let applicant = Applicant { key_sha256: [self.next.to_le_bytes()[0]; 32], machine_sha256: [1; 32] };
        let certificate_expires_at = Timestamp::from_secs(self.now + DAY);
        let join =
            Join { token: id, secret_sha256, role, agent: agent.into(), applicant, certificate_expires_at };
        self.apply(Command::Join(Box::new(join))).0
    }

    /// Adds the hosts `web-0`, `web-1` and so on.
    pub(super) fn with_hosts(mut self, count: usize) -> Self {
        for host in 0..count {
            for role in [Sensor, Responder] {
                self.join(role, &format!("web-{host}")).unwrap();
            }
        }
        self
    }

    pub(super) fn set_left(&mut self, host: &str, left: bool) {
        for role in [Sensor, Responder] {
            self.accepted(Command::AgentLeft { role, agent: host.into(), left });
        }
    }

    pub(super) fn reload(&mut self) {
        self.ledger = Ledger::from_bytes(&self.ledger.to_bytes().unwrap()).unwrap();
    }
}

#[test]
fn a_host_that_left_frees_its_rows_and_addresses_and_can_come_back() {
    let mut test = TestLedger::new().with_hosts(1);
    let from = [10, 0, 0, 1].into();
    test.accepted(Command::SensorNetworks { sensor: "web-0".into(), from, named: Box::default() });
    let held = |ledger: &Ledger| {
        let addresses = ledger.hosts_within("10.0.0.0/8".parse().unwrap()).count();
        (ledger.sensor_count(), ledger.agents_of(Responder).count(), addresses)
    };
    test.set_left("web-0", true);
    assert_eq!(held(&test.ledger), (0, 0, 0));

    test.reload();
    test.now += 14 * DAY;
    let certificate_expires_at = Timestamp::from_secs(test.now + DAY);
    test.accepted(Command::Renewed { role: Sensor, agent: "web-0".into(), certificate_expires_at });
    test.set_left("web-0", false);
    assert_eq!(held(&test.ledger), (1, 1, 1));
}

#[test]
fn the_name_of_a_host_that_left_is_free_unless_it_is_revoked() {
    let mut test = TestLedger::new().with_hosts(1);
    assert!(matches!(test.join(Sensor, "web-0"), Err(Refusal::AgentExists { .. })));
    test.set_left("web-0", true);
    let mut test = test.with_hosts(1);
    assert_eq!(test.ledger.tokens().next().unwrap().uses.unwrap().spent, 2);

    test.set_left("web-0", true);
    test.accepted(Command::AgentRevoke { role: Sensor, agent: "web-0".into(), reason: String::new() });
    for left in [true, false, true] {
        test.set_left("web-0", left);
        assert!(matches!(test.join(Sensor, "web-0"), Err(Refusal::Revoked { .. })));
        assert_eq!(test.ledger.sensor_count(), 0);
    }
}

#[test]
fn hosts_that_come_and_go_do_not_accumulate() {
    let mut test = TestLedger::new();
    for day in 0..40 {
        test.now += DAY;
        for name in (0..20).map(|host| format!("node-{day}-{host}")) {
            test.join(Sensor, &name).unwrap();
            test.set_left(&name, true);
        }
    }
    assert_eq!((test.ledger.sensor_count(), test.ledger.departed_agents().count()), (0, 15 * 20));
}
