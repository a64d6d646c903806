use super::*;
use crate::{decision::DecisionId, plan::Element};
use proptest::prelude::*;

fn at(seconds: u64) -> Timestamp {
    Timestamp::from_secs(1_000_000 + seconds)
}

fn address(text: &str) -> IpAddr {
    text.parse().unwrap()
}

fn connection(cookie: u64, peer: IpAddr, sent: u64, received: u64) -> ConnectionSample {
    ConnectionSample { cookie, peer, sent, received }
}

/// Returns the table after ten minutes in which all peers exchanged data.
fn table_that_knows(peers: &[IpAddr]) -> KnownPeers {
    let mut table = KnownPeers::default();
    for step in 0..=20 {
        let sample = peers.iter().zip(0..).map(|(peer, cookie)| connection(cookie, *peer, step, step));
        table.observe(at(step * 30), sample, |_| false);
    }
    table
}

fn new_element(source: &str) -> NewElement {
    let source: Prefix = source.parse().unwrap();
    NewElement { element: Element::block(source), source, decision: DecisionId(1) }
}

#[test]
fn only_long_active_connections_make_a_peer_known() {
    type Shape = fn(u64) -> Option<(u64, u64)>;
    let cases: [(&str, bool, Shape); 6] = [
        ("exchanges data", true, |s| Some((s, s))),
        ("guesses passwords and is disconnected after two minutes", false, |s| (s < 120).then_some((s, s))),
        ("keeps an idle connection open", false, |_| Some((9, 9))),
        ("sends data and receives none", false, |s| Some((0, s))),
        ("exchanged data only in the first minutes", false, |s| Some((s.min(100), s.min(100)))),
        ("connected four minutes ago", false, |s| (s > 360).then_some((s, s))),
    ];
    for (behaviour, becomes_known, shape) in cases {
        let mut table = KnownPeers::default();
        for second in 0..600 {
            let sample =
                shape(second).map(|(sent, received)| connection(1, address("192.0.2.1"), sent, received));
            table.observe(at(second), sample, |_| false);
        }
        assert_eq!(table.count() == 1, becomes_known, "{behaviour}");
    }
}

#[test]
fn short_connections_never_make_a_peer_known() {
    let mut table = KnownPeers::default();
    for second in 0..7_200 {
        let sample = [connection(second / 100, address("192.0.2.1"), second, second)];
        table.observe(at(second), sample, |_| false);
    }
    assert_eq!(table.count(), 0, "two hours of password guessing");
}

#[test]
fn blocked_peers_are_not_learned_and_silent_ones_are_forgotten() {
    let mut table = KnownPeers::default();
    let peer = address("192.0.2.1");
    for second in 0..600 {
        table.observe(at(second), [connection(1, peer, second, second)], |suspect| suspect == peer);
    }
    assert_eq!(table.count(), 0);
    table.observe(at(600), [connection(1, peer, 600, 600)], |_| false);
    assert_eq!((table.count(), table.count_active_since(at(599))), (1, 1));
    table.observe(at(700), [connection(1, peer, 601, 600)], |_| false);
    assert_eq!((table.count(), table.count_active_since(at(650))), (1, 0), "it has sent nothing since");
    table.observe(at(600 + 24 * 3600), [], |_| false);
    assert_eq!(table.count(), 0);
}

#[test]
fn the_table_is_bounded_and_keeps_the_latest_peers() {
    let peers: Vec<IpAddr> =
        (0..u32::try_from(MAX_KNOWN_PEERS).unwrap() + 5).map(|n| IpAddr::from(n.to_be_bytes())).collect();
    let mut table = table_that_knows(&peers);
    assert_eq!(table.count(), MAX_KNOWN_PEERS);
    let last = *peers.last().unwrap();
    table.observe(at(1_000), peers.iter().zip(0..).map(|(p, c)| connection(c, *p, 400, 400)), |_| false);
    assert!(table.count() == MAX_KNOWN_PEERS && table.within(&Prefix::host(last)).count() <= 1);
    let flood = (0..100_000_u64).map(|cookie| connection(cookie, last, 1, 1));
    table.observe(at(1_001), flood, |_| false);
    assert!(table.connections.len() <= MAX_CONNECTIONS);
}

/// Returns a table with ten known peers in separate networks and ten in one network.
fn twenty_known_peers() -> KnownPeers {
    let apart = (0..10).map(|n| address(&format!("198.51.{n}.7")));
    let together = (0..10).map(|n| address(&format!("203.0.113.{n}")));
    table_that_knows(&apart.chain(together).collect::<Vec<_>>())
}

fn blocks<const N: usize>(sources: [&str; N]) -> [NewElement; N] {
    sources.map(new_element)
}

fn still_wanted(_: &Element) -> Option<DecisionId> {
    Some(DecisionId(1))
}

