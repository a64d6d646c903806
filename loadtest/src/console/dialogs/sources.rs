//! A property of changes about sources: the dialog, the ledger and Activity say the same, and the undo restores the
//! earlier decisions and allowlist.

use super::desk::{DEADLINE, Desk};
use anyhow::{Context, ensure};
use netguard_proto::{
    json::{AllowlistEntry, Decision},
    v1::ListAllowlistRequest,
};
use netguard_testkit::waiting::Wait;
use rand::{SeedableRng as _, rngs::StdRng, seq::IndexedRandom as _};
use std::{collections::BTreeSet, net::Ipv4Addr, time::SystemTime};

/// The value of each duration, its words in a dialog, and its seconds.
const DURATIONS: [(&str, &str, u64); 3] =
    [("4h", "4 hours", 14_400), ("1d", "1 day", 86_400), ("7d", "7 days", 604_800)];
const PORTS: [(&str, &str); 3] = [("web", " at websites"), ("ssh", " at SSH"), ("", "")];
const REASONS: [&str; 3] = ["a hoster", "<b>\"quoted\": text</b>", "=1+1"];
const NETWORK: &str = "203.0.113.128/28";
const WITHIN: &str = "203.0.113.130";
/// By how much an end may differ from the chosen one, since the test takes time.
const TOLERANCE_SECONDS: u64 = 300;

/// A decision or an entry of the allowlist.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Held {
    target: String,
    verb: &'static str,
    ports: String,
    /// Its origin and id, or who has added it.
    origin: String,
    reason: String,
    end_us: u64,
}

