//! Replays the labelled logs beside the project.

use netguard_lab::logs::real::LabelledLog;
use netguard_testkit::requirements::samples;

/// The shares in docs/replay.md.
const REACHED: [(&str, usize); 6] = [
    ("mail-exim-2023", 98),
    ("ssh-keys-2025", 76),
    ("ssh-passwords-2016", 61),
    ("web-blog-2020", 83),
    ("web-small-2024", 66),
    ("web-wordpress-2025", 32),
];

#[test]
fn attackers_of_real_servers_are_stopped_and_no_innocent_is_blocked() {
    let Some(data) = samples("") else { return };
    let logs = LabelledLog::read_all(&data).unwrap();
    let scores: Vec<_> = logs.iter().map(|log| (log.name.as_str(), log.replay().unwrap())).collect();
    assert!(scores.iter().all(|(_, score)| score.innocents.is_empty()), "{scores:?}");
    for (log, percent) in REACHED {
        assert!(
            scores.iter().any(|(name, score)| *name == log && score.percent >= percent),
            "{log}: {scores:?}"
        );
    }
}