#[test]
fn the_third_known_peer_within_a_minute_has_all_three_withheld_until_their_grace_ends() {
    let (mut peers, mut guard) = (twenty_known_peers(), PeerGuard::default());
    let [first, second, third, fourth, stranger] =
        blocks(["198.51.1.7", "198.51.2.7", "198.51.3.7", "198.51.4.7", "192.0.2.1"]);
    assert_eq!(guard.check(at(700), &[first, stranger], &mut peers), []);
    assert_eq!(guard.check(at(720), &[second], &mut peers), []);
    assert_eq!(guard.check(at(750), &[third], &mut peers), [first, second, third]);
    assert_eq!(
        guard.get(&first.element).unwrap().reason(),
        "withheld for up to 10 min, since decisions would have stopped 3 of 20 known peers within 60 s"
    );
    assert_eq!(guard.check(at(900), &[fourth, stranger], &mut peers), [], "a later peer counts by itself");

    assert!(!guard.is_due(at(1_349)) && guard.is_due(at(1_350)));
    assert_eq!(guard.release(at(1_349), &mut peers, still_wanted), []);
    assert_eq!(guard.release(at(1_350), &mut peers, still_wanted), [first, second, third]);
    assert_eq!(guard.check(at(1_350), &[first, second, third], &mut peers), []);
    assert_eq!((guard.withheld().count(), peers.count()), (0, 16));
}

#[test]
fn a_network_is_spared_once_a_day_and_cannot_have_others_spared_meanwhile() {
    let mut guard = PeerGuard::default();
    let mut attack = |seconds, sources: [&str; 4]| {
        let mut peers = table_that_knows(&sources.map(address));
        guard.release(at(seconds), &mut peers, |_| None);
        guard.check(at(seconds), &blocks(sources), &mut peers).len()
    };
    assert_eq!(attack(700, ["198.51.1.7", "198.51.2.7", "198.51.3.7", "2001:db8:1::7"]), 4);
    assert_eq!(attack(1_300, ["198.51.1.8", "198.51.2.8", "192.0.2.1", "2001:db8:1:2::7"]), 0);
    assert_eq!(attack(700 + 86_400, ["198.51.1.7", "198.51.2.7", "198.51.3.7", "2001:db8:1::7"]), 4);
}

#[test]
fn new_decisions_do_not_prolong_a_grace() {
    let (mut peers, mut guard) = (twenty_known_peers(), PeerGuard::default());
    let attackers = blocks(["198.51.1.7", "198.51.2.7", "198.51.3.7"]);
    guard.check(at(700), &attackers, &mut peers);
    assert_eq!(guard.release(at(1_200), &mut peers, |_| Some(DecisionId(2))), attackers);
    assert_eq!(peers.count(), 20, "peers whose blocks were lifted stay known");
    assert_eq!(guard.check(at(1_200), &attackers, &mut peers), attackers);
    assert!(guard.withheld().all(|withheld| withheld.until == at(1_300)));
}

#[test]
fn one_network_counts_as_one_peer_and_slow_decisions_are_not_withheld() {
    let (mut peers, mut guard) = (twenty_known_peers(), PeerGuard::default());
    let attackers: Vec<NewElement> = (0..10).map(|n| new_element(&format!("203.0.113.{n}"))).collect();
    assert_eq!(guard.check(at(700), &attackers, &mut peers), []);
    assert_eq!(guard.check(at(760), &blocks(["198.51.1.7", "198.51.2.7"]), &mut peers), []);
    assert_eq!(peers.count(), 10, "the peers blocked a minute ago are forgotten");
    assert_eq!(guard.check(at(820), &blocks(["198.51.3.7"]), &mut peers), []);
}

#[test]
fn a_wide_prefix_counts_all_peers_in_it_and_one_percent_is_tolerated() {
    let (mut peers, mut guard) = (twenty_known_peers(), PeerGuard::default());
    let network = new_element("203.0.113.0/24");
    guard.check(at(700), &[network], &mut peers);
    let withheld = guard.get(&network.element).unwrap();
    assert_eq!(withheld.affected, "10 of 20 known peers within 60 s");
    assert!(
        !withheld.is_whole() && withheld.spared.len() == 10 && withheld.spared.iter().all(Prefix::is_host)
    );

    let known: Vec<IpAddr> =
        (0..400_u32).map(|n| IpAddr::from((0x0a00_0000 + n * 256).to_be_bytes())).collect();
    let (mut peers, mut guard) = (table_that_knows(&known), PeerGuard::default());
    let some = |n: usize| new_element(&known[n].to_string());
    assert_eq!(guard.check(at(700), &[some(1), some(2), some(3), some(4)], &mut peers), [], "only 1 %");
    assert_eq!(guard.check(at(701), &[some(5)], &mut peers).len(), 5);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    /// With decisions about single addresses, blocks are withheld exactly if they are in three networks and
    /// affect more than 1 % of the known peers.
    #[test]
    fn blocks_are_withheld_from_the_threshold_on(hosts in proptest::collection::btree_set((0..30_u8, 0..4_u8), 1..40), others in 1..600_u32) {
        let blocked: Vec<IpAddr> = hosts.iter().map(|(net, host)| address(&format!("198.51.{net}.{host}"))).collect();
        let others = (0..others).map(|n| IpAddr::from((0x0a00_0000 + n * 256).to_be_bytes()));
        let mut peers = table_that_knows(&blocked.iter().copied().chain(others).collect::<Vec<_>>());
        let (known, mut guard) = (peers.count(), PeerGuard::default());
        for peer in &blocked {
            guard.check(at(700), &[new_element(&peer.to_string())], &mut peers);
        }
        let networks = hosts.iter().map(|(net, _)| net).collect::<BTreeSet<_>>().len();
        prop_assert_eq!(guard.withheld().count() > 0, networks >= MIN_AFFECTED && networks * 100 > known);
    }
}
