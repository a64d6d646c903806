//! Sessions are ended, and a person from an OpenID Connect provider makes a change.

use super::desk::{DEADLINE, Desk, OWNER};
use crate::{console::visitor::Visitor, fleet::consoles::Console};
use anyhow::ensure;
use fantoccini::key::Key;
use netguard_testkit::waiting::Wait;

/// Leaves the owner signed out.
pub(super) async fn check(desk: &Desk<'_>, console: &Console) -> anyhow::Result<()> {
    let carol = Visitor::sign_in(console, desk.admin, "carol", "viewer").await?;
    let is_signed_in = async || anyhow::Ok(carol.get("/ui/account").await?.status == 200);
    ensure!(is_signed_in().await?, "carol has no session");
    desk.make("sign-out-person&what=carol", &[], ("Sign carol out everywhere", "signed out carol")).await?;
    let wait = Wait::at_most(DEADLINE);
    while is_signed_in().await? {
        ensure!(wait.pause().await, "carol is still signed in");
    }
    // The page leaves for the sign-in as soon as its session has ended, so the result may never be visible.
    desk.open("end-session", &[]).await?;
    desk.browser.press(Key::Enter).await?;
    desk.wait_for_activity(&format!("signed out {OWNER}")).await?;
    while desk.read("location.pathname").await? != "/ui/sign-in" {
        ensure!(wait.pause().await, "{OWNER} is still signed in");
        desk.visit("/ui/account").await?;
    }
    Ok(())
}

/// Blocks an address. Activity has to name the person who is signed in.
pub(super) async fn check_author(desk: &Desk<'_>) -> anyhow::Result<()> {
    let name = desk.text("main h1 bdi").await?;
    desk.open("block", &[("what", "192.0.2.31")]).await?;
    desk.confirm().await?;
    desk.visit("/ui/audit?q=192.0.2.31").await?;
    let said = desk.text("main tbody").await?;
    ensure!(said.contains(&format!("{name} blocked 192.0.2.31")), "Activity does not name {name}: {said}");
    Ok(())
}
