//! Words for numbers and durations in texts for people.

use super::timed_matches::MAX_HOSTS;
use netguard_core::plural::counted;
use std::time::Duration;

/// Describes the matches of a pack's rule, such as `6 refused SSH logins on 3 hosts`. The hosts are left out if
/// there are none.
pub(super) fn describe_matches(matches: u64, unit: &str, hosts: u64) -> String {
    let unit = if matches == 1 { singular(unit) } else { unit.to_owned() };
    match hosts {
        0 => format!("{matches} {unit}"),
        _ if hosts >= MAX_HOSTS as u64 => format!("{matches} {unit} on at least {MAX_HOSTS} hosts"),
        _ => format!("{matches} {unit} on {}", counted(hosts, "host")),
    }
}

/// Returns a unit for a single thing: `refused logins in a log` are one `refused login in a log`.
fn singular(unit: &str) -> String {
    let after_noun = [" of ", " in ", " with ", " for ", " from ", " to ", " that ", " requested "];
    let end = after_noun.iter().filter_map(|word| unit.find(word)).min();
    let (noun, rest) = unit.split_at(end.unwrap_or(unit.len()));
    let of_long_plural =
        || noun.strip_suffix("es").filter(|stem| stem.ends_with("ss") || stem.ends_with("ch"));
    let of_plural = || noun.strip_suffix('s').filter(|stem| !stem.ends_with('s'));
    format!("{}{rest}", of_long_plural().or_else(of_plural).unwrap_or(noun))
}

/// Rounds up to whole seconds up to two minutes, to whole minutes up to two hours, and to whole hours above. Never
/// zero.
pub(super) fn rounded(duration: Duration) -> String {
    let seconds = duration.as_millis().div_ceil(1000).max(1);
    match seconds {
        0..=119 => format!("{seconds} s"),
        120..=7199 => format!("{} min", seconds.div_ceil(60)),
        _ => format!("{} h", seconds.div_ceil(3600)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spans_are_short_and_never_zero() {
        let texts = [0, 900, 1_000, 1_001, 119_000, 120_000, 7_100_000, 7_200_000]
            .map(|millis| rounded(Duration::from_millis(millis)));
        assert_eq!(texts, ["1 s", "1 s", "1 s", "2 s", "119 s", "2 min", "119 min", "2 h"]);
    }

    #[test]
    fn matches_are_described_with_their_hosts() {
        for (matches, unit, hosts, expected) in [
            (6, "refused SSH logins", 3, "6 refused SSH logins on 3 hosts"),
            (1, "refused SSH logins", 1, "1 refused SSH login on 1 host"),
            (1, "requests of bots", 0, "1 request of bots"),
            (1, "matches", 0, "1 match"),
            (1, "accesses to the shop", 0, "1 access to the shop"),
            (1, "guess", 0, "1 guess"),
            (1, "endpoints that refused a login", 0, "1 endpoint that refused a login"),
            (1, "addresses requested by ARP", 0, "1 address requested by ARP"),
            (900, "requests", 64, "900 requests on at least 64 hosts"),
        ] {
            assert_eq!(describe_matches(matches, unit, hosts), expected);
        }
    }
}
