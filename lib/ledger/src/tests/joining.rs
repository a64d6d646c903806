use super::*;
use netguard_core::identity::{
    Role::{self, Coordinator, Relay, Responder, Sensor},
    TokenUses,
};

fn create(id: u64, role: Role, limit: u32, name: Option<&str>) -> Command {
    Command::CountedTokenCreate(Box::new(CountedToken {
        id: TokenId(id),
        secret_sha256: [7; 32],
        role,
        name: name.map(str::to_owned),
        ttl_seconds: 3600,
        uses: TokenUses { limit, spent: 0, with_responder: role == Sensor, ephemeral: false },
    }))
}

fn with_token(role: Role, limit: u32) -> TestLedger {
    let mut test = TestLedger::new();
    test.accepted(create(1, role, limit, None));
    test
}

fn join(token: u64, role: Role, agent: &str, (machine, key): (u8, u8)) -> Command {
    Command::Join(Box::new(Join {
        token: TokenId(token),
        secret_sha256: [7; 32],
        role,
        agent: agent.into(),
        applicant: Applicant { key_sha256: [key; 32], machine_sha256: [machine; 32] },
        certificate_expires_at: Timestamp::from_secs(2_000_000),
    }))
}

fn spent(test: &TestLedger) -> (u32, &'static str) {
    let token = test.ledger.token(TokenId(1)).unwrap();
    (token.uses.unwrap().spent, token.state.name())
}

#[test]
fn a_host_spends_one_use_for_both_agents_and_all_attempts() {
    let mut test = with_token(Sensor, 2);
    for role in [Sensor, Sensor, Responder, Responder] {
        test.accepted(join(1, role, "web-1", (1, 1)));
    }
    assert_eq!(spent(&test), (1, "open"));
    for role in [Relay, Coordinator] {
        assert_eq!(test.refused(join(1, role, "web-1", (1, 1))), Refusal::Token);
    }
    for role in [Responder, Responder, Sensor, Sensor] {
        test.accepted(join(1, role, "web-2", (2, 2)));
    }
    assert_eq!(spent(&test), (2, "used"));
    assert_eq!(test.refused(join(1, Sensor, "web-3", (2, 2))), Refusal::Token);
}

#[test]
fn a_token_without_a_name_takes_no_role_of_another_host() {
    let mut test = with_token(Sensor, 5);
    test.accepted(join(1, Sensor, "web-1", (1, 1)));
    let taken = Refusal::AgentExists { role: Sensor, agent: "web-1".into() };
    assert_eq!(test.refused(join(1, Sensor, "web-1", (2, 2))), taken);
    assert_eq!(test.refused(join(1, Responder, "web-1", (2, 2))), taken);
    assert_eq!(test.refused(join(1, Sensor, "web-1", (1, 2))), taken, "a clone has the same machine id");
    assert_eq!(spent(&test), (1, "open"));
    test.accepted(create(2, Sensor, 1, Some("web-1")));
    assert_eq!(test.refused(join(2, Responder, "web-2", (2, 2))), Refusal::Token);
    test.accepted(join(2, Responder, "web-1", (2, 2)));
}

#[test]
fn a_revocation_of_the_host_or_the_spent_token_ends_all_attempts() {
    let host = Command::AgentRevoke { role: Sensor, agent: "web-1".into(), reason: "stolen".into() };
    for revocation in [host, Command::TokenRevoke { id: TokenId(1) }] {
        let mut test = with_token(Sensor, 1);
        test.accepted(join(1, Sensor, "web-1", (1, 1)));
        test.accepted(revocation);
        test.refused(join(1, Sensor, "web-1", (1, 1)));
        test.refused(join(1, Responder, "web-1", (1, 1)));
        test.accepted(create(2, Sensor, 1, None));
    }
}

#[test]
fn a_coordinator_that_tries_again_keeps_its_number() {
    let mut test = with_token(Coordinator, 2);
    let [first, second, again] = [1, 2, 1].map(|key| test.accepted(join(1, Coordinator, "", (0, key))));
    assert!(first == again && first != second);
    assert_eq!(test.refused(join(1, Coordinator, "", (0, 3))), Refusal::Token);
}

#[test]
fn the_number_of_uses_is_limited_and_excludes_a_name() {
    let mut test = with_token(Sensor, 50_000);
    for (limit, name) in [(0, None), (50_001, None), (2, Some("web-1"))] {
        assert!(matches!(test.refused(create(2, Sensor, limit, name)), Refusal::BadValue { .. }));
    }
}

fn host(name: &str, command: crate::HostCommand) -> Command {
    Command::Host { name: name.into(), command }
}

#[test]
fn a_certificate_follows_a_renaming_but_not_that_of_a_later_holder() {
    let mut test = with_token(Sensor, 5);
    test.accepted(join(1, Sensor, "web-1", (1, 1)));
    test.accepted(host("web-1", crate::HostCommand::Remove));
    test.accepted(join(1, Sensor, "web-1", (2, 2)));
    let second = test.ledger.generation("web-1");
    test.accepted(host("web-1", crate::HostCommand::Rename { to: "shop".into() }));
    assert_eq!(test.ledger.renamed("web-1", second), Some(&("shop".to_owned(), 0)));
    assert_eq!(test.ledger.renamed("web-1", 0), None);
}

