//! `netguard join`: makes this host a member of a fleet.

mod from_alone;
mod plan;

use super::{
    address,
    claim::{Claim, ClaimOptions},
    diagnosis::{Diagnosis, Scope},
    entering::Caller,
    host::Host,
    setup::{Intent, Setup, SetupOptions},
    state::State,
};
use anyhow::Context as _;
use clap::Args;
use netguard_cluster::{node::HostPort, recover::join_in_place, setup::JoinSettings};
use netguard_core::identity::Role;
use netguard_daemon::{identity::EnrolmentCredential, joining::read_token, remark};
use plan::{Coordinator, Plan};
use serde_json::json;
use std::{
    io::{IsTerminal as _, stdin},
    path::PathBuf,
};

const NO_TOKEN: &str = "a token is missing: `sudo netguard init --tokens` or `sudo netguard token create` on a coordinator prints it. `netguard join -` prompts for it or reads it from standard input, and --token-file FILE from a file";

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
    #[command(flatten)]
    claim: ClaimOptions,
    /// A coordinator to join at, or its new address after a move [default: those that the token names]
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
        let mut token = read_token(self.token.as_deref(), self.token_file.as_deref(), false)?;
        let mut diagnosis = host.diagnose(Scope::Fleet(&self.servers(token.as_ref()))).await?;
        let mut claim = self.claim.given();
        if claim.is_none()
            && token.is_none()
            && matches!(diagnosis.state, State::Moved { is_other_machine: true, .. })
        {
            claim = host.ask_for_claim()?;
        }
        if claim == Some(Claim::SameHost) {
            host.accept_as_same(&diagnosis).await?;
            diagnosis = host.diagnose(Scope::Fleet(&self.servers(token.as_ref()))).await?;
        }
        let needs_token = claim == Some(Claim::NewHost)
            || host.needs_token(&diagnosis.state)
            || (self.coordinator && !host.is_coordinator());
        if token.is_none() && needs_token && self.token.is_none() && self.token_file.is_none() {
            if stdin().is_terminal() {
                remark!(
                    "`sudo netguard token create` on a coordinator prints a token, and `sudo netguard hosts replace NAME` one for an existing name."
                );
            }
            token = read_token(None, None, true)?;
        }
        anyhow::ensure!(token.is_some() || claim != Some(Claim::NewHost), NO_TOKEN);
        if token.is_none() && (needs_token || diagnosis.state.may_be_copy()) {
            return self.start_without_token(host, &diagnosis.state).await;
        }
        let servers = self.servers(token.as_ref());
        let plan = Plan::make(&self, &host, &diagnosis, claim, token, servers).await?;
        match self.carry_out(host, &diagnosis, plan).await {
            Ok(()) => Ok(()),
            Err(error) => Err(self.with_diagnosis(error, &diagnosis.state).await),
        }
    }

    /// Returns the coordinators that the command names.
    fn servers(&self, token: Option<&EnrolmentCredential>) -> Vec<String> {
        match &self.server {
            Some(server) => vec![server.clone().with_bound_port(7443).to_string()],
            None => token.map(|token| token.servers().to_vec()).unwrap_or_default(),
        }
    }

    /// Starts what can run on a host that needs a token or an answer, and fails with the remedy.
    async fn start_without_token(&self, host: Host, state: &State) -> anyhow::Result<()> {
        let is_new = *state == State::New || host.is_alone() || state.is_healthy();
        anyhow::ensure!(!is_new && (host.needs_token(state) || state.may_be_copy()), NO_TOKEN);
        let mut setup = Setup::begin(host, &self.options)?;
        setup.enter().await?;
        setup.launch_all().await?;
        remark!("The roles that can run with the present identity are started.");
        Err(setup.host.advice(state).into())
    }

    /// Returns the remedy in place of an error, if the attempt has shown what is wrong. Only a start shows the state of a log.
    async fn with_diagnosis(&self, error: anyhow::Error, before: &State) -> anyhow::Error {
        let Ok(host) = Host::find(&self.options.place, None) else { return error };
        match host.diagnose(Scope::Local).await {
            Ok(Diagnosis { state, .. }) if state.has_unfit_coordinator() && state.name() != before.name() => {
                host.advice(&state).into()
            }
            _ => error,
        }
    }

    async fn carry_out(&self, host: Host, diagnosis: &Diagnosis, plan: Plan) -> anyhow::Result<()> {
        let mut setup = Setup::begin(host, &self.options)?;
        setup.intent = plan.intent;
        if let Some(name) = &plan.name {
            setup.name.clone_from(name);
        }
        let was_alone = setup.host.is_alone();
        if was_alone {
            setup.prepare(Role::Sensor).await?;
            self.enrol_beside(&mut setup, &plan).await?;
            // Its agents have their new identities by now, or get them from its coordinator.
            setup.intent = if plan.coordinator == Coordinator::New { plan.intent } else { Intent::Keep };
        }
        setup.enter().await?;
        setup.prepare(Role::Sensor).await?;
        setup.prepare(Role::Responder).await?;
        match plan.coordinator {
            Coordinator::Kept => {
                let is_stranded = !diagnosis.answers.silent.is_empty() && setup.host.lost_address().is_some();
                if is_stranded && self.options.address.is_some() && self.server.is_none() {
                    return setup.move_first().await;
                }
                if plan.intent == Intent::Replace {
                    setup.host.accept_as_same(diagnosis).await?;
                }
                if let Some(other) = self.server.as_ref().filter(|_| !setup.host.is_joining()) {
                    setup.seed(other).await?;
                }
                setup.remind_of_coordinators()?;
                setup.choose_addresses(None).await?;
            }
            Coordinator::New if was_alone => drop(setup.choose_addresses(None).await?),
            Coordinator::New => without_coordinator(&mut setup, &plan, join_coordinator).await?,
            Coordinator::None => {
                without_coordinator(&mut setup, &plan, async |setup, plan| {
                    self.join_agents(setup, plan).await
                })
                .await?;
                return start_member(setup).await;
            }
        }
        if let Err(error) = setup.start_coordinator().await {
            if setup.host.is_joining() && setup.add_agents_through(&plan.servers).await.is_ok() {
                remark!(
                    "Until it is a coordinator, this host is protected as an ordinary host of the fleet."
                );
            }
            return Err(error);
        }
        setup.finish(" It is one of its coordinators.", json!({})).await
    }

    /// Enrols the sensor and the responder where that is needed, and makes them use a coordinator that answers.
    async fn join_agents(&self, setup: &mut Setup<'_>, plan: &Plan) -> anyhow::Result<()> {
        let was_coordinator = setup.host.has(Role::Coordinator)?;
        let is_cut_off = was_coordinator || setup.host.check(Role::Responder).await.is_err();
        let server = match address::reach(&plan.servers).await {
            Ok((server, _)) => Some(server),
            // The addresses in an old token do not matter to a member.
            Err(_) if self.server.is_none() && !setup.needs_identity(Role::Responder, None).await? => None,
            Err(error) => return Err(error),
        };
        let mut was_another = false;
        for role in [Role::Sensor, Role::Responder] {
            // The first use of a token from `hosts replace` ends all other identities of the host.
            let is_replaced =
                setup.intent == Intent::Replace && (role == Role::Sensor || plan.is_other_fleet);
            if is_replaced || setup.needs_identity(role, server).await? {
                was_another |= setup.host.has(role)?;
                let (token, server) = plan.token.clone().zip(server).context(NO_TOKEN)?;
                setup.enrol(role, server, token).await.map_err(with_remedies)?;
            }
        }
        if was_another || was_coordinator {
            setup.give_up(&[Role::Relay, Role::Console, Role::Decoy, Role::Coordinator]).await?;
        }
        setup.remark_typed_name();
        let is_needed = self.server.is_some() || is_cut_off && plan.token.is_some();
        match server {
            Some(server) if is_needed => setup.point_to(server).await,
            _ => setup.remind_of_coordinators(),
        }
    }
}

