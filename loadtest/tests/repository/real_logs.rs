//! Replays the labelled logs beside the project.

use netguard_lab::logs::real::LabelledLog;
use netguard_testkit::requirements::samples;

/// The shares in docs/benchmarks.md.
const REACHED: [(&str, usize); 6] = [
    ("mail-exim-2023", 98),
    ("ssh-keys-2025", 82),
    ("ssh-passwords-2016", 76),
    ("web-blog-2020", 85),
    ("web-small-2024", 70),
    ("web-wordpress-2025", 40),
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

#[test]
fn the_answer_to_missing_pages_changes_the_share_by_five_points_at_most() {
    let Some(data) = samples("") else { return };
    let file = tempfile::NamedTempFile::new().unwrap();
    for mut log in LabelledLog::read_all(&data).unwrap().into_iter().filter(|log| log.name.starts_with("web"))
    {
        let usual = log.replay().unwrap().percent;
        let text = std::process::Command::new("gzip").arg("-dcf").arg(&log.path).output().unwrap().stdout;
        let text = String::from_utf8_lossy(&text);
        log.path = file.path().to_owned();
        for status in [200, 301, 302, 307, 401, 403] {
            let changed = text.split_inclusive('\n').map(|line| match line.split_once("\" 404 ") {
                Some((start, rest)) => {
                    format!("{start}\" {status} 1234{}", rest.trim_start_matches(char::is_numeric))
                }
                None => line.to_owned(),
            });
            std::fs::write(&file, changed.collect::<String>()).unwrap();
            let score = log.replay().unwrap();
            assert!(
                score.percent.abs_diff(usual) <= 5 && score.innocents.is_empty(),
                "{} with {status}: {score:?}, not {usual}",
                log.name
            );
        }
    }
}