#[test]
fn since_version_8_groups_follow_a_renamed_host_and_not_its_former_name() {
    for (version, members, policy_version) in [(7, ["db-1"], 3), (8, ["orders"], 4)] {
        let mut test = TestLedger::in_version(version);
        test.accepted(create(1, Sensor, 5, None));
        test.accepted(join(1, Sensor, "db-1", (1, 1)));
        let group = netguard_core::policy::HostGroup { names: vec!["db-1".into()], ..Default::default() };
        let policy = Box::new(Policy { groups: [("db".into(), group)].into(), ..Policy::default() });
        test.accepted(Command::PolicyApply { policy, base_version: 0 });

        test.accepted(host("db-1", crate::HostCommand::Rename { to: "orders".into() }));
        test.accepted(join(1, Sensor, "db-1", (2, 2)));
        let stored = Ledger::from_bytes(&test.ledger.to_bytes().unwrap()).unwrap();
        assert_eq!(Vec::from_iter(&stored.policy().groups["db"].members.names), members);
        assert_eq!((stored.policy_version(), stored.present_name("db-1")), (policy_version, Some("orders")));
    }
}

#[test]
fn a_former_name_is_remembered_while_its_host_exists() {
    let mut test = with_token(Sensor, 5);
    test.accepted(join(1, Sensor, "db-1", (1, 1)));
    test.accepted(join(1, Sensor, "web-1", (2, 2)));
    test.accepted(host("db-1", crate::HostCommand::Rename { to: "db-2".into() }));
    test.accepted(host("db-2", crate::HostCommand::Rename { to: "orders".into() }));
    test.now += 365 * 86_400;
    test.accepted(host("web-1", crate::HostCommand::Remove));
    assert_eq!(test.ledger.present_name("db-1"), Some("orders"));
    test.accepted(host("orders", crate::HostCommand::Remove));
    assert_eq!(test.ledger.present_name("db-1"), None);
}

#[test]
fn a_host_is_replaced_only_when_the_token_for_that_is_used() {
    let mut test = with_token(Sensor, 5);
    test.accepted(join(1, Sensor, "web-1", (1, 1)));
    let Command::CountedTokenCreate(token) = create(2, Sensor, 1, Some("web-1")) else { panic!() };
    test.accepted(host("web-1", crate::HostCommand::Replace(token)));
    test.refused(join(1, Sensor, "web-1", (2, 2)));
    assert_eq!(test.ledger.generation("web-1"), 0);
    for role in [Sensor, Responder] {
        test.accepted(join(2, role, "web-1", (2, 2)));
    }
    assert!(test.ledger.generation("web-1") > 0);
    assert_eq!(test.ledger.host_agents("web-1").count(), 2);
}

#[test]
fn a_lost_coordinator_is_remembered_until_its_host_has_another_or_is_removed() {
    let mut test = with_token(Sensor, 5);
    for (number, name) in (1..).zip(["c1", "c2", "c3"]) {
        test.accepted(join(1, Sensor, name, (number, number)));
        test.ledger.record_lost_coordinators(vec![name.to_owned()]);
    }
    test.accepted(host("c1", crate::HostCommand::Coordinator { node: 101 }));
    test.accepted(host("c2", crate::HostCommand::Remove));
    test.accepted(host("c3", crate::HostCommand::Rename { to: "c4".into() }));
    let stored = Ledger::from_bytes(&test.ledger.to_bytes().unwrap()).unwrap();
    let lost = ["c1", "c2", "c3", "c4"].map(|name| stored.has_lost_coordinator(name));
    assert_eq!(lost, [false, false, false, true]);
}

#[test]
fn a_restore_keeps_hosts_removed_replaced_and_revoked_and_tokens_spent() {
    let mut test = with_token(Sensor, 5);
    for (number, name) in (1..).zip(["stays", "removed", "replaced", "revoked"]) {
        test.accepted(join(1, Sensor, name, (number, number)));
    }
    test.accepted(Command::BouncerAdd { name: "edge".into(), key_sha256: [1; 32] });
    let mut backup = test.ledger.clone();
    test.accepted(join(1, Sensor, "later", (5, 5)));
    test.accepted(host("removed", crate::HostCommand::Remove));
    let Command::CountedTokenCreate(token) = create(2, Sensor, 1, Some("replaced")) else { panic!() };
    test.accepted(host("replaced", crate::HostCommand::Replace(token)));
    test.accepted(join(2, Sensor, "replaced", (6, 6)));
    for (role, agent) in [(Sensor, "revoked"), (Role::AdminOwner, "mallory")] {
        test.accepted(Command::AgentRevoke { role, agent: agent.into(), reason: String::new() });
    }
    test.accepted(Command::BouncerRemove { name: "edge".into() });

    backup.keep_revocations(&test.ledger);
    let restored = Ledger::from_bytes(&backup.to_bytes().unwrap()).unwrap();
    let agents = restored.agents().filter(|agent| agent.role != Coordinator);
    let agents: Vec<_> = agents.map(|agent| (agent.id.as_str(), agent.revoked.is_some())).collect();
    assert_eq!(agents, [("replaced", false), ("revoked", true), ("stays", false), ("mallory", true)]);
    assert!(restored.generation("replaced") > 0, "the certificate of the former machine stays refused");
    assert_eq!(restored.token(TokenId(1)).unwrap().state.name(), "used");
    assert!(restored.bouncer("edge").is_none());

    test.ledger.keep_revocations(&restored);
    assert!(
        test.ledger.agent(Sensor, "later").is_some(),
        "the way back returns a host that was only forgotten"
    );
}
