//! `netguard join`: makes this host a member of a fleet.

use super::{
    address,
    host::{Host, ROLES},
    service::systemctl,
    setup::{Setup, SetupOptions},
    single,
};
use anyhow::Context as _;
use clap::Args;
use netguard_cluster::{
    node::HostPort,
    setup::{JoinSettings, join_as_member},
};
use netguard_core::identity::Role;
use netguard_daemon::{config::read_group_secret, identity::EnrolmentCredential};
use serde_json::json;
use std::{
    io::{BufRead as _, IsTerminal as _, Read as _, stdin},
    path::PathBuf,
};

/// A token that names seven coordinators has less than half of this.
const MAX_TOKEN_BYTES: u64 = 8_192;
const NO_TOKEN: &str = "a token is missing: `sudo netguard init` on the first host prints it. Without a terminal, pass it with --token-file FILE, or on standard input with `-`";

#[derive(Debug, Args)]
pub(crate) struct Join {
    /// Token from `netguard init` or `netguard-admin token create`, or `-` for standard input [default: prompt for it, unless the host has joined]
    #[arg(env = "NETGUARD_TOKEN", hide_env_values = true)]
    token: Option<String>,
    /// File with the token, which keeps it out of the list of processes
    #[arg(long, env = "NETGUARD_TOKEN_FILE", value_name = "FILE", conflicts_with = "token")]
    token_file: Option<PathBuf>,
    /// Also become a coordinator; this needs a token for coordinators
    #[arg(long)]
    coordinator: bool,
    /// A coordinator to join at [default: those that the token names]
    #[arg(long, value_name = "HOST[:PORT]", value_parser = address::parse)]
    server: Option<HostPort>,
    #[command(flatten)]
    options: SetupOptions,
}

impl Join {
    pub(crate) async fn run(self) -> anyhow::Result<()> {
        let mut host = Host::find(&self.options.place, None)?;
        let mut text = self.token_file.as_deref().map(read_group_secret).transpose()?.or(self.token.clone());
        let role = if self.coordinator { Role::Coordinator } else { Role::Responder };
        let needs_token = text.is_none() && (host.is_alone() || host.identity(role)?.is_none());
        if text.as_deref() == Some("-") || needs_token && stdin().is_terminal() {
            text = Some(read_token()?);
        }
        // Mail wraps a token, and templates leave quotes around it.
        let text = text
            .map(|text| text.replace(|sign: char| sign.is_whitespace() || matches!(sign, '"' | '\''), ""));
        let token: Option<EnrolmentCredential> =
            text.filter(|text| !text.is_empty()).map(|text| text.parse()).transpose()?;
        match &token {
            Some(token) => self.check_fleet(&mut host, token)?,
            None => anyhow::ensure!(!host.is_alone() && !host.roles()?.is_empty(), NO_TOKEN),
        }
        let is_coordinator = self.coordinator || host.identity(Role::Coordinator)?.is_some();
        anyhow::ensure!(
            is_coordinator || !self.options.need_coordinator(),
            "--address, --listen-console and --mail are for coordinators: add --coordinator, or give them to `netguard init`"
        );
        let servers = match &self.server {
            Some(server) => vec![server.clone().with_bound_port(7443).to_string()],
            None => token.iter().flat_map(|token| token.servers().to_vec()).collect(),
        };
        let mut setup = Setup::begin(host, &self.options)?;
        setup.prepare(Role::Sensor).await?;
        setup.prepare(Role::Responder).await?;
        if is_coordinator {
            join_coordinator(&mut setup, token, &servers).await?;
            return setup.finish(" It is one of its coordinators.", json!({})).await;
        }
        for role in [Role::Sensor, Role::Responder] {
            if setup.host.identity(role)?.is_none() {
                let token = token.clone().context(NO_TOKEN)?;
                setup.enrol(role, address::reach(&servers).await?.0, token).await.map_err(with_remedies)?;
            }
        }
        for role in setup.host.roles()? {
            setup.start(role).await?;
        }
        setup.finish("", json!({})).await
    }

    /// Errors: this host belongs to another fleet than the token, or protects itself alone.
    fn check_fleet(&self, host: &mut Host, token: &EnrolmentCredential) -> anyhow::Result<()> {
        // The data of a single host that was given up stays where it is.
        if let Some(single) = host.single.take_if(|single| !single.options.is_in_fleet) {
            let is_enabled = single.is_unit && systemctl(&["is-enabled", single::UNIT]).is_ok();
            anyhow::ensure!(
                !is_enabled && single.service().pid().is_none(),
                "this host runs NetGuard alone, and cannot take its decisions into another fleet: end that by `systemctl disable --now netguard` or `netguard stop`, or make it the first of a fleet by `netguard init`"
            );
            anyhow::ensure!(
                self.options.place.data_dir.is_none(),
                "--data-dir has the data of a single host: choose another directory"
            );
        }
        for role in ROLES {
            if let Some(identity) = host.identity(role)?
                && identity.ca_spki_sha256()? != token.ca_spki_sha256()
            {
                return Err(host
                    .belongs_to(&identity.spiffe.cluster)
                    .context("the token is from another fleet, or from before a `ca rotate`"));
            }
        }
        Ok(())
    }
}

/// Reads the token from standard input, which keeps it out of sudo's log and the list of processes.
fn read_token() -> anyhow::Result<String> {
    let (mut token, mut input) = (String::new(), stdin().lock().take(MAX_TOKEN_BYTES));
    let read = if stdin().is_terminal() {
        eprint!("Paste the token: ");
        input.read_line(&mut token)
    } else {
        input.read_to_string(&mut token)
    };
    read.context("cannot read the token from standard input")?;
    Ok(token)
}

fn with_remedies(refusal: anyhow::Error) -> anyhow::Error {
    anyhow::anyhow!(
        "{refusal:#}\n`sudo netguard init` on a coordinator prints new lines to paste, one for hosts and one for coordinators. --name NAME gives this host another name."
    )
}

async fn join_coordinator(
    setup: &mut Setup<'_>,
    token: Option<EnrolmentCredential>,
    servers: &[String],
) -> anyhow::Result<()> {
    if setup.host.identity(Role::Coordinator)?.is_none() {
        let ticket = token.context(NO_TOKEN)?;
        let (server, own) = address::reach(servers).await?;
        let [advertise_agents, advertise_peers] = setup.choose_addresses(Some(own)).await?;
        let data_dir = setup.host.directory(Role::Coordinator)?;
        join_as_member(&JoinSettings {
            data_dir,
            server: server.to_owned(),
            ticket,
            advertise_agents,
            advertise_peers,
        })
        .await
        .map_err(|error| with_remedies(error.into()))?;
    } else {
        setup.choose_addresses(None).await?;
    }
    setup.start_coordinator(false).await
}
