//! Compares the index with a naive count of the same events.

use super::*;
use netguard_core::{
    decision::{DecisionId, Origin, Target, Verb},
    event::{
        DecisionDetails, DecisionEvent, Event, EventDecision, ImportEvent, NewEnd, StoppedEntry,
        StoppedEvent, UnblockEvent,
    },
    kind::Category,
    location::Location,
    net::Prefix,
    time::Timestamp,
};
use proptest::{prelude::*, sample::subsequence};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    io,
    net::Ipv4Addr,
};

/// A decision, with the packets that it stops on `web-1` 50 microseconds later.
#[derive(Debug, Clone, Default)]
struct Made {
    id: u32,
    at: u64,
    source: u32,
    kinds: Vec<&'static str>,
    hosts: Vec<&'static str>,
    simulated: bool,
    packets: u64,
}

impl Made {
    fn prefix(&self) -> Prefix {
        Prefix::host(Ipv4Addr::from(0x0a00_0000 + self.source).into())
    }

    fn location(&self) -> Location {
        let country = ["NL", "DE", "FR"][self.source as usize % 3].to_owned();
        Location {
            country: Some(country),
            asn: Some(64_500 + self.source % 4),
            as_name: Some("Example".into()),
        }
    }

    fn decision(&self, expires_at: u64) -> EventDecision {
        let texts = |texts: &[&str]| texts.iter().map(|text| (*text).to_owned()).collect::<Vec<_>>();
        let details = DecisionDetails {
            kinds: texts(&self.kinds),
            score_milli: 0,
            score_parts: Vec::new(),
            proof: "handshake".into(),
            sensors: texts(&self.hosts),
            sample_flows: Vec::new(),
            reason: format!("Attempt-{}.", self.id),
            simulated: self.simulated,
            created_at: Timestamp::from_micros(self.at),
            first_packet_at: None,
            threshold_at: None,
            decision_revision: 0,
            decision_trace_id: String::new(),
            service: Some("ssh".into()),
            techniques: Vec::new(),
            traits: Vec::new(),
            workloads: Vec::new(),
            attacked_pods: Vec::new(),
            had_successes: false,
            own_until: None,
            has_holes: false,
        };
        EventDecision {
            id: Some(DecisionId(self.id.into())),
            origin: Some("detector".into()),
            expires_at: Some(Timestamp::from_micros(expires_at)),
            details: Some(Box::new(details)),
            ..EventDecision::new(Verb::Block, &Target::Source(self.prefix()))
        }
    }

    fn event(&self, expires_at: u64, extended: Option<bool>) -> Event {
        Event::Decision(DecisionEvent {
            decision: self.decision(expires_at),
            extended,
            location: self.location(),
        })
    }

    fn stopped(&self) -> Event {
        let entry = StoppedEntry {
            id: DecisionId(self.id.into()),
            host: "web-1".into(),
            packets: self.packets,
            ..StoppedEntry::default()
        };
        Event::Stopped(StoppedEvent {
            packets: self.packets,
            entries: vec![entry],
            ..StoppedEvent::default()
        })
    }
}

fn index_of(storage: Option<Box<dyn Storage>>, events: impl IntoIterator<Item = (u64, Event)>) -> Index {
    let mut index = Index::new(storage, 7);
    for (record, (at, event)) in (1..).zip(events) {
        index.coverage.observe(at);
        index.add(record, at, "alice", &event).unwrap();
    }
    index
}

fn decisions() -> impl Strategy<Value = Vec<Made>> {
    let kinds = subsequence(vec!["port_scan", "brute_force", "web_sqli"], 0..=2);
    let hosts = subsequence(vec!["db-1", "web-1", "web-2"], 0..=3);
    let one = (1..1_000_u64, 0..20_u32, kinds, hosts, any::<bool>(), 0..3_u64);
    prop::collection::vec(one, 0..80).prop_map(|all| {
        let numbered = (1..).zip(all);
        let made = numbered.map(|(id, (at, source, kinds, hosts, simulated, packets))| Made {
            id,
            at,
            source,
            kinds,
            hosts,
            simulated,
            packets: if simulated { 0 } else { packets },
        });
        made.collect()
    })
}

/// Returns the events of decisions, each of which is also prolonged. Every second one has its packets reported first.
fn events(all: &[Made]) -> Vec<(u64, Event)> {
    let of_one = |made: &Made| {
        let mut events =
            vec![(made.at, made.event(2_000, Some(false))), (made.at + 9, made.event(3_000, Some(true)))];
        events.insert(made.id as usize % 2 * 2, (made.at + 50, made.stopped()));
        events
    };
    all.iter().flat_map(of_one).collect()
}

