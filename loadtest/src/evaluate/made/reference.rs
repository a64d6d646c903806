//! Renders the results for generated traffic as a reference page, docs/reference/rates.md.

use super::{
    ATTACKS,
    figures::{AttackFigures, GeneratedResults},
    ordinary,
};
use netguard_core::{
    kind::Kind,
    policy::{self, format_threshold},
};
use std::fmt::Write as _;

const INTRODUCTION: &str = "\
# Rates at which attacks are found

Generated from the results of the sensor and the judge for generated traffic. After a change, run
`netguard-lab evaluate --made --write docs/reference/rates.md`. With `--seeds 32 --json` it makes more attempts, and prints the results
by kind and rate.

Each attack is generated in the form in which its tool sends it: over IPv4 and IPv6, captured in both directions and in one, from
one source and from several, as far as the attack allows. *Threshold* is the one in the [table of kinds](detection.md). *Found from* is
the lowest number of the tool's actions (packets, calls, requests) from which all attempts were found. It is larger than the threshold
if the kind counts a consequence of the actions, such as the rhythm of calls. Less than half of the actions that reach the threshold are
not tested.

";

impl GeneratedResults {
    /// Renders the page with these results.
    #[must_use]
    pub fn render_reference(&self) -> String {
        let mut page = String::from(INTRODUCTION);
        page.push_str("| kind | attack | threshold | found from |\n|---|---|---|---|\n");
        for (kind, figures) in &self.kinds {
            for attack in &figures.attacks {
                let found = lowest_count(attack).map_or_else(
                    || "not always".to_owned(),
                    |count| format_threshold(count, attack.action_seconds),
                );
                let cells = attack_cells(kind, attack.name, (attack.threshold, attack.window_seconds));
                let _ = writeln!(page, "{cells}{found} |");
            }
        }
        page.push_str("\n## Ordinary traffic that resembles attacks\n\n");
        page.push_str("| resembles | traffic | captures with an alarm |\n|---|---|---|\n");
        for (kind, figures) in &self.kinds {
            for ordinary in &figures.ordinary {
                let made: usize = ordinary.rates.values().map(|alarms| alarms.made).sum();
                let alarmed: usize = ordinary.rates.values().map(|alarms| alarms.alarmed).sum();
                let _ = writeln!(page, "{}{alarmed} of {made} |", ordinary_cells(kind, ordinary.name));
            }
        }
        page
    }

    /// Returns the rows in which the page promises more than these results show.
    #[must_use]
    pub fn find_contradictions(&self, page: &str) -> Vec<String> {
        let mut contradictions = Vec::new();
        for (kind, figures) in &self.kinds {
            for attack in &figures.attacks {
                let cells = attack_cells(kind, attack.name, (attack.threshold, attack.window_seconds));
                let documented = page.lines().find_map(|line| line.strip_prefix(&cells));
                // A row without a number makes no promise.
                let documented: Option<u64> =
                    documented.and_then(|found| found.split(' ').next()?.parse().ok());
                if let Some(documented) = documented
                    && lowest_count(attack).is_none_or(|found| documented < found)
                {
                    contradictions
                        .push(format!("{kind}, {}: is not always found at {documented}", attack.name));
                }
            }
        }
        contradictions
    }
}

/// Returns the rows that the page lacks, and those that are no longer right: for each attack with its
/// threshold, and for ordinary traffic. Generates no traffic.
#[must_use]
pub fn find_outdated_rows(page: &str) -> Vec<String> {
    let attacks = ATTACKS.iter().copied().flatten();
    let attacks = attacks.map(|attack| attack_cells(attack.kind().name(), attack.name, attack.threshold()));
    let ordinary = ordinary::ALL.iter().copied().flatten();
    let ordinary = ordinary.map(|ordinary| ordinary_cells(ordinary.resembles.name(), ordinary.name));
    let expected: Vec<_> = attacks.chain(ordinary).collect();
    let is_on_page = |cells: &str| page.lines().any(|line| line.starts_with(cells));
    let missing = expected.iter().filter(|cells| !is_on_page(cells)).map(|cells| format!("missing: {cells}"));
    let rows = page.lines().filter(|line| line.starts_with("| `"));
    let outdated = rows.filter(|row| !expected.iter().any(|cells| row.starts_with(cells.as_str())));
    let kinds =
        Kind::BUILT_IN.iter().filter(|kind| policy::first_row(**kind).is_some() && !kind.is_deception());
    // These depend on feeds and models, not on rates: `netguard-lab intel` and `learn` try them. The last three have no threshold.
    let kinds = kinds.filter(|kind| {
        !matches!(
            kind,
            Kind::Intel
                | Kind::Model
                | Kind::GuessedLogin
                | Kind::MemberAttack
                | Kind::UnknownLogin
                | Kind::Compromised
        ) && !is_on_page(&format!("| `{kind}` |"))
    });
    missing
        .chain(outdated.map(|row| format!("outdated: {row}")))
        .chain(kinds.map(|kind| format!("missing kind: {kind}")))
        .collect()
}

/// Returns the first cells of an attack's row, with the threshold and its window in seconds.
fn attack_cells(kind: &str, name: &str, (threshold, seconds): (u64, u64)) -> String {
    format!("| `{kind}` | {name} | {} | ", format_threshold(threshold, seconds))
}

fn ordinary_cells(kind: &str, name: &str) -> String {
    format!("| `{kind}` | {name} | ")
}

/// Returns the lowest number of actions from which an attack was always found.
fn lowest_count(attack: &AttackFigures) -> Option<u64> {
    attack.lowest_found.map(|rate| (attack.actions * rate).div_ceil(100))
}
