use super::*;
use proptest::prelude::*;

/// The trails in these tests have 30 entries of everybody, and the last 10 older ones of people.
const KEPT: [usize; 2] = [30, 10];

fn check(entries: &[AuditLeaf], chain: &AuditChain, heads: &[AuditHead]) -> AuditReport {
    check::check_kept(entries, chain, heads, KEPT)
}

/// Returns a trail in the form that a ledger stores.
fn trail(written: u64) -> (Vec<AuditLeaf>, AuditChain, Vec<AuditHead>) {
    let (mut chain, mut heads) = (AuditChain::default(), Vec::new());
    let (mut recent, mut by_people) = (Vec::new(), Vec::new());
    for number in 5..5 + written {
        let actor = if number % 3 == 0 { "spiffe://prod/admin:owner/alice" } else { "leader@1" };
        let entry = AuditLeaf::new(number, number * 2, 7, [actor, "block", "192.0.2.7", "done", ""]);
        chain.append(&entry);
        recent.push(entry);
        if recent.len() > KEPT[0] {
            let oldest = recent.remove(0);
            chain.drop_entry(&oldest);
            by_people.extend(Some(oldest).filter(|entry| entry.is_by_person));
        }
        if by_people.len() > KEPT[1] {
            chain.drop_entry_of_person(&by_people.remove(0));
        }
        if number % 7 == 0 {
            heads.push(chain.head_at(&"a".repeat(32), number));
        }
    }
    ([by_people, recent].concat(), chain, heads)
}

#[test]
fn roots_are_those_of_rfc_6962() {
    // The test vectors of certificate transparency implementations.
    let leaves: [&[u8]; 8] = [
        &[],
        &[0],
        &[0x10],
        &[0x20, 0x21],
        &[0x30, 0x31],
        &[0x40, 0x41, 0x42, 0x43],
        &[0x50, 0x51, 0x52, 0x53, 0x54, 0x55, 0x56, 0x57],
        &[0x60, 0x61, 0x62, 0x63, 0x64, 0x65, 0x66, 0x67, 0x68, 0x69, 0x6a, 0x6b, 0x6c, 0x6d, 0x6e, 0x6f],
    ];
    let roots = [
        "6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d",
        "fac54203e7cc696cf0dfcb42c92a1d9dbaf70ad9e621f4bd8d98662f00e3c125",
        "aeb6bcfe274b70a14fb067a5e5578264db0fa9b51af5e0ba159158f329e06e77",
        "d37ee418976dd95753c1c73862b9398fa2a2cf9b4ff0fdfe8b30cd95209614b7",
        "4e3bbb1f7b478dcfe71fb631631519a3bca12c9aefca1612bfce4c13a86264d4",
        "76e67dadbcdf1e10e1b74ddc608abd2f98dfb16fbce75277b5232a127f2087ef",
        "ddb89be403809e325750d3d263cd78929c2942b7942a34b77e122c9594a74c8c",
        "5dc9da79a70659a9ad559cb701ded9a2ab9d823aad2f4960cfe370eff4604328",
    ];
    let mut tree = MerkleTree::default();
    for (leaf, expected) in leaves.into_iter().zip(roots) {
        tree.append(Sha256::new_with_prefix([merkle::LEAF]).chain_update(leaf).finalize().into());
        let root: String = tree.root().iter().map(|byte| format!("{byte:02x}")).collect();
        assert_eq!((root.as_str(), tree.is_valid()), (expected, true));
    }
}

#[test]
fn an_unchanged_trail_matches_every_head_since_its_oldest_entry() {
    for written in 0..150 {
        let (entries, chain, heads) = trail(written);
        let report = check(&entries, &chain, &heads);
        assert_eq!(report.faults, [], "{written}");
        assert_eq!(report.matching_heads + report.old_heads, heads.len(), "{written}");
        assert_eq!(report.last, if written == 0 { 0 } else { 4 + written });
    }
}

#[test]
fn a_cut_end_is_found_against_a_head() {
    let (_, _, heads) = trail(100);
    // An attacker has restored an older copy of the trail, which is consistent in itself.
    let (entries, chain, _) = trail(91);
    assert_eq!(check(&entries, &chain, &[]).faults, []);
    let seen = heads.last().unwrap().last;
    assert_eq!((chain.last(), seen), (95, 98));
    assert_eq!(check(&entries, &chain, &heads).faults, [AuditFault::Cut { last: 95, seen }]);
}

#[test]
fn entries_that_left_before_their_time_are_found() {
    // An attacker who controls a coordinator claims that the oldest entries were dropped.
    let hide = |chain: &mut AuditChain, entries: &mut Vec<AuditLeaf>| {
        let hidden = entries.remove(0);
        chain.entries.dropped.append(hidden.hash);
        if hidden.is_by_person {
            chain.by_people.dropped.append(hidden.hash);
        }
    };
    let (mut entries, mut chain, heads) = trail(20);
    for _ in 0..4 {
        hide(&mut chain, &mut entries);
    }
    assert_eq!(check(&entries, &chain, &heads).faults, [AuditFault::Missing { number: 5 }]);

    let (mut entries, mut chain, heads) = trail(150);
    let hidden = entries.remove(0);
    assert!(hidden.is_by_person);
    chain.by_people.dropped.append(hidden.hash);
    let up_to = chain.last() - 30;
    assert_eq!(check(&entries, &chain, &heads).faults, [AuditFault::Altered { after: 4, up_to }]);
}

