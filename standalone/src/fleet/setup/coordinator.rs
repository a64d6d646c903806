//! The steps on a host that is a coordinator, which needs no token for its other roles.

use super::{Intent, Setup};
use crate::fleet::{address, host::AGENTS, mail, settings_file};
use anyhow::Context as _;
use netguard_cluster::node::{HostPort, Node};
use netguard_core::identity::Role;
use netguard_daemon::remark;
use serde_json::json;

const ROLE: Role = Role::Coordinator;

impl Setup<'_> {
    /// Settles and returns the addresses for agents and for coordinators: those of `--address`, or the present ones, or `guess`.
    pub(in crate::fleet) async fn choose_addresses(
        &mut self,
        guess: Option<HostPort>,
    ) -> anyhow::Result<[HostPort; 2]> {
        if self.host.is_alone() {
            return self.grow(guess).await;
        }
        self.enter().await?;
        self.prepare(ROLE).await?;
        let (present, chosen) = (self.present_addresses()?, self.next_addresses(guess)?);
        if present.as_ref() == Some(&chosen) {
            return Ok(chosen);
        }
        match present {
            Some(present) if self.host.has(ROLE)? => self.move_coordinator(&present, &chosen).await?,
            _ => self.use_addresses(&chosen, false).await?,
        }
        Ok(chosen)
    }

    fn present_addresses(&self) -> anyhow::Result<Option<[HostPort; 2]>> {
        let advertise = self.host.coordinator()?.advertise;
        let node = Node::load(&self.host.directory(ROLE)?).ok();
        let (agents, peers) = node.map(|node| (node.advertise_agents, node.advertise_peers)).unzip();
        Ok(advertise.agents.or(agents).zip(advertise.peers.or(peers)).map(<[_; 2]>::from))
    }

    /// Returns the addresses of `--address`, or the present ones if they are of use, or else those of `guess`. Nothing is changed.
    pub(in crate::fleet) fn next_addresses(&self, guess: Option<HostPort>) -> anyhow::Result<[HostPort; 2]> {
        let (exists, is_lost) = (self.host.has(ROLE)?, self.host.lost_address().is_some());
        // The settings of a copy, or of a host that has left, can have addresses of another machine.
        let is_usable = |[agents, _]: &[HostPort; 2]| match exists {
            true => !is_lost || guess.is_none(),
            false => agents.address().is_none() || address::is_own(agents),
        };
        match self.present_addresses()?.filter(is_usable) {
            Some(present) if self.options.address.is_none() => Ok(present),
            _ => self.new_addresses(guess),
        }
    }

    /// Lets a coordinator that is new, or is about to be, listen at its addresses.
    pub(in crate::fleet) async fn adopt_addresses(
        &mut self,
        addresses: &[HostPort; 2],
    ) -> anyhow::Result<()> {
        self.use_addresses(addresses, self.host.coordinator()?.advertise.agents.is_some()).await
    }

    /// Returns the addresses of `--address`, or else of `guess`.
    pub(in crate::fleet) fn new_addresses(&self, guess: Option<HostPort>) -> anyhow::Result<[HostPort; 2]> {
        let listen = self.host.coordinator()?.listen;
        let named = self.options.address.clone().or(guess);
        let named =
            named.context("this host has no address that others could reach: name one with --address")?;
        address::pair(&named, [listen.agents.port(), listen.peers.port()])
    }

    /// Opens the cluster of a host that is alone to others.
    async fn grow(&mut self, guess: Option<HostPort>) -> anyhow::Result<[HostPort; 2]> {
        let chosen = self.new_addresses(guess)?;
        self.host.set_addresses(&chosen)?;
        if self.host.name().is_some_and(|known| known != self.name) {
            self.set(ROLE, "host_name", json!(self.name)).await?;
            self.start(Role::Sensor).await?;
        }
        remark!("This single host becomes the first of a fleet, with its data and settings.");
        self.enter().await?;
        Ok(chosen)
    }

    /// Starts the coordinator, waits until it votes, and then sets up the other roles.
    pub(in crate::fleet) async fn start_coordinator(&mut self) -> anyhow::Result<()> {
        self.enter().await?;
        self.enable();
        let has_new_channel = self.apply_options().await?;
        self.launch_all().await?;
        self.start(ROLE).await?;
        let id = Node::load(&self.host.directory(ROLE)?)?.node_id;
        let admin = self.host.admin().await?;
        let votes = async || {
            let status = admin.json(&["status"]).await?;
            anyhow::ensure!(
                super::member(&status, id).is_some_and(|own| own["membership"] == "voter"),
                "it is no voter"
            );
            let is_raised =
                status["cluster_version"].as_u64() >= Some(netguard_ledger::PREVIOUS_VERSION.into());
            anyhow::ensure!(is_raised, "its ledger still has the version of an old release");
            Ok(())
        };
        self.wait_for(ROLE, votes).await?;
        self.remark_typed_name();
        self.take_over_name(&admin).await?;
        self.add_role(Role::Sensor).await?;
        self.add_role(Role::Responder).await?;
        self.claim_host(&admin, id).await?;

        self.add_roles(&self.host.optional_roles()?).await;
        self.enforce_if_set().await?;
        if has_new_channel {
            match netguard_relay::app::test_channel(self.host.relay()?, mail::CHANNEL, &self.name).await {
                Ok(_) => remark!("Sent a test message to {}.", self.options.mail.recipients.join(", ")),
                Err(error) => self.warnings.push(format!("the test message was not sent: {error:#}\nRepeat this command with another --smtp, or with --smtp-user, --smtp-fingerprint or --smtp-no-tls.")),
            }
        }
        Ok(())
    }

    /// Takes the name of this host from the agents that have it in the fleet, if those are away, or are this host's own.
    async fn take_over_name(&mut self, admin: &crate::admin::Admin) -> anyhow::Result<()> {
        let lacks_sensor = self.needs_identity(Role::Sensor, Some(&admin.server)).await?;
        let lacks_responder = self.needs_identity(Role::Responder, Some(&admin.server)).await?;
        // The fleet gives an agent a new identity only together with the others of its host.
        let is_damaged = |role| {
            self.host.identity_dir(role).is_ok_and(|found| found.is_some_and(|it| it.damage().is_some()))
        };
        if !(lacks_sensor
            || (lacks_responder && self.host.has(Role::Responder)?)
            || AGENTS.into_iter().any(is_damaged))
        {
            return Ok(());
        }
        let listed = admin.json(&["hosts", "--search", &self.name]).await?;
        let holder =
            listed["hosts"].as_array().into_iter().flatten().find(|host| host["name"] == self.name.as_str());
        let is_own = self.intent == Intent::Replace || !lacks_sensor || !lacks_responder;
        if holder.is_some_and(|host| {
            is_own || host["sensor"]["connected"] == false && host["responder"]["connected"] != true
        }) {
            remark!("This machine takes the place of the former {}.", self.name);
            let token = admin.run(&["hosts", "replace", &self.name, "--agents-only", "--ttl", "10m"]).await?;
            for role in [Role::Sensor, Role::Responder] {
                self.prepare(role).await?;
                self.enrol(role, &admin.server, token.parse()?).await?;
            }
        }
        Ok(())
    }

    /// Records the host of this coordinator, and removes the dead coordinator that it had before a reinstallation.
    async fn claim_host(&self, admin: &crate::admin::Admin, id: u64) -> anyhow::Result<()> {
        if !self.has_changed {
            return Ok(());
        }
        admin.run(&["hosts", "label", &self.name, "--coordinator", &id.to_string()]).await?;
        let status = admin.json(&["status"]).await?;
        for other in status["coordinators"].as_array().into_iter().flatten() {
            if other["host"] == self.name.as_str() && other["live"] == false {
                admin.run(&["coordinators", "remove", &other["id"].to_string()]).await?;
            }
        }
        Ok(())
    }

    /// Stores the options for the console and for mail. Returns whether the channel has changed.
    async fn apply_options(&mut self) -> anyhow::Result<bool> {
        if let Some(listen) = self.options.listen_console
            && self.host.console()?.listen != listen
        {
            let mut console = settings_file::get(&self.host.record.sources.file, "console")?
                .as_object()
                .cloned()
                .unwrap_or_default();
            console.insert("listen".to_owned(), json!(listen));
            self.set(Role::Console, "console", console.into()).await?;
        }
        if self.options.mail.recipients.is_empty() {
            return Ok(false);
        }
        let file = self.host.file_with(Role::Relay, "alerts");
        let alerts = self
            .options
            .mail
            .add_to(settings_file::get(&file, "alerts")?, &file.with_file_name("secrets"))?;
        self.set_in(&file, Role::Relay, "alerts", alerts).await
    }

    /// Protects a host whose own coordinator does not work yet.
    pub(in crate::fleet) async fn add_agents_through(&mut self, servers: &[String]) -> anyhow::Result<()> {
        let mut admin = self.host.admin().await?;
        address::reach(servers).await?.0.clone_into(&mut admin.server);
        for role in [Role::Sensor, Role::Responder] {
            self.add_role_as(&admin, role).await?;
        }
        Ok(())
    }

    pub(super) async fn add_role(&mut self, role: Role) -> anyhow::Result<()> {
        self.add_role_as(&self.host.admin().await?, role).await
    }

    async fn add_role_as(&mut self, admin: &crate::admin::Admin, role: Role) -> anyhow::Result<()> {
        self.prepare(role).await?;
        if self.needs_identity(role, Some(&admin.server)).await? {
            let mut create = vec!["token", "create", "--role", role.name(), "--uses", "1", "--ttl", "10m"];
            // The sensor has proven that the name is this host's, perhaps before the cluster recognised machines.
            if role != Role::Sensor {
                create.extend(["--name", &self.name]);
            }
            let token = admin.run(&create).await?;
            self.enrol(role, &admin.server, token.parse()?).await?;
        }
        self.start(role).await
    }
}
