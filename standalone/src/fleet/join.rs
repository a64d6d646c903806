//! `netguard join`: makes this host a member of a fleet.

mod from_alone;

use super::{
    address,
    entering::Caller,
    host::{Host, ROLES},
    setup::{Setup, SetupOptions},
};
use anyhow::Context as _;
use clap::Args;
use netguard_cluster::{
    node::HostPort,
    setup::{JoinSettings, join_as_member},
};
use netguard_core::identity::Role;
use netguard_daemon::{identity::EnrolmentCredential, joining::read_token};
use netguard_ledger::IDS_PER_INCARNATION;
use serde_json::json;
use std::path::PathBuf;

const NO_TOKEN: &str = "a token is missing: `sudo netguard init --tokens` on the first host prints it. `netguard join -` prompts for it or reads it from standard input, and --token-file FILE from a file";

#[derive(Debug, Args)]
pub(crate) struct Join {
    /// `-` reads the token from standard input; other users could read a token that stands here [default: prompt for it, unless the host has joined]
    #[arg(env = "NETGUARD_TOKEN", hide_env_values = true)]
    token: Option<String>,
    /// File with the token from `netguard init` or `netguard token create`
    #[arg(long, env = "NETGUARD_TOKEN_FILE", value_name = "FILE", conflicts_with = "token")]
    token_file: Option<PathBuf>,
    /// Also become a coordinator; this needs a token for coordinators
    #[arg(long)]
    coordinator: bool,
    /// A coordinator to join at [default: those that the token names]
    #[arg(long, value_name = "HOST[:PORT]", value_parser = address::parse)]
    server: Option<HostPort>,
    /// On a host that is protected alone, join without a question at a terminal
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    options: SetupOptions,
}

impl Join {
    pub(crate) async fn run(self) -> anyhow::Result<()> {
        let host = Host::settled(&self.options.place, None, Caller::Command).await?;
        let role = if self.coordinator { Role::Coordinator } else { Role::Responder };
        let is_given = self.token.is_some() || self.token_file.is_some();
        let needs_token = !is_given && (host.is_alone() || host.is_copy()? || host.identity(role)?.is_none());
        let token = read_token(self.token.as_deref(), self.token_file.as_deref(), needs_token)?;
        match &token {
            Some(token) => Self::check_fleet(&host, token)?,
            None if host.is_copy()? => anyhow::bail!(super::host::IS_COPY),
            None => anyhow::ensure!(!host.is_alone() && !host.roles()?.is_empty(), NO_TOKEN),
        }

        let servers = match &self.server {
            Some(server) => vec![server.clone().with_bound_port(7443).to_string()],
            None => token.iter().flat_map(|token| token.servers().to_vec()).collect(),
        };
        let is_former = token.is_some() && is_former_coordinator(&host, &servers).await?;
        let is_coordinator = self.coordinator
            || (host.identity(Role::Coordinator)?.is_some() && !is_former && !host.is_alone());
        anyhow::ensure!(
            is_coordinator || !self.options.need_coordinator(),
            "--address, --listen-console and --mail are for coordinators: add --coordinator, or give them to `netguard init`"
        );
        let mut setup = Setup::begin(host, &self.options)?;
        if setup.host.is_alone() {
            setup.prepare(Role::Sensor).await?;
            self.enrol_beside(&mut setup, token.clone().context(NO_TOKEN)?, &servers).await?;
        }
        setup.enter().await?;
        setup.prepare(Role::Sensor).await?;
        setup.prepare(Role::Responder).await?;
        if is_coordinator {
            if is_former {
                rejoin_coordinator(&mut setup, token, &servers).await?;
            } else {
                join_coordinator(&mut setup, token, &servers).await?;
            }
            if let Err(error) = setup.start_coordinator().await {
                if setup.host.is_joining() && setup.add_agents_through(&servers).await.is_ok() {
                    netguard_daemon::remark!(
                        "Until it is a coordinator, this host is protected as an ordinary host of the fleet."
                    );
                }
                return Err(error);
            }
            return setup.finish(" It is one of its coordinators.", json!({})).await;
        }
        self.join_agents(&mut setup, token, &servers, is_former).await?;
        setup.enter().await?;
        setup.enable();
        setup.launch_all().await?;
        for role in [Role::Responder, Role::Sensor] {
            setup.start(role).await?;
        }
        setup.add_roles(&setup.host.optional_roles()?).await;
        setup.finish("", json!({})).await
    }

