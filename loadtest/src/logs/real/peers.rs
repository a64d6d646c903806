//! The blocks of fail2ban and CrowdSec in a saved log. Neither enforces there, so their default durations are applied here.

use super::labelled::{BlockSpan, LabelledLog};
use crate::{
    logs::{crowdsec::CrowdSec, rule_set::RuleSet},
    world::World,
};
use anyhow::{Context as _, ensure};
use netguard_core::{
    net::{Prefix, Publisher},
    time::Timestamp,
};
use std::{
    collections::BTreeMap,
    fs::File,
    net::IpAddr,
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};
use time::OffsetDateTime;

/// A time in seconds since 1970, and a source.
type Match = (u64, IpAddr);

/// Blocks a source after `matches` within `window_seconds`.
#[derive(Clone, Copy)]
struct Jail {
    matches: usize,
    window_seconds: u64,
    block_seconds: u64,
}

const FAIL2BAN: Jail = Jail { matches: 5, window_seconds: 600, block_seconds: 600 };
const RECIDIVE: Jail = Jail { matches: 5, window_seconds: 86_400, block_seconds: 7 * 86_400 };
const CROWDSEC: Jail = Jail { matches: 1, window_seconds: 0, block_seconds: 4 * 3_600 };

impl Jail {
    /// Returns the matches at which a block begins. Those during a block would not have happened.
    fn blocks(self, mut matches: Vec<Match>) -> Vec<Match> {
        let mut sources = BTreeMap::<IpAddr, (u64, Vec<u64>)>::new();
        matches.sort_unstable();
        matches.retain(|&(at, source)| {
            let (until, recent) = sources.entry(source).or_default();
            recent.retain(|earlier| earlier + self.window_seconds >= at);
            recent.extend((at >= *until).then_some(at));
            let is_blocked = recent.len() >= self.matches;
            if is_blocked {
                (*until, *recent) = (at + self.block_seconds, Vec::new());
            }
            is_blocked
        });
        matches
    }

    /// Peers name only the second. In their favour, a block begins after the source's first line in it.
    fn spans(self, log: &LabelledLog, blocks: &[Match]) -> Vec<BlockSpan> {
        let span = |&(seconds, source): &Match| {
            let at = in_year_of(log, seconds).unwrap_or(Timestamp::from_secs(seconds));
            // A log may consist of rotated files in any order.
            let later = log.lines.iter().filter(|line| line.written_at >= at && line.visit.source == source);
            let next = later.min_by_key(|line| line.written_at)?;
            let pause = next.written_at.since(at);
            Some(BlockSpan {
                target: Prefix::host(source),
                after_line: next.number - u64::from(pause.as_secs() > 0),
                until: next.at.saturating_add(Duration::from_secs(self.block_seconds).saturating_sub(pause)),
            })
        };
        blocks.iter().filter_map(span).collect()
    }
}

/// Each program guesses the year of a syslog date in its own way.
fn in_year_of(log: &LabelledLog, seconds: u64) -> Option<Timestamp> {
    let date = |seconds: u64| OffsetDateTime::from_unix_timestamp(seconds.cast_signed()).ok();
    let (first, at) = (date(log.lines.first()?.at.as_secs())?, date(seconds)?);
    let candidates = (first.year()..=first.year() + 1).filter_map(|year| at.replace_year(year).ok());
    Some(Timestamp::from_secs(
        candidates.min_by_key(|at| (*at - first).abs())?.unix_timestamp().cast_unsigned(),
    ))
}

/// Returns fail2ban's filters, and CrowdSec's type of log and collection.
fn rules_for(log: &LabelledLog) -> (&'static [&'static str], &'static str, &'static str) {
    match log.lines.first().map(|line| line.visit.port) {
        Some(22) => (&["sshd"], "syslog", "crowdsecurity/sshd"),
        Some(443) => (&["nginx-botsearch", "nginx-bad-request"], "nginx", "crowdsecurity/nginx"),
        _ if log.has_postfix => {
            (&["postfix[mode=auth]", "dovecot"], "syslog", "crowdsecurity/postfix crowdsecurity/dovecot")
        }
        _ => (&["exim", "dovecot"], "exim", "crowdsecurity/exim"),
    }
}

pub(super) fn unpack(log: &LabelledLog, world: &World) -> anyhow::Result<PathBuf> {
    let plain = world.scratch().join("plain.log");
    let status = Command::new("gzip")
        .arg("-dcf")
        .stdin(File::open(&log.path)?)
        .stdout(File::create(&plain)?)
        .status()?;
    ensure!(status.success(), "gzip cannot read {}", log.path.display());
    Ok(plain)
}

pub(super) fn fail2ban(log: &LabelledLog, plain: &Path) -> anyhow::Result<Vec<BlockSpan>> {
    let mut blocks = Vec::new();
    for filter in rules_for(log).0 {
        let mut matches = Vec::new();
        let output =
            Command::new("fail2ban-regex").args(["-o", "<time> <ip>"]).arg(plain).arg(filter).output();
        let output = output.context("cannot run fail2ban-regex: install fail2ban")?;
        ensure!(
            output.status.success(),
            "fail2ban-regex has failed: {}",
            String::from_utf8_lossy(&output.stderr)
        );
        for line in String::from_utf8_lossy(&output.stdout).lines() {
            let (at, source) =
                line.split_once(' ').with_context(|| format!("fail2ban-regex printed {line:?}"))?;
            matches.push((at.split('.').next().unwrap_or(at).parse()?, source.parse()?));
        }
        blocks.extend(FAIL2BAN.blocks(matches));
    }
    let mut spans = FAIL2BAN.spans(log, &blocks);
    spans.extend(RECIDIVE.spans(log, &RECIDIVE.blocks(blocks)));
    Ok(spans)
}

pub(super) async fn crowdsec(
    log: &LabelledLog,
    plain: &Path,
    package: &Path,
    world: &World,
) -> anyhow::Result<Vec<BlockSpan>> {
    let ((_, kind, collection), directory) = (rules_for(log), world.scratch().join(&log.name));
    let rules = RuleSet::of_collections(
        package,
        directory.join("rules"),
        &Vec::from_iter(collection.split(' ').chain(["crowdsecurity/linux"])),
    )?;
    let crowdsec =
        CrowdSec::prepare(package, world.hosts.first().context("the world has no host")?, directory, &rules)?;
    let mut alerts = crowdsec.alert_times(plain, kind).await?;
    // Its current rules spare CDNs and search engines.
    alerts.retain(|(_, source)| Publisher::of(*source).is_none());
    Ok(CROWDSEC.spans(log, &CROWDSEC.blocks(alerts)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_jail_counts_within_its_window_and_not_during_a_block() {
        let source = IpAddr::from([203, 0, 113, 7]);
        let every =
            |seconds: u64| FAIL2BAN.blocks((0..15).map(|number| (number * seconds, source)).collect());
        assert_eq!(every(100), [(400, source), (1_400, source)]);
        assert_eq!(every(151), []);
    }
}
