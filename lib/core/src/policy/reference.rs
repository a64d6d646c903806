//! Renders the reference pages about detections and the policy.

use super::{KINDS, KindRow, Policy, look_alikes::look_alike};
use crate::{
    decision::Verb,
    kind::Kind,
    rules::{BucketSettings, RulePack, describe_leak},
};
use std::fmt::Write;

/// Renders the reference page of all kinds, docs/reference/detection.md.
#[must_use]
pub fn detection_markdown() -> String {
    let policy = Policy::default();
    let mut page = String::from(INTRODUCTION);
    let _ = write!(
        page,
        "At {} points, a warning about the source appears in the event stream. At {} points, a decision is proposed. \
         Once points are older than their window, they halve every {}.",
        policy.warn_score,
        policy.act_score,
        short_duration(u64::from(policy.half_life_seconds)),
    );
    let steps: Vec<_> = policy.ttl_ladder_seconds.iter().map(|seconds| short_duration(*seconds)).collect();
    let _ = write!(
        page,
        " Escalating decisions about a source last {}: one step longer for each repeated offence, and the first step again once \
         the source has been inactive for as long as the last step. While an attack continues, its decision is \
         extended.\n\n",
        steps.join(", "),
    );
    page.push_str(TABLE_HEAD);
    for row in KINDS {
        table_row(&mut page, row, &in_window(row), row.measure.name(), row.technique);
    }
    let mut rows: Vec<_> = KINDS.iter().collect();
    rows.sort_by_key(|row| KINDS.iter().position(|first| first.kind == row.kind));
    for row in rows {
        let first = super::first_row(row.kind).is_some_and(|first| first.measure == row.measure);
        if first {
            let _ = write!(page, "\n## {}\n", row.kind);
        }
        let _ = write!(page, "\n{}\n", row.description);
        let is_last =
            KINDS.iter().rfind(|last| last.kind == row.kind).is_some_and(|last| last.measure == row.measure);
        if is_last {
            if let Some(ordinary) = look_alike(row.kind) {
                let _ = write!(page, "\nOrdinary behaviour that looks most like it: {ordinary}\n");
            }
            let _ = write!(page, "\nBlind spots: {}\n", super::blind_spots(row.kind));
        }
    }
    page
}

/// Renders the rules of a pack in the form of docs/reference/detection.md.
#[must_use]
pub fn pack_markdown(pack: &RulePack) -> String {
    let mut page = format!("# {}\n\n{TABLE_HEAD}", pack.name());
    for (id, rule) in pack.rules() {
        let row = rule.row(id);
        let threshold = rule.bucket.map_or_else(|| in_window(&row), in_bucket);
        table_row(&mut page, &row, &threshold, &rule.counts, rule.technique.as_deref().unwrap_or_default());
    }
    for (id, rule) in pack.rules() {
        let _ = write!(page, "\n## {id}\n\n{}\n", rule.description);
    }
    page
}

/// Returns the JSON schema of the policy document, docs/reference/policy.schema.json.
#[must_use]
pub fn policy_schema() -> schemars::Schema {
    let mut schema = schemars::schema_for!(Policy);
    schema.insert("title".to_owned(), "NetGuard policy".into());
    schema
}

const INTRODUCTION: &str = "\
# Detection

Rendered from the tables in `lib/core/src/policy/table/`: change them there, then run
`NETGUARD_BLESS=1 cargo test -p netguard-core --test reference`.

You can set `threshold`, `window_seconds`, `weight`, `half_life_seconds`, `verb`, `ttl_seconds` and `mode` (`off`, `observe`,
`simulate`, `enforce`) of each detection under `kinds:` in the policy; `netguard policy apply` applies it. Settings that you leave
out keep the values below. If you change a detection's threshold or window, its other ones, such as the slow ones, change by the same factor.

Where the table says `report (throttle)`, decisions are only shown, whatever the policy's `mode`, until you set the detection's own `mode`
to `enforce`; then they have the effect in brackets. The descriptions call this *only reported by default*. Where the table says
`report` alone, decisions are only shown in any mode.

A score has 0 to 100 points. A detection contributes `measured / threshold * weight`. Each further sensor that saw the source adds a tenth,
up to five of them, for scans and logins; a sweep already counts hosts. A scan counts a fifth less if the source's other connections
to our hosts mostly succeed. The strongest detection counts in full, the strongest of every other family by half; `port_scan` and
`port_sweep` are one family, since they are based on the same packets. Less than a fifth of a threshold is ignored. A block needs
enough points from proven evidence alone: evidence that includes completed handshakes, for scans with at least two endpoints. Evidence
that anybody could have sent from a forged address leads to a throttle at most.

A flood filter (`shield`) stops only packets that match the flood, and lets the service's other traffic pass. `netguard blocklist` shows its
signature, as `udp/192.0.2.4:0 (unasked answers from port 53 of 513 bytes and more)`, where port 0 is the whole host. A flood that
changes gets a further filter, at most four, then one without a signature. A filter is extended while the flood reaches half of the
threshold, so that it stays in force when the flood varies; below that it ends with its TTL.

