//! Rollouts are promoted and reverted, and a host is renamed and removed.

use super::desk::{DEADLINE, Desk};
use anyhow::ensure;
use netguard_proto::v1::BlockRequest;

pub(super) async fn check_rollouts(desk: &Desk<'_>) -> anyhow::Result<()> {
    // The leader must not end a rollout before the dialog does.
    desk.admin
        .change_policy(|policy| (policy.canary.hold_seconds, policy.canary.deadline_seconds) = (3_600, 7_200))
        .await?;
    for (number, prefix, act, label, did, stays) in [
        (
            1,
            "192.0.2.64/28",
            "promote",
            "Put in force on all hosts",
            "promoted rollout 1 to all hosts: tried",
            true,
        ),
        (2, "192.0.2.80/28", "revert", "Take back", "reverted rollout 2: tried", false),
    ] {
        desk.admin
            .block(&BlockRequest { prefix: prefix.into(), canary: true, ..BlockRequest::default() })
            .await?;
        desk.admin.wait_until_effective(prefix, 1, DEADLINE).await?;
        let label = format!("{label}: block {prefix}");
        desk.make(&format!("{act}&what={number}"), &[("reason", "tried")], (&label, did)).await?;
        desk.visit(&format!("/ui/decisions?q={prefix}")).await?;
        ensure!(
            desk.text("main tbody").await?.contains(prefix) == stays,
            "{act} has the wrong effect on {prefix}"
        );
    }
    Ok(())
}

/// Leaves the fleet without its host.
pub(super) async fn check_host(desk: &Desk<'_>) -> anyhow::Result<()> {
    let words = ("Rename host-1 to web-1", "renamed the host host-1 to web-1");
    desk.make("rename-host&what=host-1", &[("to", "web-1")], words).await?;
    desk.wait_for_preview("remove-host&what=web-1", "web-1 is removed").await?;
    desk.make("remove-host&what=web-1", &[], ("Remove the host web-1", "removed the host web-1")).await?;
    let status = desk.admin.status().await?;
    ensure!((status.sensors, status.responders) == (0, 0), "the removed host still has agents");
    Ok(())
}
