use super::*;
use netguard_core::{
    decision::{DecisionId, Ports, Target, Verb},
    forward_auth::SourceDecision,
    plan::Element,
    time::Timestamp,
};
use netguard_testkit::waiting::wait_until;
use std::{fs, net::Ipv4Addr};
use tempfile::TempDir;

const LEASE: u64 = 7;

fn block(network: &str, end: u64) -> (Element, SourceDecision) {
    (Element::block(network.parse().unwrap()), SourceDecision::new(DecisionId(1), Timestamp::from_secs(end)))
}

fn change_of(network: &str) -> [BlockChange; 1] {
    [BlockChange::Of(network.parse().unwrap())]
}

struct Scene {
    run_dir: TempDir,
    answers: ForwardAuth,
    writer: Writer,
}

impl Scene {
    fn with(blocks: &[(Element, SourceDecision)]) -> Self {
        let (run_dir, answers) = (tempfile::tempdir().unwrap(), ForwardAuth::new());
        answers.replace(blocks.iter().copied(), 0);
        Self { writer: Writer::new(Directory::within(run_dir.path()), answers.clone()), run_dir, answers }
    }

    /// Returns the names of the files after an update at this second.
    fn files_after(&mut self, changes: &[BlockChange], second: u64) -> Vec<String> {
        self.writer.update(changes, Timestamp::from_secs(second), LEASE);
        let names = Directory::within(self.run_dir.path()).list().unwrap();
        let mut names = Vec::from_iter(names.into_iter().map(|name| name.into_string().unwrap()));
        names.sort();
        names
    }

    fn has_lease(&self, lease: u64) -> bool {
        self.run_dir.path().join(format!("blocked/running/{lease}")).exists()
    }
}

#[test]
fn a_file_lasts_as_long_as_the_last_block_that_needs_it() {
    let mut scene =
        Scene::with(&[block("192.0.2.0/31", 20), block("192.0.2.1", 30), block("198.51.100.0/24", 10)]);
    assert_eq!(scene.files_after(&[BlockChange::All], 0), ["192.0.2.0", "192.0.2.1", "198.51.100."]);
    assert_eq!(scene.files_after(&[], 10), ["192.0.2.0", "192.0.2.1"]);
    scene.answers.replace([block("192.0.2.0/31", 20)].into_iter(), 0);
    assert_eq!(scene.files_after(&change_of("192.0.2.1"), 11), ["192.0.2.0", "192.0.2.1"]);
    assert_eq!(scene.files_after(&[], 20), [""; 0]);
}

#[test]
fn only_blocks_of_websites_have_a_file() {
    let at = |verb, ports, network: &str| {
        (Element { verb, target: Target::of_source(network.parse().unwrap(), ports) }, block(network, 10).1)
    };
    let mut scene = Scene::with(&[
        at(Verb::Block, Some(Ports::Web), "192.0.2.1"),
        at(Verb::Block, Some(Ports::Mail), "192.0.2.2"),
        at(Verb::Throttle, None, "192.0.2.3"),
    ]);
    assert_eq!(scene.files_after(&[BlockChange::All], 0), ["192.0.2.1"]);
    assert_eq!(scene.files_after(&change_of("192.0.2.2"), 0), ["192.0.2.1"]);
}

#[test]
fn leases_are_renewed_only_while_blocks_are_enforced() {
    let mut scene = Scene::with(&[block("192.0.2.1", 10)]);
    scene.files_after(&[BlockChange::All], 0);
    scene.writer.update(&[], Timestamp::default(), LEASE + 1);
    assert_eq!([0, 1, 3, 4].map(|later| scene.has_lease(LEASE + later)), [false, true, true, false]);

    scene.answers.set_switched_off(true);
    assert_eq!(scene.files_after(&[BlockChange::All], 0), [""; 0]);
    assert!(!scene.has_lease(LEASE + 1));
    scene.answers.set_switched_off(false);
    assert_eq!(scene.files_after(&[BlockChange::All], 0), ["192.0.2.1"]);
    assert!(scene.has_lease(LEASE));

    end_leases(scene.run_dir.path()).unwrap();
    assert!(!scene.has_lease(LEASE));
    remove_directory(scene.run_dir.path()).unwrap();
    assert_eq!(fs::read_dir(&scene.run_dir).unwrap().count(), 0);
}

#[test]
fn a_file_that_cannot_be_removed_ends_the_leases_until_it_is_gone() {
    let mut scene = Scene::with(&[block("192.0.2.1", 10)]);
    scene.files_after(&[BlockChange::All], 0);
    let obstacle = scene.run_dir.path().join("blocked/192.0.2.9");
    fs::create_dir(&obstacle).unwrap();
    let state = scene.writer.update(&[BlockChange::All], Timestamp::default(), LEASE);
    assert!(state.problem.unwrap().contains("refuses nobody") && !scene.has_lease(LEASE));

    fs::remove_dir(&obstacle).unwrap();
    let state = scene.writer.update(&[], Timestamp::default(), LEASE);
    assert_eq!(state, State { has_lease: true, problem: None });
}

#[test]
fn beyond_the_limit_the_longest_blocks_are_left_out_and_a_new_one_still_fits() {
    let list = (0..20).map(|number| block(&format!("192.0.2.{number}"), 100 + number));
    let mut scene = Scene::with(&Vec::from_iter(list.clone()));
    scene.writer.max_files = Some(10);
    assert_eq!(scene.files_after(&[BlockChange::All], 0).last().unwrap(), "192.0.2.8");
    scene.answers.replace(list.chain([block("203.0.113.7", 500)]), 0);
    assert_eq!(scene.files_after(&change_of("203.0.113.7"), 0).last().unwrap(), "203.0.113.7");
    assert!(scene.writer.update(&[], Timestamp::default(), LEASE).problem.unwrap().contains("only 10 files"));

    assert_eq!(scene.writer.update(&[], Timestamp::from_secs(115), LEASE + 6).problem, None);
    assert_eq!(scene.files_after(&[], 115).len(), 5);
}

#[test]
fn the_thread_writes_100_000_blocks_and_removes_them_at_its_end() {
    let run_dir = tempfile::tempdir().unwrap();
    let directory = Directory::within(run_dir.path());
    let count = (directory.prepare().unwrap() / 2).min(100_000);
    let answers = ForwardAuth::new();
    let addresses = (1_u32 << 24..).take(count).map(Ipv4Addr::from);
    answers.replace(addresses.map(|address| block(&address.to_string(), now().as_secs() + 600)), 0);

    let files = BlockFiles::start(run_dir.path(), answers).unwrap();
    wait_until("the files are written", || files.state.borrow().has_lease);
    assert_eq!(directory.list().unwrap().len(), count);
    drop(files);
    assert_eq!(directory.list().unwrap().len(), 0);
}