fn tally<'a>(all: impl Iterator<Item = &'a Made> + Clone, period: &std::ops::Range<u64>) -> Tally {
    let made: Vec<&Made> = all.clone().filter(|made| period.contains(&made.at)).collect();
    Tally {
        decisions: made.len() as u64,
        attackers: made.iter().map(|made| made.source).collect::<BTreeSet<_>>().len() as u64,
        packets: all.filter(|made| period.contains(&(made.at + 50))).map(|made| made.packets).sum(),
        simulated: made.iter().filter(|made| made.simulated).count() as u64,
        shields: 0,
    }
}

fn tallies(ranking: &Ranking) -> BTreeMap<String, Tally> {
    ranking.rows.iter().map(|row| (row.key.clone(), row.tally)).collect()
}

fn everything() -> CountQuery {
    CountQuery { period: 0..u64::MAX, top: 10, ..CountQuery::default() }
}

fn list_query() -> ListQuery {
    ListQuery { period: 0..u64::MAX, limit: 100, ..ListQuery::default() }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn a_report_equals_a_naive_count(all in decisions(), since in 300..600_u64, step in 1..200_u64, only_scans in any::<bool>()) {
        let period = since..since + 300;
        let only = Selection { category: only_scans.then_some(Category::Scans), ..Selection::default() };
        let query = CountQuery { period: period.clone(), previous_since: Some(since - 300), step, top: 100, only, allowed: Vec::new() };
        let index = index_of(None, events(&all));
        let report = index.count(&query).unwrap();

        let all: Vec<Made> = all.into_iter().filter(|made| !only_scans || made.kinds.first() == Some(&"port_scan")).collect();
        prop_assert_eq!(report.total, tally(all.iter(), &period));
        prop_assert_eq!(report.previous, Some(tally(all.iter(), &(since - 300..since))));
        prop_assert_eq!(report.series.iter().map(|step| step.period.end - step.period.start).sum::<u64>(), 300);
        for step in &report.series {
            prop_assert_eq!(step.total, tally(all.iter(), &step.period));
            for (category, counted) in &step.by_category {
                let own = all.iter().filter(|made| Category::of_kinds(&made.kinds) == *category);
                prop_assert_eq!(*counted, tally(own, &step.period));
            }
        }
        let by = |keys: fn(&Made) -> Vec<String>| {
            let counted = all.iter().flat_map(keys).map(|key| {
                let counted = tally(all.iter().filter(|made| keys(made).contains(&key)), &period);
                (key, counted)
            });
            counted.filter(|(_, tally)| !tally.is_empty()).collect::<BTreeMap<_, _>>()
        };
        prop_assert_eq!(tallies(&report.sources), by(|made| vec![made.prefix().to_string()]));
        prop_assert_eq!(tallies(&report.kinds), by(|made| made.kinds.iter().map(|kind| (*kind).to_owned()).collect()));
        prop_assert_eq!(tallies(&report.countries), by(|made| made.location().country.into_iter().collect()));
        prop_assert_eq!(tallies(&report.networks), by(|made| vec![made.location().asn.unwrap().to_string()]));
        prop_assert_eq!(tallies(&report.services), by(|_| vec!["ssh".to_owned()]));
        let on_host = Tally { packets: 0, ..tally(all.iter().filter(|made| made.hosts.contains(&"db-1")), &period) };
        prop_assert_eq!(tallies(&report.hosts).remove("db-1").unwrap_or_default(), on_host);

        prop_assert!(report.sources.rows.is_sorted_by_key(|row| Reverse((row.tally.decisions, row.tally.packets))));
        let cut = index.count(&CountQuery { top: 3, ..query }).unwrap().sources;
        prop_assert_eq!(cut.total, report.sources.rows.len() as u64);
        prop_assert_eq!(cut.rows, report.sources.rows.into_iter().take(3).collect::<Vec<_>>());
    }

    #[test]
    fn pages_together_are_the_sorted_list(mut all in decisions(), by_packets in any::<bool>(), is_ascending in any::<bool>(), limit in 1..9_usize) {
        let index = index_of(None, events(&all));
        let order = if by_packets { Order::Packets } else { Order::Time };
        let mut query = ListQuery { period: 200..900, order, is_ascending, limit, ..ListQuery::default() };
        let mut listed = Vec::new();
        loop {
            let page = index.list(&query).unwrap();
            listed.extend(page.decisions.iter().map(|it| (it.position.id, it.packets, it.expires_at)));
            query.after = page.decisions.last().map(|last| last.position.clone());
            if !page.has_more {
                break;
            }
        }
        all.retain(|made| query.period.contains(&made.at));
        all.sort_by_key(|made| (if by_packets { made.packets } else { 0 }, made.at, made.id));
        if !is_ascending {
            all.reverse();
        }
        prop_assert_eq!(listed, all.iter().map(|made| (u128::from(made.id), made.packets, 3_000_u64)).collect::<Vec<_>>());
        let counted = index.list(&ListQuery { with_total: true, ..query }).unwrap();
        prop_assert_eq!(counted.total, Some(all.len() as u64));
    }
}

