//! Balances in a fleet. The tests of a replay cover the prices.

use super::*;
use netguard_core::balance::{Class, Entry};

fn entry(class: Class, object: u32) -> impl FnOnce(&mut EvidenceRecord) {
    move |record| record.count_entry(Entry { class, port: 22, object, count: 1 })
}

#[test]
fn a_name_costs_once_in_the_fleet() {
    let mut test = TestJudge::with_sensors(10);
    for number in 0..9 {
        assert_eq!(test.observe(&format!("host-{number}"), entry(Class::Name, 1 + number % 3), SCANNER), []);
    }
    let found = [1, 8].map(|name| test.observe("host-9", entry(Class::Name, name), SCANNER).len());
    assert_eq!(found, [0, 1]);
}

#[test]
fn more_attacks_at_once_never_shorten_the_block() {
    for count in [1, 3, 20] {
        let attacks = |record: &mut EvidenceRecord| {
            record.count_entry(Entry { class: Class::Attack, port: 443, object: 0, count });
        };
        let proposals = TestJudge::with_sensors(1).observe("host", attacks, SCANNER);
        assert_eq!(proposals[0].ttl, Duration::from_secs(86_400), "{count}");
    }
}

#[test]
fn the_rows_of_a_statement_add_up() {
    let mut test = TestJudge::with_sensors(1);
    for (class, object) in [(Class::Name, 1), (Class::FirstLogin, 1), (Class::Name, 2), (Class::Password, 2)]
    {
        test.advance(Duration::from_secs(1));
        test.observe("host", entry(class, object), SCANNER);
    }
    test.advance(Duration::from_secs(3 * 86_400));
    let explained = test.judge.explain(&Subject::Source(SCANNER.parse().unwrap()), &test.policy, test.now);
    let Explanation::Balance { rows, .. } = &explained[0] else { panic!("{explained:?}") };
    assert_eq!(
        Vec::from_iter(rows.iter().map(|(points, _)| points)),
        ["+0", "+0", "+25", "+12", "-18.5", "-18.5", "=0"]
    );
}

#[test]
fn a_crowd_stays_within_the_memory_and_leaves_users_their_limit() {
    let mut test = TestJudge { judge: Judge::new(7).with_max_bytes(1 << 20), ..TestJudge::with_sensors(1) };
    test.observe("host", |record| record.counters.add(Fact::User, 1), SCANNER);
    for number in 0..20_000 {
        test.observe("host", entry(Class::Name, 1), &host(number).to_string());
    }
    assert!(test.judge.evicted() > 0 && test.judge.bytes() < (1 << 20) + 4_096);
    assert_eq!(
        (1..20).find(|name| !test.observe("other", entry(Class::Name, *name), SCANNER).is_empty()),
        Some(12)
    );
}