#[test]
fn an_old_entry_of_a_program_that_was_inserted_is_found() {
    let (mut entries, chain, heads) = trail(100);
    let number = entries[0].number + 1;
    let texts = ["leader@1", "agent.revoke", "sensor/web-1", "done", ""];
    entries.insert(1, AuditLeaf::new(number, number * 2, 7, texts));
    assert_eq!(check(&entries, &chain, &heads).faults, [AuditFault::Additional { number }]);
}

#[test]
fn of_too_many_heads_the_latest_are_read() {
    let (_, _, heads) = trail(40);
    let signed = |head: &AuditHead| SignedAuditHead { head: head.clone(), signature: vec![7; 71] };
    let all: Vec<_> = heads.iter().map(signed).collect();
    let log: String = all.iter().map(|head| format!("{head}\n")).collect();
    assert_eq!(SignedAuditHead::find_latest(&log, 2), all[all.len() - 2..]);
}

#[test]
fn heads_are_found_in_every_log_format() {
    let (_, chain, _) = trail(40);
    let head =
        SignedAuditHead { head: chain.head_at(&"0f".repeat(16), 1_767_268_800), signature: vec![7; 71] };
    let text = head.to_string();
    assert_eq!(text.parse::<SignedAuditHead>(), Ok(head.clone()));
    let log = format!(
        "<109>1 2026-01-01T12:00:00Z c1 netguard - - {text}\n{{\"head\":\"{text}\"}}\nCEF:0|head={text}.\nnetguard-head.1.x\n"
    );
    assert_eq!(SignedAuditHead::find_all(&log), [head.clone(), head.clone(), head]);
    for cut in 0..text.len() {
        assert!(text[..cut].parse::<SignedAuditHead>().is_err() || cut > text.rfind('.').unwrap(), "{cut}");
    }
}

#[derive(Debug, Clone)]
enum Forgery {
    Edit(usize),
    Remove(usize),
    Insert(usize),
    Swap(usize, usize),
}

fn forgery() -> impl Strategy<Value = Forgery> {
    prop_oneof![
        any::<usize>().prop_map(Forgery::Edit),
        any::<usize>().prop_map(Forgery::Remove),
        any::<usize>().prop_map(Forgery::Insert),
        (any::<usize>(), 1..9_usize).prop_map(|(at, distance)| Forgery::Swap(at, distance)),
    ]
}

/// Changes one entry, or exchanges the content of two.
fn forge(entries: &mut Vec<AuditLeaf>, forgery: &Forgery) {
    let count = entries.len();
    match *forgery {
        Forgery::Edit(at) => entries[at % count].hash[0] ^= 1,
        Forgery::Remove(at) => {
            entries.remove(at % count);
        }
        // An entry inserted after the last one cannot be distinguished from one that was written after the head.
        Forgery::Insert(at) => entries.insert(at % (count - 1), entries[at % (count - 1)]),
        Forgery::Swap(at, distance) => {
            let (first, second) = (at % count, (at % count + distance) % count);
            let (a, b) = (entries[first].hash, entries[second].hash);
            (entries[first].hash, entries[second].hash) = (b, a);
        }
    }
}

/// Computes the trees of forged entries, as an attacker can who controls a coordinator.
fn forged_chain(entries: &[AuditLeaf], honest: &AuditChain) -> AuditChain {
    let mut chain = honest.clone();
    chain.entries.all = chain.entries.dropped.clone();
    chain.by_people.all = chain.by_people.dropped.clone();
    let first = chain.after + chain.entries.dropped.size;
    for entry in entries {
        if entry.number > first {
            chain.entries.all.append(entry.hash);
        }
        if entry.is_by_person {
            chain.by_people.all.append(entry.hash);
        }
    }
    chain
}

proptest! {
    #[test]
    fn every_edit_removal_insertion_and_reordering_is_found(written in 20..150_u64, forgery in forgery()) {
        let (mut entries, chain, _) = trail(written);
        let head = chain.head_at("c", 1);
        forge(&mut entries, &forgery);
        prop_assert_ne!(check(&entries, &chain, &[]).faults, []);
        // A head reveals the change even if the attacker computes all hashes and numbers again.
        let first = chain.after + chain.entries.dropped.size;
        let recent = entries.iter_mut().filter(|entry| entry.number > first);
        recent.zip(first + 1..).for_each(|(entry, number)| entry.number = number);
        let forged = forged_chain(&entries, &chain);
        prop_assert_ne!(check(&entries, &forged, &[head]).faults, []);
    }

    #[test]
    fn no_text_makes_the_search_for_heads_panic(text in "(netguard-head\\.1\\.)?[0-9a-f.é-]{0,300}") {
        let _ = SignedAuditHead::find_all(&text);
    }
}
