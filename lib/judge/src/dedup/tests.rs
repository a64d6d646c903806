use super::*;
use proptest::prelude::*;

const START: u64 = 1_800_000_000;
const HOUR: Duration = Duration::from_secs(3600);

fn sensors(names: &[&str]) -> (SensorRegistry, Vec<SensorEpoch>) {
    let mut sensors = SensorRegistry::new(1);
    let epochs = names.iter().map(|name| sensors.register(name, 5, Timestamp::from_secs(START))).collect();
    (sensors, epochs)
}

fn add(all: &mut Vec<SequenceRun>, reporter: SensorEpoch, sequence: u64) -> Option<&mut SequenceRun> {
    accept(all, reporter, sequence, CompactTime::of(Timestamp::from_secs(START)))
}

fn runs(all: &[SequenceRun]) -> Vec<(u32, u32)> {
    all.iter().map(|run| (run.start(), run.end)).collect()
}

proptest! {
    #[test]
    fn every_sequence_is_accepted_once_while_the_runs_suffice(
        sequences in proptest::collection::vec((0usize..3, 0u64..40), 0..300),
    ) {
        let (_, epochs) = sensors(&["a", "b", "c"]);
        let (mut all, mut model) = (Vec::new(), std::collections::BTreeSet::new());
        for (sensor, sequence) in sequences {
            let is_accepted = add(&mut all, epochs[sensor], sequence).is_some();
            prop_assert_eq!(is_accepted, model.insert((sensor, sequence)));
            prop_assert!(all.is_sorted_by_key(|run| (run.reporter, run.start())));
        }
    }

    #[test]
    fn no_sequence_is_ever_accepted_twice(
        sequences in proptest::collection::vec((0usize..12, any::<u32>()), 0..300),
        aged_after in 0usize..600,
    ) {
        let (_, epochs) = sensors(&["a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l"]);
        let (mut all, mut accepted) = (Vec::new(), std::collections::BTreeSet::new());
        for (number, (sensor, sequence)) in sequences.iter().chain(&sequences).enumerate() {
            if add(&mut all, epochs[*sensor], u64::from(*sequence)).is_some() {
                prop_assert!(accepted.insert((sensor, sequence)));
            }
            prop_assert!(all.len() <= MAX_RUNS_OF_ALL && all.capacity() <= MAX_RUNS_OF_ALL + 1);
            if number == aged_after {
                all.iter_mut().for_each(|run| run.last = CompactTime::of(Timestamp::from_secs(START)));
                age(&mut all, &mut None, Timestamp::from_secs(START + 300), HOUR);
            }
        }
    }
}

#[test]
fn evidence_retransmitted_after_a_take_over_is_accepted_though_newer_came_first() {
    let (_, epochs) = sensors(&["a"]);
    let mut all = Vec::new();
    let mut accept = |sequence| add(&mut all, epochs[0], sequence).is_some();
    assert!((5_000..5_010).all(&mut accept));
    assert!((4_000..5_000).all(&mut accept), "the batches of the last minutes");
    assert!(!(4_000..5_010).any(&mut accept), "the same batches again");
    assert_eq!(runs(&all), [(4_000, 5_009)]);
}

#[test]
fn gaps_are_closed_once_nothing_can_be_retransmitted() {
    let (_, epochs) = sensors(&["a"]);
    let (mut all, at) = (Vec::new(), Timestamp::from_secs(START));
    for sequence in [10, 20, 30] {
        add(&mut all, epochs[0], sequence).unwrap().last = CompactTime::of(at);
    }
    age(&mut all, &mut None, at.saturating_add(Duration::from_secs(300)), HOUR);
    assert!(add(&mut all, epochs[0], 15).is_some(), "the sensor may still send it");
    all.iter_mut().for_each(|run| run.last = CompactTime::of(at));
    age(&mut all, &mut None, at.saturating_add(Duration::from_secs(331)), HOUR);
    assert!((0..=30).all(|sequence| add(&mut all, epochs[0], sequence).is_none()));
    assert!(add(&mut all, epochs[0], 31).is_some());
    assert_eq!(runs(&all), [(0, 31)]);
}

#[test]
fn batches_are_listed_from_the_newest_with_sensors_in_turn() {
    let (sensors, epochs) = sensors(&["a", "b", "silent"]);
    let (mut all, at) = (Vec::new(), CompactTime::of(Timestamp::from_secs(START)));
    for (sensor, sequence) in [(0, 3), (0, 4), (0, 9), (1, 7), (2, 1)] {
        let run = add(&mut all, epochs[sensor], sequence).unwrap();
        run.last = if sensor == 2 { CompactTime::NEVER } else { at };
    }
    let found: Vec<_> =
        batches(&all, &sensors, at).map(|b| (b.sensor.to_string(), b.epoch, b.sequence)).collect();
    let expected = [("a", 9), ("b", 7), ("a", 4), ("a", 3)];
    assert_eq!(found, expected.map(|(sensor, sequence)| (sensor.to_owned(), 5, sequence)));
    close_gaps(&mut all, 1);
    assert_eq!(batches(&all[..1], &sensors, at).count(), 1, "closed gaps contain no batches");
}