fn made(id: u32) -> Made {
    Made { id, at: id.into(), source: id, kinds: vec!["port_scan"], packets: 5, ..Made::default() }
}

#[test]
fn a_decision_ends_when_it_is_lifted_or_replaced_and_counts_once_if_an_admin_repeats_it() {
    let (simulated, enforced) = (Made { simulated: true, ..made(1) }, Made { source: 1, ..made(2) });
    let without_id = EventDecision::new(Verb::Block, &Target::Source(enforced.prefix()));
    let index = index_of(
        None,
        [
            (1, simulated.event(100, Some(false))),
            (2, enforced.event(100, None)),
            (3, enforced.event(200, None)),
            (
                4,
                Event::Unblock(UnblockEvent {
                    decision: without_id,
                    lifted_because: None,
                    location: Location::default(),
                }),
            ),
        ],
    );
    let page = index.list(&list_query()).unwrap();
    let ends: Vec<_> =
        page.decisions.iter().map(|it| (it.position.id, it.expires_at, it.lifted_at)).collect();
    assert_eq!(ends, [(2, 200, Some(4)), (1, 100, Some(2))]);
}

#[test]
fn a_source_is_listed_by_its_decision_in_force_also_after_an_undo() {
    let (first, second) = (made(1), Made { source: 1, ..made(2) });
    let lift = |it: &Made| {
        Event::Unblock(UnblockEvent {
            decision: it.decision(100),
            lifted_because: None,
            location: Location::default(),
        })
    };
    let events = [
        first.event(100, None),
        second.event(100, None),
        lift(&first),
        lift(&second),
        first.event(100, None),
    ];
    let index = index_of(None, (1..).zip(events));
    let page = index.list(&ListQuery { by_source: true, now: 10, ..list_query() }).unwrap();
    assert_eq!(Vec::from_iter(page.decisions.iter().map(|it| (it.position.id, it.lifted_at))), [(1, None)]);
    assert_eq!(index.count(&everything()).unwrap().total.decisions, 2);
}

#[test]
fn a_likely_mistake_is_reviewed_once_it_is_allowed_or_blocked_by_hand() {
    let event = |it: Made, origin: &str| {
        let mut decision = EventDecision { origin: Some(origin.into()), ..it.decision(100) };
        decision.details.as_mut().unwrap().had_successes = true;
        (it.at, Event::Decision(DecisionEvent { decision, extended: None, location: Location::default() }))
    };
    let detected = (1..=3).map(|id| event(made(id), "detector"));
    let index = index_of(None, detected.chain([event(Made { source: 2, ..made(4) }, "admin")]));
    let left =
        index.count(&CountQuery { allowed: vec![made(1).prefix()], ..everything() }).unwrap().likely_mistakes;
    assert_eq!((left.total, left.rows[0].key.as_str()), (1, "10.0.0.3"));
}

#[test]
fn an_address_is_not_found_as_the_beginning_of_another() {
    let index = index_of(None, [1, 10, 11].map(|id| (id.into(), made(id).event(100, None))));
    let found = |search| {
        index.list(&ListQuery { search: Search::new(search), ..list_query() }).unwrap().decisions.len()
    };
    assert_eq!(["10.0.0.1", "10.0.0.10/31", "10.0.0"].map(found), [1, 2, 3]);
}

