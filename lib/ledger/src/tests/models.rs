use super::*;
use crate::stored::{InVersion, Stored};
use ModelState::{Active, Ready, Refused, Retired, Shadow};
use netguard_core::{
    content::ContentDigest,
    decision::ScorePart,
    policy::{Activation, FalseAlarms},
    subject::Subject,
};

const FILE: (ContentDigest, u64) = (ContentDigest([1; 32]), 9);

fn model(command: ModelCommand) -> Command {
    Command::Model(Box::new(command))
}

fn activate(version: u64) -> Command {
    model(ModelCommand::Activate { version })
}

fn pass(version: u64) -> Command {
    let threshold =
        ModelThreshold { budget: FalseAlarms(10_000), score: 1, alarms: 0, host_hours: 72, recall: 0 };
    model(ModelCommand::SetThreshold { version, since: 0, threshold, file: FILE })
}

fn train(test: &mut TestLedger, file: Option<(ContentDigest, u64)>) {
    let version =
        ModelVersion { number: test.ledger.models().next_number(), file, ..ModelVersion::default() };
    let add = model(ModelCommand::Add(Box::new(version)));
    test.accepted(model(ModelCommand::Train(TrainingRequest::default())));
    test.accepted(add.clone());
    assert_eq!(test.accepted(add), Outcome::Unchanged, "the same result of a former leader");
}

fn with_active_model() -> TestLedger {
    let mut test = TestLedger::new();
    train(&mut test, Some(FILE));
    test.accepted(pass(1));
    test.accepted(activate(1));
    test
}

fn states(test: &TestLedger) -> Vec<ModelState> {
    test.ledger.models().versions.values().map(|version| version.state).collect()
}

fn contents(test: &TestLedger) -> Vec<String> {
    test.ledger.model_contents().map(|it| format!("{} {}", it.name, it.version)).collect()
}

fn finding(host: u8) -> Command {
    Command::Detect(Box::new(Detection {
        subject: Subject::Source([10, 0, 0, host].into()),
        kinds: vec![Kind::Model],
        score: Score::default(),
        sensors: vec![],
        sources: vec![],
        reason: String::new(),
        first_packet_at: Timestamp::default(),
        detected_at: Timestamp::default(),
        pack_techniques: vec![],
    }))
}

#[test]
fn a_version_is_tried_before_it_is_active_and_can_be_taken_back() {
    let mut test = with_active_model();
    train(&mut test, Some(FILE));
    assert_eq!(contents(&test), ["model 1", "model.shadow 2"]);
    assert!(matches!(test.refused(activate(2)), Refusal::BadValue { .. }));
    assert_eq!(test.refused(activate(3)), Refusal::NoModel { version: 3 });
    test.accepted(pass(2));
    assert_eq!(states(&test), [Active, Ready]);
    test.accepted(activate(2));

    (0..20).for_each(|_| train(&mut test, None));
    assert_eq!(states(&test), [&[Retired, Active][..], &[Refused; 14]].concat());
    test.accepted(activate(1));
    assert_eq!(contents(&test), ["model 1"]);
}

#[test]
fn only_the_switch_takes_a_model_from_the_sensors() {
    let mut test = with_active_model();
    test.accepted(model(ModelCommand::SetKey { key: [7; 32] }));
    test.refused(Command::Content(ContentCommand::Remove { name: "model".into() }));
    for (name, content_type) in [("model", "log-rules"), ("model.shadow", "log-rules"), ("other", "model")] {
        let (name, content_type) = (name.into(), content_type.into());
        test.refused(Command::Content(ContentCommand::Add { name, content_type, digest: FILE.0, size: 9 }));
    }
    for (on, outcome) in [(false, Outcome::Unchanged), (true, Outcome::Done)] {
        test.accepted(model(ModelCommand::Switch { on }));
        assert_eq!((contents(&test).len(), test.ledger.model_key().is_some()), (on.into(), on));
        assert_eq!(test.accepted(finding(1)), outcome);
    }
}

#[test]
fn beyond_the_daily_limit_findings_are_counted_until_the_fleet_has_changed() {
    let mut test = with_active_model();
    for _day in 0..2 {
        test.now += 86_400;
        let outcomes = [1, 1, 2, 2].map(|host| test.accepted(finding(host)));
        assert_eq!(
            outcomes,
            [Outcome::Done, Outcome::Unchanged, Outcome::Models(vec![]), Outcome::Unchanged]
        );
    }
    let why = "the fleet changed: 3 addresses were unusual today, and the limit is 1".into();
    let change = ModelChange { version: 1, state: Shadow, why, is_withdrawn: true };
    assert_eq!(test.accepted(finding(3)), Outcome::Models(vec![change]));
    assert_eq!(test.accepted(finding(4)), Outcome::Unchanged);
    assert_eq!(test.accepted(pass(1)), Outcome::Unchanged, "with the hours before the change");
    let days: Vec<_> = test.ledger.models().days.values().map(|day| (day.alerts, day.suppressed)).collect();
    assert_eq!(days, [(1, 1), (1, 2)]);
    assert_eq!(contents(&test), ["model.shadow 1"]);
}

#[test]
fn a_model_neither_causes_nor_lengthens_a_block() {
    let mut test = with_active_model();
    let part = ScorePart {
        kind: Kind::Model,
        measured: 100,
        threshold: 100,
        weight: 20,
        sensors: 0,
        points_milli: 20_000,
    };
    let score = Score { total_milli: 80_000, parts: vec![part] };
    let supported = |id, verb| Decision { verb, score: score.clone(), ..proposal(id, "192.0.2.1") };
    test.refused(propose(supported(1, Verb::Block)));
    test.refused(propose(Decision { kinds: vec![Kind::Model], ..supported(1, Verb::Throttle) }));
    for id in 1..=4 {
        test.now += 4_000;
        test.accepted(Command::Expire);
        assert!(test.decided(propose(supported(id, Verb::Throttle))).rests_on_model());
    }
    let by_rules = Decision { verb: Verb::Throttle, ..proposal(5, "192.0.2.1") };
    assert!(!test.decided(propose(by_rules)).rests_on_model());
    assert_eq!(test.decided(propose(proposal(6, "192.0.2.1"))).expires_at.as_secs() - test.now, 3_600);
}

#[test]
fn version_4_stores_only_the_default_settings_of_models() {
    let mut policy = Box::<Policy>::default();
    assert!(
        InVersion::<Command, 4>::store(&Command::PolicyApply { policy: policy.clone(), base_version: 0 })
            .is_ok()
    );
    policy.models.activation = Activation::Auto;
    assert!(InVersion::<Command, 4>::store(&Command::PolicyApply { policy, base_version: 0 }).is_err());
    assert!(InVersion::<Command, 4>::store(&activate(1)).is_err());
}

#[test]
fn two_sensors_do_not_withdraw_the_model_of_a_large_fleet() {
    for (sensors, state) in [(2, Active), (50, Shadow)] {
        let mut test = with_active_model().with_hosts(101);
        for host in 0..50 {
            let Command::Detect(mut found) = finding(host) else { unreachable!() };
            found.sensors = vec![format!("web-{}", host % sensors)];
            test.accepted(Command::Detect(found));
        }
        assert_eq!(states(&test), [state]);
    }
}
