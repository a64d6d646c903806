//! Enrols a host that is protected alone. It goes on working until the fleet has accepted it.

use super::{Coordinator, Join, NO_TOKEN, Plan, with_remedies};
use crate::fleet::{address, host::Host, question::is_agreed, record::Pending, setup::Setup};
use anyhow::Context as _;
use netguard_client::enrolment::enrol_client;
use netguard_cluster::{
    node::Node,
    setup::{JoinSettings, join_as_member},
    wall_clock::now,
};
use netguard_coordinator::single_host::LOCAL;
use netguard_core::{content::ContentDigest, identity::Role};
use netguard_daemon::{identity::Identity, ownership::create_private_dir, remark};
use std::{
    io::{IsTerminal as _, stdin},
    path::Path,
};

impl Join {
    /// Gets the identities for the fleet, and records that they are to replace the present ones.
    pub(super) async fn enrol_beside(&self, setup: &mut Setup<'_>, plan: &Plan) -> anyhow::Result<()> {
        let (token, servers) = (plan.token.clone().context(NO_TOKEN)?, &plan.servers);
        anyhow::ensure!(
            setup.name != LOCAL,
            "this machine has no name that distinguishes it from others: give it one with --name"
        );
        let own_pin = setup.host.fleet_identity().map(|identity| identity.ca_spki_sha256()).transpose()?;
        anyhow::ensure!(
            own_pin != Some(token.ca_spki_sha256()),
            "this host has created the token itself: `netguard init` lets others join it"
        );
        setup.host.service(Role::Sensor).check_stoppable()?;
        let (server, own) = address::reach(servers).await?;
        remark!("{}", describe_changes(&setup.host, plan)?);
        anyhow::ensure!(
            self.yes || !stdin().is_terminal() || is_agreed("Join the fleet?")?,
            "nothing was changed"
        );

        let data_dir = setup.host.record.data_dir.clone();
        let staged =
            data_dir.join(format!("joining-{:.16}", ContentDigest::of(&token.ca_spki_sha256()).to_string()));
        if plan.coordinator == Coordinator::New {
            let addresses = setup.new_addresses(Some(address::parse(&own.to_string())?))?;
            setup.host.set_addresses(&addresses)?;
            let [advertise_agents, advertise_peers] = addresses;
            let data_dir = staged.join("coordinator");
            if Node::load(&data_dir).is_err() {
                let settings = JoinSettings {
                    data_dir,
                    server: server.to_owned(),
                    ticket: token,
                    advertise_agents,
                    advertise_peers,
                };
                join_as_member(&settings).await.map_err(|error| with_remedies(error.into()))?;
            }
        } else {
            for role in [Role::Sensor, Role::Responder] {
                let directory = staged.join(role.name()).join("identity");
                let enrolled = match Identity::load(&directory) {
                    Ok(earlier) => Ok(earlier),
                    Err(_) => enrol_client(server, token.clone(), role, Some(&setup.name), &directory).await,
                };
                setup.name = enrolled
                    .with_context(|| format!("this host cannot join as {}", setup.name))
                    .map_err(with_remedies)?
                    .spiffe
                    .id;
            }
        }
        let aside = data_dir.join(format!("before-joining-{}", now().as_secs()));
        create_private_dir(&aside)?;
        match save(&setup.host, &aside).await {
            Ok(()) => {
                remark!("{} has a backup of the time alone, and its rules in fleet.yaml.", aside.display())
            }
            Err(_) => remark!("{} has the data and the daily backups of the time alone.", aside.display()),
        }
        setup.host.record.pending = Some(Pending::Join { staged, aside });
        Ok(())
    }
}

fn describe_changes(host: &Host, plan: &Plan) -> anyhow::Result<String> {
    let mut text = format!(
        "This host is protected alone, and keeps its settings in {}.\n\
             Its own blocks, allowlist, access rules, policy, feeds, packs and users end, and those of the fleet take their place. \
             If the fleet only simulates its decisions, so does this host.",
        host.record.sources.file.display()
    );
    if plan.coordinator == Coordinator::None {
        text += "\nIts web console ends, since the coordinators serve that of the fleet.";
        text.extend(host.describe_coordinator_settings()?.map(|unused| format!("\n{unused}")));
    }
    Ok(text)
}

async fn save(host: &Host, aside: &Path) -> anyhow::Result<()> {
    host.service(Role::Coordinator).pid().context("it does not run")?;
    let admin = host.admin().await?;
    admin.run(&["snapshot", "save", &aside.join("alone.backup").to_string_lossy()]).await?;
    admin.run(&["config", "export", &aside.join("fleet.yaml").to_string_lossy()]).await.map(drop)
}
