//! The changes that are not about sources: each button says what Activity says afterwards.

use super::desk::Desk;
use crate::console::pages;
use anyhow::ensure;
use std::net::Ipv4Addr;

const POLICY: &str = "changed the policy to version";

/// The query of a dialog, what is typed, the beginning of its button, and that of its sentence in Activity.
type Step = (&'static str, &'static [(&'static str, &'static str)], &'static str, &'static str);

#[rustfmt::skip]
const STEPS: &[Step] = &[
    ("set-durations", &[("default_ttl_seconds", "2h")], "Change how long blocks last", POLICY),
    ("set-trusted", &[("trusted.monitoring", "192.0.2.9")], "Change the trusted addresses", POLICY),
    ("set-kind&what=port_sweep", &[("threshold", "77")], "Change the detection Port sweep", POLICY),
    ("limit-site", &[("what", "example.org"), ("rate", "20")], "Set the rate limit of example.org", POLICY),
    ("remove-site&what=example.org", &[], "Remove the rate limit of example.org", POLICY),
    ("forget&what=192.0.2.8", &[], "Forget the reputation of 192.0.2.8", "erased the reputation of 192.0.2.8"),
    ("expect&what=192.0.2.7&host=host-1", &[], "Expect 192.0.2.7 on host-1", "marked 192.0.2.7 for host-1 as expected"),
    ("unexpect&what=192.0.2.7&host=host-1", &[], "No longer expect 192.0.2.7", "removed the mark as expected from 192.0.2.7"),
    ("silence&what=web_scan", &[("host", "host-1")], "Notify nobody of", "silenced the alerts with kind web_scan, host host-1 for 1h"),
    ("unsilence&what=1", &[], "Notify users again", "ended silence 1"),
    ("add-feed", &[("what", "own"), ("list", "45.33.1.1")], "Add the feed own", "set the feed own"),
    ("set-feed&what=own", &[("confidence", "60")], "Change the feed own", "set the feed own"),
    ("disable-feed&what=own", &[], "Disable the feed own", "disabled the feed own"),
    ("enable-feed&what=own", &[], "Enable the feed own", "enabled the feed own"),
    ("remove-feed&what=own", &[], "Remove the feed own", "removed the feed own"),
    ("create-honeytoken", &[("what", "share")], "Create a honeytoken for share", "created the honeytoken login"),
    ("models-off", &[], "Switch models off", "switched models off"),
    ("models-on", &[], "Switch models on", "switched models on"),
    ("add-host", &[("uses", "3")], "Invite 3 hosts for 1 hour", "created the join token"),
    ("label-host&what=host-1", &[("labels", "site=a")], "Change the labels of host-1", "changed the labels of host-1 to site=a"),
    ("label-host&what=host-1", &[("labels", "site-")], "Change the labels of host-1", "changed the labels of host-1 to no site"),
    ("pause-capture&what=host-1", &[], "Pause the capture on host-1 for 1 hour", "paused the capture on host-1 for 1h"),
    ("resume-capture&what=host-1", &[], "Resume the capture on host-1", "resumed the capture on host-1"),
    ("replace-host&what=host-1", &[], "Replace the machine of host-1", "allowed a new machine for host-1"),
    ("add-person", &[("what", "bob"), ("as", "admin:operator")], "Add bob as operator", "added bob as operator"),
    ("set-role&what=bob", &[("as", "admin:viewer")], "Make bob viewer", "changed the account of bob: role viewer"),
    ("link-person&what=bob", &[], "Send bob a new sign-in link", "changed the account of bob: new link"),
    ("disable-person&what=bob", &[], "Disable the account of bob", "changed the account of bob: disabled"),
    ("enable-person&what=bob", &[], "Enable the account of bob", "changed the account of bob: enabled"),
    ("remove-person&what=bob", &[], "Remove bob", "removed the account of bob"),
    ("create-api-token", &[("what", "ci")], "Create the API token ci for 90 days", "created the API token ci of alice as viewer"),
    ("revoke-api-token&what=ci", &[], "Revoke the API token ci", "revoked the API token ci"),
];

pub(super) async fn check(desk: &Desk<'_>, detected: Ipv4Addr) -> anyhow::Result<()> {
    desk.make("set-strictness", &[("as", "strict")], ("Set the strictness to strict", POLICY)).await?;
    desk.undo().await?;
    desk.visit("/ui/policy").await?;
    ensure!(
        desk.text("#strictness [aria-current] strong").await? == "normal",
        "the undo has left the strictness"
    );

    // The preview of `enforce` lists an attacker once, and spares it when it is on the allowlist.
    desk.make("set-mode&as=simulate", &[], ("Switch the mode to simulate", POLICY)).await?;
    for (expected, is_allowed) in [("new: block", false), ("spared", true)] {
        if is_allowed {
            desk.make(&format!("allow&what={detected}"), &[], ("Never block", "put")).await?;
        }
        desk.open("set-mode&as=enforce", &[]).await?;
        let tried = desk.text("dialog .outcome").await?;
        let is_true = tried.contains(expected)
            && !tried.contains("no longer")
            && tried.contains("new: block") != is_allowed;
        ensure!(is_true, "the preview of `enforce` should say `{expected}`: {tried}");
    }
    desk.confirm().await?;

    for (query, fields, label, did) in STEPS {
        desk.make(query, fields, (label, did)).await?;
    }
    desk.expect_refusal("train-model", "a training needs").await?;
    desk.expect_refusal("activate-model&what=1", "version 1").await?;
    for page in pages::all(detected, pages::HOST).into_iter().filter(|_| desk.pictures.is_some()) {
        desk.visit(&page.path).await?;
        desk.picture(&format!("page-{}", page.name)).await?;
    }
    Ok(())
}