pub(super) async fn check(desk: &Desk<'_>, detected: Ipv4Addr, seed: u64) -> anyhow::Result<()> {
    let (mut random, detected) = (StdRng::seed_from_u64(seed), detected.to_string());
    // Each act with its subject, and whether it is undone. The others stay, for those that follow.
    for (act, target, is_undone) in [
        ("block", NETWORK, false),
        ("block", WITHIN, false),
        ("unblock", NETWORK, true),
        ("throttle", WITHIN, true),
        ("prolong", WITHIN, true),
        ("prolong", &detected, true),
        ("unblock", &detected, true),
        ("allow", &detected, true),
        ("allow", "198.51.100.0/28", false),
        ("disallow", "198.51.100.0/28", true),
    ] {
        let before = held(desk).await?;
        let (ttl, lasting, seconds) = *DURATIONS.choose(&mut random).context("there are durations")?;
        let (ports, at) = *PORTS.choose(&mut random).context("there are ports")?;
        let reason = *REASONS.choose(&mut random).context("there are reasons")?;
        let (query, chosen) =
            (format!("{act}&what={target}"), [("ttl", ttl), ("as", ports), ("reason", reason)]);
        let now = SystemTime::UNIX_EPOCH.elapsed()?.as_secs();
        let new = |verb, ports: &str, seconds: u64| {
            let (target, ports, reason) = (target.to_owned(), ports.to_owned(), reason.to_owned());
            Held { target, verb, ports, origin: String::new(), reason, end_us: seconds * 1_000_000 }
        };
        let (own, mut expected): (Vec<_>, Vec<_>) =
            before.iter().cloned().partition(|it| it.target == target);
        match act {
            "block" => {
                let only = if ports.is_empty() { String::new() } else { format!(", only {ports}") };
                let words = (
                    format!("Block {target}{at} for {lasting}"),
                    format!("blocked {target}{only} for {ttl}: {reason}"),
                );
                desk.make(act, &[&[("what", target)], &chosen[..]].concat(), (&words.0, &words.1)).await?;
                expected.push(new("block", ports, now + seconds));
            }
            "throttle" => {
                let words = (
                    format!("Throttle {target} for {lasting}"),
                    format!("throttled {target} for {ttl}: {reason}"),
                );
                desk.make(&query, &[chosen[0], chosen[2]], (&words.0, &words.1)).await?;
                expected.extend(own.into_iter().chain([new("throttle", "", now + seconds)]));
            }
            "prolong" => {
                let words =
                    (format!("Keep {target} blocked for 30 days"), format!("extended the block of {target}"));
                desk.make(&query, &[("ttl", "30d"), chosen[2]], (&words.0, &words.1)).await?;
                expected
                    .extend(own.into_iter().map(|it| Held { end_us: (now + 30 * 86_400) * 1_000_000, ..it }));
            }
            "unblock" => {
                desk.make(
                    &query,
                    &[chosen[2]],
                    (&format!("Unblock {target}"), &format!("unblocked {target}")),
                )
                .await?
            }
            "allow" => {
                let words =
                    (format!("Never block {target}"), format!("put {target} on the allowlist: {reason}"));
                desk.make(&query, &[chosen[2]], (&words.0, &words.1)).await?;
                expected.push(new("allow", "", 0));
            }
            _ => {
                desk.make(
                    &query,
                    &[],
                    (&format!("Let {target} be"), &format!("removed {target} from the allowlist")),
                )
                .await?
            }
        }
        expected.sort();
        let is_like = |(one, other): (&Held, &Held)| {
            let origin = if other.origin.is_empty() { String::new() } else { one.origin.clone() };
            one.end_us.abs_diff(other.end_us) <= TOLERANCE_SECONDS * 1_000_000
                && Held { origin, end_us: other.end_us, ..one.clone() } == *other
        };
        let is_made =
            |now: &BTreeSet<Held>| now.len() == expected.len() && now.iter().zip(&expected).all(is_like);
        wait_until_held(desk, is_made)
            .await
            .with_context(|| format!("seed {seed}: {query} should give {expected:#?}"))?;
        if is_undone {
            desk.undo().await?;
            desk.wait_for_activity("undid the ").await?;
            let restored = wait_until_held(desk, |now| *now == before).await;
            restored.with_context(|| format!("seed {seed}: the undo of {query} should give {before:#?}"))?;
        }
    }
    desk.visit("/ui/audit?q=203.0.113.129").await?;
    let found = desk.text("tbody").await?;
    ensure!(
        found.contains(NETWORK) && !found.contains(WITHIN),
        "the filter does not match by containment: {found}"
    );
    desk.visit(&format!("/ui/decisions?range=1h&q={detected}")).await?;
    let found = desk.text("tbody").await?;
    ensure!(
        found.contains("Unblock") && !found.contains("by hand"),
        "the restored attacker is listed as: {found}"
    );
    Ok(())
}

/// Waits, since the coordinator that answers may be another one than the console's.
async fn wait_until_held(
    desk: &Desk<'_>,
    is_expected: impl Fn(&BTreeSet<Held>) -> bool,
) -> anyhow::Result<()> {
    let wait = Wait::at_most(DEADLINE);
    loop {
        let now = held(desk).await?;
        if is_expected(&now) {
            return Ok(());
        }
        ensure!(wait.pause().await, "the ledger has {now:#?}");
    }
}

async fn held(desk: &Desk<'_>) -> anyhow::Result<BTreeSet<Held>> {
    let decisions = desk.admin.decisions().await?.into_iter().map(Decision::from).map(|it| Held {
        origin: format!("{} {}", it.origin, it.id),
        target: it.target,
        verb: it.verb,
        ports: it.ports.unwrap_or_default(),
        reason: it.reason,
        end_us: it.expires_at_us,
    });
    let listed = desk.admin.call("allowlist", |mut client| async move {
        client.list_allowlist(ListAllowlistRequest::default()).await
    });
    let entries =
        listed.await?.entries.into_iter().map(AllowlistEntry::from).filter(|it| !it.never_block).map(|it| {
            Held {
                origin: format!("{} {}", it.added_by, it.added_at_us),
                target: it.prefix,
                verb: "allow",
                ports: String::new(),
                reason: it.reason,
                end_us: it.expires_at_us,
            }
        });
    Ok(decisions.chain(entries).collect())
}
