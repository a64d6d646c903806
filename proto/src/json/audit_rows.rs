//! Shows a long import as one row of the audit trail. The trail itself has an entry for each commit, of up to 1,000 addresses.

use super::AuditEntry;

/// A commit with fewer addresses is the end of its list. Refused lines and long reasons make commits smaller than 1,000.
const MIN_CONTINUED: u64 = 500;
/// The longest time between two commits of one import, in microseconds.
const MAX_PAUSE_US: u64 = 30_000_000;

/// Returns the rows for people, oldest first. A row for several entries has their sums, and names their numbers.
#[must_use]
pub fn audit_rows(mut entries: Vec<AuditEntry>) -> Vec<AuditEntry> {
    entries.sort_by_key(|entry| entry.number);
    // Each row, with the number of its last entry.
    let mut rows: Vec<(AuditEntry, u64)> = Vec::new();
    // The position of the import that may continue, and the time of its last commit.
    let mut open: Option<(usize, u64)> = None;
    for entry in entries {
        let (number, at) = (entry.number, entry.at_us);
        if entry.action != "import" || entry.outcome.starts_with("refused") {
            rows.push((entry, number));
            continue;
        }
        let may_continue = entry.subject.split(' ').find_map(|word| word.parse().ok()) >= Some(MIN_CONTINUED);
        let position = if let Some((position, last_at)) = open
            && let Some((row, last)) = rows.get_mut(position)
            && row.actor == entry.actor
            && at.saturating_sub(last_at) <= MAX_PAUSE_US
            && let Some((subject, outcome)) =
                sum(&row.subject, &entry.subject).zip(sum(&row.outcome, &entry.outcome))
        {
            (row.subject, row.outcome, *last) = (subject, outcome, number);
            position
        } else {
            rows.push((entry, number));
            rows.len() - 1
        };
        open = may_continue.then_some((position, at));
    }
    for (row, last) in rows.iter_mut().filter(|(row, last)| row.number != *last) {
        row.outcome += &format!(", numbers {} to {last}", row.number);
        row.sentence = row.words().to_string();
    }
    rows.into_iter().map(|(row, _)| row).collect()
}

/// Adds the numbers of two texts that are otherwise equal.
fn sum(first: &str, second: &str) -> Option<String> {
    let [first, second] = [first, second].map(|text| text.split_inclusive([' ', '(']).collect::<Vec<_>>());
    let add = |(one, other): (&&str, &&str)| match (one.trim_end().parse::<u64>(), other.trim_end().parse()) {
        (Ok(one), Ok(other)) => Some(format!("{} ", one.saturating_add(other))),
        _ => (one == other).then(|| (*one).to_owned()),
    };
    if first.len() == second.len() { first.iter().zip(&second).map(add).collect() } else { None }
}