#[test]
fn sensors_are_distinguished_and_none_is_forgotten() {
    let (mut sensors, epochs) = sensors(&["a", "b"]);
    let (mut all, now) = (Vec::new(), Timestamp::from_secs(START));
    assert!(add(&mut all, epochs[0], 1).is_some());
    assert!(add(&mut all, epochs[0], 1).is_none());
    let restarted = sensors.register("a", 6, now);
    assert!(add(&mut all, restarted, 1).is_some(), "the same sensor after a restart");
    assert!(add(&mut all, epochs[1], 1).is_some());
    assert_eq!(by_sensor(&all).count(), 2);
    for number in 0..2_000 {
        let reporter = sensors.register(&number.to_string(), 1, now);
        assert!(add(&mut all, reporter, 9).is_some() && add(&mut all, reporter, 9).is_none());
    }
    assert_eq!(all.len(), 2_003);
}

#[test]
fn many_silent_sensors_are_compacted_without_losing_their_history() {
    let mut sensors = SensorRegistry::new(1);
    let at = |seconds| Timestamp::from_secs(START + seconds);
    let (mut all, mut silent) = (Vec::new(), None);
    let epochs: Vec<_> = (0..100).map(|number| sensors.register(&number.to_string(), 1, at(0))).collect();
    for (number, reporter) in (0_u64..).zip(&epochs) {
        let history = SensorHistory {
            last: CompactTime::of(at(number * 10)),
            last_failed: if number % 2 == 0 { CompactTime::of(at(number * 10)) } else { CompactTime::NEVER },
            sessions: Sessions { with_payload: number % 4 * 3, checks: 0 },
            failed_ports: 1,
            ..SensorHistory::default()
        };
        add(&mut all, *reporter, 7).unwrap().add_history(&history);
    }
    age(&mut all, &mut silent, at(1_000 + 329), HOUR);
    let silent = silent.unwrap();
    assert!(all.is_empty() && silent.weight() <= 140, "{} {}", all.len(), silent.weight());
    let accounts: Vec<_> = silent.members().collect();
    assert!((0..100).eq(accounts.iter().map(|(sensor, _)| *sensor)));
    for ((number, account), time) in accounts.iter().zip((0..).map(|number| CompactTime::of(at(number * 10))))
    {
        assert_eq!(account.last, time.floor(120));
        assert_eq!(account.last_failed > CompactTime::NEVER, number % 2 == 0);
        assert_eq!(account.is_familiar(), number % 4 > 0);
    }
}

#[test]
fn a_take_over_loses_no_evidence_of_a_source_that_a_hundred_sensors_saw() {
    let names: Vec<String> = (0..100).map(|number| number.to_string()).collect();
    let (_, epochs) = sensors(&names.iter().map(String::as_str).collect::<Vec<_>>());
    let (mut all, at) =
        (Vec::new(), |sequence: u64| CompactTime::of(Timestamp::from_secs(START + sequence / 10)));
    // Eight sensors report the source before all of them send the last minutes again, in which it came and went.
    for reporter in &epochs[..8] {
        assert!(accept(&mut all, *reporter, 3_001, at(3_001)).is_some());
    }
    for sequence in (1..3_001).step_by(100) {
        for reporter in &epochs {
            assert!(accept(&mut all, *reporter, sequence, at(sequence)).is_some(), "{sequence}");
        }
    }
    assert!(epochs[..8].iter().all(|reporter| accept(&mut all, *reporter, 3_001, at(3_001)).is_none()));
    assert!(all.len() <= MAX_RUNS_OF_ALL);
}

#[test]
fn the_time_of_a_failure_stays_known_despite_later_reports() {
    let (_, epochs) = sensors(&["a"]);
    let (mut all, at) = (Vec::new(), |seconds| CompactTime::of(Timestamp::from_secs(START + seconds)));
    let run = add(&mut all, epochs[0], 1).unwrap();
    assert!(size_of_val(run) <= 20);
    run.add(at(0), at(0), CompactTime::NEVER, 0, Sessions::default());
    for seconds in 0..7_200 {
        run.add(at(seconds), CompactTime::NEVER, CompactTime::NEVER, 0, Sessions::default());
        let failed = run.last_failed();
        assert!(at(0) <= failed && run.last_login() == CompactTime::NEVER);
        assert!(failed < at(16) || failed < run.last.before(3_600), "{seconds}");
    }
}

#[test]
fn failed_ports_are_distinguished_until_they_are_too_many() {
    let history = |ports: std::ops::Range<u64>| {
        let tried = ports.fold(0, |bits, port| bits | bit_of(port));
        SensorHistory { failed_ports: tried, ..SensorHistory::default() }
    };
    assert_eq!(history(443..444).failed_port_count(), 1);
    assert!((7..=10).contains(&history(1..11).failed_port_count()) && !history(1..11).is_scan());
    assert!(history(1..1_024).is_scan());
}
