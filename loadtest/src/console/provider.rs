//! Signs a person in at a real OpenID Connect provider on loopback.

use super::{browser::Browser, forwarder::forward_to};
use crate::{
    fleet::{Binaries, Fleet, coordinators::write_config, path_to_string},
    world::{World, process::Process},
};
use anyhow::ensure;
use serde_json::{Map, Value, json};
use std::{
    net::{Ipv4Addr, TcpListener},
    path::Path,
    time::Duration,
};

const PORT: u16 = 9_998;
/// The provider's only account.
const USER: &str = "test-user@localhost";
const PASSWORD: &str = "verysecure";
const START_DEADLINE: Duration = Duration::from_secs(60);

/// The running provider. Dropping it ends the process.
pub(super) struct Provider {
    _process: Process,
}

impl Provider {
    /// Starts the provider for the console with this URL. `None`: `tools` does not have its program.
    pub(super) async fn start(world: &World, tools: &Path, console: &str) -> anyhow::Result<Option<Self>> {
        let Ok(program) = tools.join("oidc").canonicalize() else {
            println!("NOT RUN: OpenID Connect: run scripts/peers/oidc.sh");
            return Ok(None);
        };
        let command = [
            format!("PORT={PORT}"),
            format!("REDIRECT_URI={console}/ui/oidc/callback"),
            path_to_string(&program)?,
        ];
        let mut process = Process::start(&world.control, world.scratch(), "provider", "env", &command)?;
        process.wait_until(START_DEADLINE, "the provider listens", || world.control.listens(PORT)).await?;

        // The coordinators and the browser need the same address, and each namespace has a loopback address of its own.
        let listeners = forward_to(format!("127.0.0.1:{PORT}"));
        for coordinator in &world.coordinators {
            let listener = coordinator.within(|| TcpListener::bind((Ipv4Addr::LOCALHOST, PORT)))??;
            listeners.send(listener)?;
        }
        Ok(Some(Self { _process: process }))
    }
}

/// Configures all coordinators as docs/reference/security.md says, and restarts them.
pub(super) async fn configure(world: &World, fleet: &mut Fleet, binaries: &Binaries) -> anyhow::Result<()> {
    let settings = json!({
        "oidc": {
            "issuer": format!("http://localhost:{PORT}/"),
            "client_id": "web",
            "client_secret_file": write_secret(world)?,
            "name": "the provider",
            "scopes": ["profile"],
            "role_claim": "preferred_username",
            "roles": { USER: "owner" },
        },
    });
    for index in 0..fleet.coordinators.count() {
        add_settings(world, index, &settings)?;
        fleet.coordinators.replace(index, binaries).await?;
        fleet.wait_until_ready().await?;
    }
    Ok(())
}

/// Writes the file with the client secret, which only the coordinators may read.
fn write_secret(world: &World) -> anyhow::Result<String> {
    use std::{io::Write as _, os::unix::fs::OpenOptionsExt as _};
    let path = world.scratch().join("oidc-secret");
    let mut file = std::fs::File::options().write(true).create_new(true).mode(0o600).open(&path)?;
    file.write_all(b"secret")?;
    path_to_string(&path)
}

/// Adds the settings for sign-in to the configuration file of a coordinator.
fn add_settings(world: &World, index: usize, settings: &Value) -> anyhow::Result<()> {
    let name = format!("coordinator-{}", index + 1);
    let path = world.scratch().join(format!("{name}.yaml"));
    let mut config: Map<String, Value> = serde_norway::from_str(&std::fs::read_to_string(path)?)?;
    config.insert("sign_in".to_owned(), settings.clone());
    write_config(world.scratch(), &name, &config)?;
    Ok(())
}

/// Signs in at the provider, and leaves the browser on the page of the account.
pub(super) async fn sign_in(browser: &Browser, console: &str) -> anyhow::Result<()> {
    browser.open(&format!("{console}/ui/sign-in")).await?;
    browser.find("//a[contains(., 'the provider')]").await?.click().await?;
    browser.find("//input[@id='username']").await?.send_keys(USER).await?;
    browser.find("//input[@id='password']").await?.send_keys(PASSWORD).await?;
    browser.find("//button[@type='submit']").await?.click().await?;
    // Either the first page appears, or the sign-in page with the reason why it does not.
    let shown = browser.find("//header//nav | //p[@role='alert']").await?;
    ensure!(shown.tag_name().await? == "nav", "{}", shown.text().await?);
    // The person's name can differ from that of the account, but the role follows from the provider's claim.
    browser.open(&format!("{console}/ui/account")).await?;
    let heading = browser.find("//h1").await?.text().await?;
    ensure!(heading.to_lowercase().ends_with("owner"), "the person is {heading}");
    Ok(())
}