    /// Enrols the sensor and the responder where that is needed, and makes them use the typed coordinator.
    async fn join_agents(
        &self,
        setup: &mut Setup<'_>,
        token: Option<EnrolmentCredential>,
        servers: &[String],
        was_coordinator: bool,
    ) -> anyhow::Result<()> {
        setup.take_typed_name(token.is_some());
        let is_cut_off = was_coordinator || setup.host.check(Role::Responder).await.is_err();
        let server = match address::reach(servers).await {
            Ok((server, _)) => Some(server),
            // The addresses in an old token do not matter to a member.
            Err(_) if self.server.is_none() && !setup.needs_identity(Role::Responder, None).await? => None,
            Err(error) => return Err(error),
        };
        let mut was_another = false;
        for role in [Role::Sensor, Role::Responder] {
            if setup.needs_identity(role, server).await? {
                was_another |= setup.host.identity(role)?.is_some();
                let (token, server) = token.clone().zip(server).context(NO_TOKEN)?;
                setup.enrol(role, server, token).await.map_err(with_remedies)?;
            }
        }
        if was_another {
            setup.give_up(&[Role::Relay, Role::Console, Role::Decoy]).await?;
        }
        if was_coordinator {
            setup.give_up(&[Role::Coordinator]).await?;
        }
        match server.filter(|_| self.server.is_some() || is_cut_off) {
            Some(server) => setup.point_to(server).await,
            None => Ok(()),
        }
    }

    /// Errors: this host belongs to another fleet than the token.
    fn check_fleet(host: &Host, token: &EnrolmentCredential) -> anyhow::Result<()> {
        for role in ROLES.into_iter().filter(|role| !host.is_alone() && !host.has_former_identity(*role)) {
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

fn with_remedies(refusal: anyhow::Error) -> anyhow::Error {
    anyhow::anyhow!(
        "{refusal:#}\n`sudo netguard init --tokens` on a coordinator prints new tokens, one for hosts and one for coordinators. --name NAME gives this host another name."
    )
}

/// Returns whether this host has a coordinator that is a copy, or that the fleet at `servers` has removed or replaced.
async fn is_former_coordinator(host: &Host, servers: &[String]) -> anyhow::Result<bool> {
    if host.is_alone() || host.identity(Role::Coordinator)?.is_none() {
        return Ok(false);
    }
    let (data_dir, mut admin) = (host.directory(Role::Coordinator)?, host.admin().await?);
    let id = netguard_cluster::node::Node::load(&data_dir)?.node_id;
    admin.server = servers.join(",");
    // A fleet of an earlier incarnation was itself replaced.
    let has_left = |status: serde_json::Value| {
        status["leader"]
            .as_u64()
            .is_some_and(|leader| leader / IDS_PER_INCARNATION >= id / IDS_PER_INCARNATION)
            && super::setup::member(&status, id).is_none()
    };
    Ok(host.is_copy()? || (!host.is_joining() && admin.json(&["status"]).await.is_ok_and(has_left)))
}

/// Joins in place of such a coordinator. Its files are kept, and are in use again after a refusal.
async fn rejoin_coordinator(
    setup: &mut Setup<'_>,
    token: Option<EnrolmentCredential>,
    servers: &[String],
) -> anyhow::Result<()> {
    let (data_dir, service) =
        (setup.host.directory(Role::Coordinator)?, setup.host.service(Role::Coordinator));
    let aside = data_dir.join(format!("former-{}", uuid::Uuid::new_v4().simple()));
    let move_files = |from: &PathBuf, to: &PathBuf| {
        let mut present =
            netguard_cluster::recover::NODE_FILES.iter().filter(|name| from.join(name).exists());
        present.try_for_each(|name| std::fs::rename(from.join(name), to.join(name)))
    };
    service.stop().await?;
    netguard_daemon::ownership::create_private_dir(&aside)?;
    move_files(&data_dir, &aside)?;
    if let Err(refusal) = join_coordinator(setup, token, servers).await {
        move_files(&aside, &data_dir)?;
        std::fs::remove_dir(aside)?;
        service.start().await?;
        return Err(refusal);
    }
    if setup.host.is_copy()? {
        setup.give_up(&[Role::Relay, Role::Console, Role::Decoy]).await?;
    }
    // The agents may be connected to other former coordinators.
    setup.host.stop_roles().await
}

async fn join_coordinator(
    setup: &mut Setup<'_>,
    token: Option<EnrolmentCredential>,
    servers: &[String],
) -> anyhow::Result<()> {
    if setup.host.identity(Role::Coordinator)?.is_none() {
        let ticket = token.context(NO_TOKEN)?;
        let (server, own) = address::reach(servers).await?;
        let [advertise_agents, advertise_peers] =
            setup.choose_addresses(Some(address::parse(&own.to_string())?)).await?;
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
    Ok(())
}