async fn start_member(mut setup: Setup<'_>) -> anyhow::Result<()> {
    setup.enter().await?;
    setup.enable();
    setup.launch_all().await?;
    for role in [Role::Responder, Role::Sensor] {
        setup.start(role).await?;
    }
    setup.add_roles(&setup.host.optional_roles()?).await;
    setup.finish("", json!({})).await
}

/// Enrols this host while the coordinator that it gives up is stopped. That proves that the fleet has a majority without it.
async fn without_coordinator(
    setup: &mut Setup<'_>,
    plan: &Plan,
    enrol: impl AsyncFnOnce(&mut Setup<'_>, &Plan) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let service = setup.host.service(Role::Coordinator);
    let was_running = setup.host.has(Role::Coordinator)? && service.pid().is_some();
    if setup.host.has(Role::Coordinator)? {
        service.stop().await?;
    }
    let enrolled = enrol(setup, plan).await;
    if enrolled.is_err() && was_running {
        service.launch().await?;
    }
    enrolled
}

async fn join_coordinator(setup: &mut Setup<'_>, plan: &Plan) -> anyhow::Result<()> {
    let ticket = plan.token.clone().context(NO_TOKEN)?;
    let (server, own) = address::reach(&plan.servers).await?;
    let (guess, had_one) = (Some(address::parse(&own.to_string())?), setup.host.has(Role::Coordinator)?);
    // The addresses of a former coordinator change only after the fleet has accepted its successor.
    let addresses =
        if had_one { setup.next_addresses(guess)? } else { setup.choose_addresses(guess).await? };
    let [advertise_agents, advertise_peers] = addresses.clone();
    let data_dir = setup.host.directory(Role::Coordinator)?;
    let settings =
        JoinSettings { data_dir, server: server.to_owned(), ticket, advertise_agents, advertise_peers };
    if let Some(aside) = join_in_place(settings).await.map_err(with_remedies)? {
        remark!("The former files of the coordinator are kept in {}.", aside.display());
    }
    if plan.intent == Intent::NewHost || setup.host.is_other_machine()? || plan.is_other_fleet {
        setup.mark_identities()?;
    }
    if had_one {
        setup.adopt_addresses(&addresses).await?;
        // The agents may be connected to other former coordinators.
        setup.host.stop_roles().await?;
    }
    Ok(())
}

fn with_remedies(refusal: anyhow::Error) -> anyhow::Error {
    anyhow::anyhow!(
        "{refusal:#}\n`sudo netguard init --tokens` on a coordinator prints new tokens, one for hosts and one for coordinators. --name NAME gives this host another name."
    )
}
