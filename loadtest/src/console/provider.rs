//! Signs a person in at a real OpenID Connect provider on loopback.

use super::{browser::Browser, figures::ConsoleFigures, forwarder::forward_to, stage::Stage};
use crate::{
    fleet::{Binaries, coordinators::write_config, path_to_string},
    world::process::Process,
};
use anyhow::ensure;
use serde_json::{Map, Value, json};
use std::{
    net::{Ipv4Addr, TcpListener},
    time::Duration,
};

const PORT: u16 = 9_998;
/// The provider's only account.
const USER: &str = "test-user@localhost";
const PASSWORD: &str = "verysecure";
const START_DEADLINE: Duration = Duration::from_secs(60);

/// Starts the provider, configures all coordinators as docs/reference/security.md says, and signs in.
pub(super) async fn sign_in(
    stage: &mut Stage<'_>,
    binaries: &Binaries,
    figures: &mut ConsoleFigures,
) -> anyhow::Result<()> {
    let program = stage.tools.join("oidc");
    if !program.exists() {
        println!("NOT RUN: OpenID Connect: run scripts/peers/oidc.sh");
        figures.not_run.push("OpenID Connect");
        return Ok(());
    }
    let control = &stage.world.control;
    let (port, redirect) =
        (format!("PORT={PORT}"), format!("REDIRECT_URI={}", stage.address("/ui/oidc/callback")));
    let command = [port, redirect, path_to_string(&program)?];
    let mut provider = Process::start(control, stage.world.scratch(), "provider", "env", &command)?;
    provider.wait_until(START_DEADLINE, "the provider listens", || control.listens(PORT)).await?;

    // The coordinators and the browser need the same address, and each namespace has a loopback address of its own.
    let listeners = forward_to(format!("127.0.0.1:{PORT}"));
    for coordinator in &stage.world.coordinators {
        let listener = coordinator.within(|| TcpListener::bind((Ipv4Addr::LOCALHOST, PORT)))??;
        listeners.send(listener)?;
    }
    let settings = json!({
        "oidc": {
            "issuer": format!("http://localhost:{PORT}/"),
            "client_id": "web",
            "client_secret_file": write_secret(stage)?,
            "name": "the provider",
            "scopes": ["profile"],
            "role_claim": "preferred_username",
            "roles": { USER: "owner" },
        },
    });
    for index in 0..stage.fleet.coordinators.count() {
        configure(stage, index, &settings)?;
        stage.fleet.coordinators.replace(index, binaries).await?;
        stage.fleet.wait_until_ready().await?;
    }
    let browser = stage.driver.open(true).await?;
    if let Err(error) = use_provider(stage, &browser).await {
        figures.problems.push(format!("sign-in at a provider: {error:#}"));
    }
    browser.close().await
}

/// Writes the file with the client secret, which only the coordinators may read.
fn write_secret(stage: &Stage<'_>) -> anyhow::Result<String> {
    use std::{io::Write as _, os::unix::fs::OpenOptionsExt as _};
    let path = stage.world.scratch().join("oidc-secret");
    let mut file = std::fs::File::options().write(true).create_new(true).mode(0o600).open(&path)?;
    file.write_all(b"secret")?;
    path_to_string(&path)
}

/// Adds the settings for sign-in to the configuration file of a coordinator.
fn configure(stage: &Stage<'_>, index: usize, settings: &Value) -> anyhow::Result<()> {
    let name = format!("coordinator-{}", index + 1);
    let path = stage.world.scratch().join(format!("{name}.yaml"));
    let mut config: Map<String, Value> = serde_norway::from_str(&std::fs::read_to_string(path)?)?;
    config.insert("sign_in".to_owned(), settings.clone());
    write_config(stage.world.scratch(), &name, &config)?;
    Ok(())
}

async fn use_provider(stage: &Stage<'_>, browser: &Browser) -> anyhow::Result<()> {
    browser.open(&stage.address("/ui/sign-in")).await?;
    browser.find("//a[contains(., 'the provider')]").await?.click().await?;
    browser.find("//input[@id='username']").await?.send_keys(USER).await?;
    browser.find("//input[@id='password']").await?.send_keys(PASSWORD).await?;
    browser.find("//button[@type='submit']").await?.click().await?;
    // Either the first page appears, or the sign-in page with the reason why it does not.
    let shown = browser.find("//header//nav | //p[@role='alert']").await?;
    ensure!(shown.tag_name().await? == "nav", "{}", shown.text().await?);
    // The person's name can differ from that of the account, but the role follows from the provider's claim.
    browser.open(&stage.address("/ui/account")).await?;
    let heading = browser.find("//h1").await?.text().await?;
    ensure!(heading.to_lowercase().ends_with("owner"), "the person is {heading}");
    Ok(())
}
