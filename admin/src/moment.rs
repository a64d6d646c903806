//! Formats and parses times and durations. On the wire a time is microseconds since the Unix epoch; 0 means unknown.

use crate::{
    Failure,
    cluster::{Cluster, ClusterClock},
};
pub(crate) use netguard_core::time::parse_seconds;
use netguard_proto::json::format_iso;
use std::time::{Duration, SystemTime};

/// Formats a time as `2026-12-25 03:10:05 UTC`. Returns `None` in the same cases as [`format_iso`].
pub(crate) fn format_utc(micros: u64) -> Option<String> {
    let iso = format_iso(micros)?;
    let (day, clock) = iso.split_once('T')?;
    Some(format!("{day} {} UTC", clock.split('.').next()?))
}

/// Returns the time of this machine's clock, which may be wrong.
pub(crate) fn now() -> u64 {
    to_micros(SystemTime::now())
}

/// Returns the time of the cluster's clock, for times that the cluster has just sent.
pub(crate) fn by(clock: &ClusterClock) -> u64 {
    to_micros(clock.now())
}

/// Returns the time of the cluster's clock, for times that the cluster stores or has stored.
///
/// Errors: no coordinator answers.
pub(crate) async fn cluster_now(cluster: &mut Cluster) -> Result<u64, Failure> {
    Ok(to_micros(cluster.now().await?))
}

fn to_micros(time: SystemTime) -> u64 {
    let since = time.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_micros()).unwrap_or(u64::MAX)
}

/// Returns the time `ttl_seconds` after `now`, in microseconds.
pub(crate) fn time_after(now: u64, ttl_seconds: u64) -> u64 {
    now.saturating_add(ttl_seconds.saturating_mul(1_000_000))
}

/// Formats the time left until `micros` as "3h59m", or "expired" if it has passed. 0 gives "-".
pub(crate) fn time_left(micros: u64, now: u64) -> String {
    match micros {
        0 => "-".to_owned(),
        end if end <= now => "expired".to_owned(),
        end => format_duration(Duration::from_micros(end - now)),
    }
}

/// Formats the time since `micros` as "2m5s ago". 0 gives "-".
pub(crate) fn ago(micros: u64, now: u64) -> String {
    match micros {
        0 => "-".to_owned(),
        then => format!("{} ago", format_duration(Duration::from_micros(now.saturating_sub(then)))),
    }
}

/// Formats a duration with its two largest units, or in milliseconds below one second.
pub(crate) fn format_duration(duration: Duration) -> String {
    let seconds = duration.as_secs();
    if seconds == 0 {
        return format!("{}ms", duration.as_millis());
    }
    let units = [(86_400, "d"), (3_600, "h"), (60, "m"), (1, "s")];
    let mut rest = seconds;
    let parts = units.iter().filter_map(|(size, name)| {
        let count = rest / size;
        rest %= size;
        (count > 0).then(|| format!("{count}{name}"))
    });
    parts.take(2).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_formatted_as_absolute_and_relative() {
        assert_eq!(format_utc(1_700_000_000_123_456).as_deref(), Some("2023-11-14 22:13:20 UTC"));
        let now = 1_700_000_000_000_000;
        assert_eq!(time_left(now + 14_399_000_000, now), "3h59m");
        assert_eq!((time_left(now, now).as_str(), time_left(0, now).as_str()), ("expired", "-"));
        assert_eq!(ago(now - 125_000_000, now), "2m5s ago");
        assert_eq!(ago(now + 1, now), "0ms ago");
        assert_eq!(format_duration(Duration::from_millis(12)), "12ms");
    }
}