Under `groups:`, `limits:` sets how much each host of a group may get a second, on average over ten seconds: `pps`, `mbps`, `syns`,
`new_flows`. Traffic beyond a limit is an `anomaly`, and the service that gets at least half of it gets a flood filter, as far as the policy's
`mode` allows (`kinds.anomaly.mode` takes precedence). Datagrams are distinguished by port and length. Over TCP, SYNs that are never
completed are answered with SYN cookies. Real clients can open at most 20 new connections a second each, and those that have one keep it,
whatever its traffic, so a limit that is too low closes no connection. The filter is extended while the traffic is above four fifths of
the limit; below that it ends with its TTL of ten minutes. If no service gets half, or the host requested the traffic itself, it is only
reported. One packet in sixteen is examined.

";

const TABLE_HEAD: &str = "\
| detection | counts | fast | slow | weight | confidence | spoofable | proven | not proven | TTL | technique |
|---|---|---|---|---|---|---|---|---|---|---|
";

/// Returns a threshold and its window as the pages show them: `15 in 5 min`.
#[must_use]
pub fn format_threshold(count: u64, seconds: u64) -> String {
    format!("{count} in {}", short_duration(seconds))
}

fn in_window(row: &KindRow) -> String {
    format_threshold(row.threshold, row.window_seconds)
}

fn in_bucket(bucket: BucketSettings) -> String {
    format!("{}, minus one each {}", bucket.threshold(), describe_leak(bucket.bucket().leak))
}

/// Adds a row with its threshold, the unit that the kind counts, and its technique if there is one.
fn table_row(page: &mut String, row: &KindRow, threshold: &str, counts: &str, technique: &str) {
    let verb = |verb: Option<Verb>| match verb {
        None => "nothing".to_owned(),
        Some(_) if row.measure.is_report_only() => "report".to_owned(),
        // Only upgraded installations merely report web scanners, which the upgrade notes say.
        Some(verb) if row.report_only_by_default && row.kind != Kind::WebScan => format!("report ({verb})"),
        Some(verb) => verb.to_string(),
    };
    let slow =
        row.slow.map_or_else(|| "-".to_owned(), |slow| format_threshold(slow.threshold, slow.window_seconds));
    // Packs do not say how rarely their rules are wrong.
    let confidence = if row.confidence == 0 { "-".to_owned() } else { row.confidence.to_string() };
    let technique = if technique.is_empty() {
        "-".to_owned()
    } else {
        format!("[{technique}](https://attack.mitre.org/techniques/{}/)", technique.replace('.', "/"))
    };
    let _ = writeln!(
        page,
        "| `{}` | {counts} | {threshold} | {slow} | {} | {confidence} | {} | {} | {} | {} | {technique} |",
        row.kind,
        row.weight,
        if row.spoofable { "yes" } else { "no" },
        verb(Some(row.verb_proven)),
        verb(row.verb_unproven),
        row.ttl_seconds.map_or_else(|| "escalating".to_owned(), short_duration),
    );
}

fn short_duration(seconds: u64) -> String {
    match seconds {
        0..=119 => format!("{seconds} s"),
        120..=7199 if seconds.is_multiple_of(60) => format!("{} min", seconds / 60),
        _ if seconds > 86_400 && seconds.is_multiple_of(86_400) => format!("{} d", seconds / 86_400),
        _ if seconds.is_multiple_of(3600) => format!("{} h", seconds / 3600),
        _ => format!("{seconds} s"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::PackRule;

    #[test]
    fn the_table_says_which_kinds_are_only_reported() {
        let page = detection_markdown();
        let verbs = |kind: &str| {
            let line = page.lines().find(|line| line.starts_with(&format!("| `{kind}` |"))).unwrap();
            line.split(" | ").skip(7).take(2).collect::<Vec<_>>()
        };
        assert_eq!(verbs("port_scan"), ["block", "throttle"]);
        assert_eq!(verbs("beacon"), ["report (throttle)", "report (throttle)"]);
        assert_eq!(verbs("web_sqli"), ["report (block)", "nothing"]);
    }

    #[test]
    fn each_kind_of_the_table_names_the_ordinary_behaviour_that_looks_most_like_it() {
        let page = detection_markdown();
        for row in KINDS {
            let ordinary = look_alike(row.kind).unwrap_or_else(|| panic!("{} names none", row.kind));
            let heading = format!("{}\n", row.kind);
            let section = page.split("\n## ").find(|section| section.starts_with(&heading)).unwrap();
            assert!(!ordinary.is_empty() && section.contains(ordinary), "{section}");
        }
    }

    #[test]
    fn a_rule_with_a_bucket_is_described_by_its_capacity_and_leak_speed() {
        let rule = PackRule {
            id: "ssh-bf".to_owned(),
            description: "A client is refused SSH logins.".to_owned(),
            counts: "refused SSH logins".to_owned(),
            bucket: Some(BucketSettings { capacity: 5, leak_ms: 10_000 }),
            ..PackRule::default()
        };
        let page = pack_markdown(&RulePack::new("acme", vec![rule]).unwrap());
        assert!(
            page.contains("| `acme/ssh-bf` | refused SSH logins | 6, minus one each 10 s | - | 80 |"),
            "{page}"
        );
    }
}