#[test]
fn the_batches_of_an_import_are_one_list_and_count_apart() {
    let batch = || {
        Event::Import(ImportEvent {
            made: 1,
            prolonged: 0,
            unchanged: 0,
            refused: 0,
            reason: Some("spam.txt".into()),
            new_ends: Vec::new(),
        })
    };
    let imported = |id| {
        let decision =
            EventDecision { origin: Some("import".into()), details: None, ..made(id).decision(100) };
        Event::Decision(DecisionEvent { decision, extended: None, location: Location::default() })
    };
    let events = [batch(), imported(1), batch(), imported(2), imported(1), made(2).stopped()];
    let index = index_of(None, [1, 1, 2, 2, 2, 3].into_iter().zip(events));
    let list = ImportedList { name: "spam.txt".into(), actor: "alice".into(), at: 1, decisions: 2 };
    let expected =
        Report { imported: 2, imported_packets: 5, imports: vec![list.clone()], ..Report::default() };
    assert_eq!(index.count(&everything()).unwrap(), expected);
    assert_eq!(index.list(&list_query()).unwrap(), Page { lists: vec![list], ..Page::default() });
    let only = Selection { origin: Some(Origin::Import), ..Selection::default() };
    let page = index.list(&ListQuery { only, search: Search::new("SPAM"), ..list_query() }).unwrap();
    assert_eq!(page.decisions.len(), 2);

    let Event::Import(counts) = batch() else { unreachable!() };
    let (verb, expires_at, ids) =
        (Verb::Block, Timestamp::from_micros(900), vec![made(2).decision(100).id.unwrap()]);
    let end = NewEnd { verb, ports: None, origin: "import".into(), expires_at, targets: Vec::new(), ids };
    let again = Event::Import(ImportEvent { new_ends: vec![end], ..counts });
    let extended = index_of(None, [(1, batch()), (1, imported(1)), (1, imported(2)), (2, again)]);
    let end_of = |id| extended.decision(made(id).decision(100).id.unwrap()).unwrap().unwrap().1.expires_at;
    assert_eq!([1, 2].map(|id| end_of(id) == 900), [false, true]);

    let after_a_gap = index_of(None, [(1, batch()), (1, imported(1)), (2, imported(2))]);
    let report = after_a_gap.count(&everything()).unwrap();
    assert_eq!((report.imported, report.imports[0].decisions), (2, 1), "its list is not known");
}

#[test]
fn a_decision_is_found_by_words_that_people_see() {
    let index = index_of(None, [1, 2].map(|id| (u64::from(id), made(id).event(100, Some(false)))));
    for (words, found) in
        [("attempt-1.", 1), ("PORT scan ssh", 2), ("10.0.0.0/30 example", 2), ("as64502", 1), ("throttle", 0)]
    {
        let page = index.list(&ListQuery { search: Search::new(words), ..list_query() }).unwrap();
        assert_eq!(page.decisions.len(), found, "{words}");
    }
}

#[derive(Debug, Default)]
struct Bytes(Vec<u8>);

impl Storage for Bytes {
    fn read(&self, offset: u64, bytes: &mut [u8]) -> io::Result<()> {
        bytes.copy_from_slice(&self.0[usize::try_from(offset).unwrap()..][..bytes.len()]);
        Ok(())
    }

    fn write(&mut self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let begin = usize::try_from(offset).unwrap();
        self.0.resize(self.0.len().max(begin + bytes.len()), 0);
        self.0[begin..][..bytes.len()].copy_from_slice(bytes);
        Ok(())
    }

    fn has_room(&self) -> bool {
        true
    }
}

#[test]
fn rows_beyond_the_memory_go_to_the_storage_or_else_the_oldest_ones_are_reported_as_missing() {
    let events = || (1..=40_000).map(|id| (u64::from(id), made(id).event(50_000, Some(false))));
    let total = |index: &Index, period| {
        index.list(&ListQuery { period, with_total: true, ..list_query() }).unwrap().total.unwrap()
    };
    let mut stored = index_of(Some(Box::new(Bytes::default())), events());
    assert_eq!((total(&stored, 1..50_000), stored.omissions(&(1..50_000))), (40_000, vec![]));
    stored.forget_before(30_001);
    assert_eq!(total(&stored, 1..50_000), 10_000);
    assert_eq!([30_000, 39_999].map(|id| stored.find(DecisionId(id)).unwrap().is_some()), [false, true]);

    let full = index_of(None, events());
    let [Omission::NoRoomBefore(begin)] = full.omissions(&(1..50_000))[..] else {
        panic!("nothing is missing")
    };
    assert_eq!(total(&full, 1..50_000), 40_001 - begin);
    assert_eq!([begin - 1, begin].map(|since| full.covers(&(since..50_000))), [false, true]);
}

#[test]
fn a_young_history_has_lost_nothing_and_a_gap_concerns_only_its_time() {
    let mut index = index_of(None, []);
    assert_eq!((index.count(&everything()).unwrap(), index.covers(&(0..9))), (Report::default(), false));
    index.coverage.observe(100);
    assert_eq!((index.covers(&(50..200)), index.omissions(&(50..200))), (false, vec![]));
    index.coverage.add_gap(300, 399);
    index.coverage.deleted_before = 150;
    assert_eq!(index.omissions(&(50..500)), [Omission::Before(150), Omission::Gap(300..400)]);
    assert_eq!([150..300, 299..301, 400..500].map(|period| index.covers(&period)), [true, false, true]);
}
