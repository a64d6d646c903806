//! Removes, renames, replaces and labels hosts, with all their programs.

use super::{
    Service,
    error::ServiceError,
    renamed_hosts,
    text::escape_input,
    tokens::{TokenOrder, TokenRole},
    writer::{ChangeContext, Written},
};
use crate::{caller::Caller, single_host};
use netguard_cluster::{members, raft::Consensus};
use netguard_core::{
    identity::{Role, SpiffeId},
    trace::TraceParent,
};
use netguard_daemon::identity::JoinToken;
use netguard_ledger::{Actor, Command, DecoyCommand, HostCommand, Outcome, RequestId, TokenId};
use netguard_proto::v1;
use std::time::Duration;
use tokio::time::timeout;

/// Longest wait until this coordinator learns of a change of the members: several elections.
const MEMBERS_KNOWN_WITHIN: Duration = Duration::from_secs(5);
/// The tokens for its decoy that a host can have in the ledger, which has a limit for all tokens.
const MAX_DECOY_TOKENS: usize = 16;

impl Service {
    pub(crate) async fn remove_host(
        &self,
        by: ChangeContext,
        request: v1::RemoveHostRequest,
    ) -> Result<Written, ServiceError> {
        let v1::RemoveHostRequest { name } = request;
        let (coordinators, mut notes) = (self.coordinators_on(&name), Vec::new());
        if coordinators.is_empty() && self.ledger().generation(&name) == 0 {
            self.check_exists(&name)?;
        }
        self.refuse_single_host(&name)?;
        // A refusal must come before a coordinator is removed.
        self.on_copy().change_host(by.clone(), &name, HostCommand::Remove).await?;
        for id in coordinators {
            self.check_removal(id, &name)?;
            if self.copy.is_none() {
                self.remove_coordinator(by.clone(), v1::RemoveCoordinatorRequest { id }).await?;
            }
            notes.push(format!("its coordinator {id} is removed too"));
        }
        notes.push("its name is free. If the machine still exists, `netguard leave` there removes its rules and data".to_owned());
        Ok(Written { notes, ..self.change_host(by, &name, HostCommand::Remove).await? })
    }

    fn check_removal(&self, id: u64, name: &str) -> Result<(), ServiceError> {
        let view = self.shared.consensus.cluster().borrow().clone();
        let others = || view.voters.iter().filter(|voter| **voter != id);
        if others().filter(|voter| view.live.contains(voter)).count() * 2 <= others().count() {
            return Err(ServiceError::precondition(format!(
                "without {name}, no majority of the coordinators would run: add one, or remove those that are down first"
            )));
        }
        if id == view.node_id {
            return Err(ServiceError::precondition(format!(
                "{name} has the coordinator that answers: run `netguard leave` there, or this command on another coordinator"
            )));
        }
        Ok(())
    }

    pub(crate) async fn rename_host(
        &self,
        by: ChangeContext,
        request: v1::RenameHostRequest,
    ) -> Result<Written, ServiceError> {
        let v1::RenameHostRequest { name, to } = request;
        let (ledger, fleet) = (self.ledger(), self.fleet().await);
        let is_repeated = ledger
            .renamed(&name, ledger.generation(&name).saturating_sub(1))
            .is_some_and(|(new, _)| *new == to);
        if !is_repeated {
            self.check_exists(&name)?;
        }
        self.refuse_single_host(&name)?;
        // Coordinators also make the tokens of the agents in their own process.
        let is_node = self.shared.pipeline.cluster_map().borrow().nodes().any(|node| node.name == name);
        for agent in ledger.agents_named(&name).filter(|agent| agent.revoked.is_none()) {
            let why = match fleet.get(agent.role, &name).filter(|live| live.connected) {
                _ if is_node && crate::deleted_nodes::joined_as_pod(&ledger, agent) => {
                    "has the name of its Kubernetes node"
                }
                None => "has to be connected for this",
                Some(_) => continue,
            };
            return Err(ServiceError::precondition(format!("the {} of {name} {why}", agent.role)));
        }
        let rename = HostCommand::Rename { to: to.clone() };
        let trial = self.on_copy();
        trial.change_host(by.clone(), &name, rename.clone()).await?;
        let renamed = trial.ledger();
        renamed_hosts::check_renaming(&ledger, &renamed, &name, &to)?;
        let mut notes = vec![format!(
            "earlier events keep the name {name}: change it in silences, channels and the fleet's file"
        )];
        if renamed.policy_version() != ledger.policy_version() {
            notes.push(format!("the groups that listed {name} list {to} now, so their access rules follow"));
        }
        Ok(Written { notes, ..self.change_host(by, &name, rename).await? })
    }

    pub(crate) async fn replace_host(
        &self,
        by: ChangeContext,
        request: v1::ReplaceHostRequest,
    ) -> Result<v1::CreateTokenResponse, ServiceError> {
        let v1::ReplaceHostRequest { name, ttl_seconds, agents_only } = request;
        // A host that was removed can come back under its name.
        if self.ledger().generation(&name) == 0 && self.coordinators_on(&name).is_empty() {
            self.check_exists(&name)?;
        }
        self.refuse_single_host(&name)?;
        let had_coordinator =
            !self.coordinators_on(&name).is_empty() || self.ledger().has_lost_coordinator(&name);
        // A coordinator replaces the agents of its host by itself.
        let is_for_coordinator = had_coordinator && !agents_only;
        let order = TokenOrder {
            role: if is_for_coordinator { TokenRole::Only(Role::Coordinator) } else { TokenRole::Host },
            name: (!is_for_coordinator).then(|| name.clone()),
            ttl_seconds,
            uses: 1,
            ephemeral: false,
            replaces: Some(name.clone()),
        };
        let new = self.issue_token(by, order).await?;
        if is_for_coordinator {
            return Ok(v1::CreateTokenResponse { command: format!("{} --name {name}", new.command), ..new });
        }
        Ok(new)
    }

    pub(crate) async fn label_host(
        &self,
        by: ChangeContext,
        request: v1::LabelHostRequest,
    ) -> Result<Written, ServiceError> {
        let name = single_host::resolve(&self.ledger(), request.name);
        let absent = self.check_exists(&name).is_err().then(|| format!("no host has the name {name} yet"));
        if !request.ahead && self.ledger().labels_of(&name).is_empty() {
            self.check_exists(&name)?;
        }
        let command = match request.coordinator {
            0 => HostCommand::Label(request.labels.into_iter().collect()),
            node if self.shared.consensus.cluster().borrow().addresses.contains_key(&node) => {
                HostCommand::Coordinator { node }
            }
            node => return Err(ServiceError::not_found(format!("there is no coordinator {node}"))),
        };
        Ok(Written { notes: Vec::from_iter(absent), ..self.change_host(by, &name, command).await? })
    }

    pub(crate) async fn list_labels(
        &self,
        _: &Caller,
        _: v1::ListLabelsRequest,
    ) -> Result<v1::ListLabelsResponse, ServiceError> {
        let ledger = self.ledger();
        let hosts = ledger.labels().map(|(name, labels)| v1::HostLabels {
            name: name.clone(),
            labels: labels.clone().into_iter().collect(),
        });
        Ok(v1::ListLabelsResponse { hosts: hosts.collect() })
    }

    async fn change_host(
        &self,
        by: ChangeContext,
        name: &str,
        command: HostCommand,
    ) -> Result<Written, ServiceError> {
        let name = netguard_proto::convert::name("the name of a host", name.to_owned())?;
        let done = match &command {
            HostCommand::Label(labels) if labels.values().any(String::is_empty) => {
                let words = labels.iter().map(|(key, value)| match value.as_str() {
                    "" => format!("no label {key}"),
                    value => format!("the label {key}={value}"),
                });
                format!("{name} has {}", words.collect::<Vec<_>>().join(", "))
            }
            command => command.describe(&name),
        };
        let in_words = |outcome: &Outcome| {
            if *outcome == Outcome::Unchanged { format!("nothing changes: {done}") } else { done }
        };
        self.writer("host.change", by).commit_and_describe(Command::Host { name, command }, in_words).await
    }

    fn coordinators_on(&self, name: &str) -> Vec<u64> {
        coordinators_on(&self.shared.consensus, name)
    }

    fn check_exists(&self, name: &str) -> Result<(), ServiceError> {
        let missing = || {
            ServiceError::not_found(format!(
                "there is no host {}: `netguard hosts` lists them",
                escape_input(name)
            ))
        };
        self.ledger().host_agents(name).next().map(drop).ok_or_else(missing)
    }

    /// Errors: `netguard run` runs there, and would enrol its agents again at its next start.
    fn refuse_single_host(&self, name: &str) -> Result<(), ServiceError> {
        let is_alone = self.shared.pipeline.agents().components().settings_file().is_some();
        if is_alone && single_host::own_name(&self.ledger()) == Some(name) {
            return Err(ServiceError::precondition(format!(
                "{name} runs all programs as `netguard run`: `host_name` in its settings renames it, and `netguard leave` removes it"
            )));
        }
        Ok(())
    }
}

fn coordinators_on(consensus: &Consensus, name: &str) -> Vec<u64> {
    let (ledger, view) = (consensus.ledger(), consensus.cluster().borrow().clone());
    view.addresses
        .keys()
        .copied()
        .filter(|id| members::host_of(&ledger, &view.addresses, *id).as_deref() == Some(name))
        .collect()
}

/// Removes the host of the caller. Only a responder may, since only root can read its key.
pub(crate) async fn leave(
    consensus: &Consensus,
    caller: SpiffeId,
) -> Result<v1::LeaveResponse, ServiceError> {
    // The host may have just removed its coordinator through another member than this one.
    let mut view = consensus.cluster();
    let without_coordinator = async {
        while !coordinators_on(consensus, &caller.id).is_empty() {
            view.changed().await.ok()?;
        }
        Some(())
    };
    if caller.role != Role::Responder
        || timeout(MEMBERS_KNOWN_WITHIN, without_coordinator).await != Ok(Some(()))
    {
        return Err(ServiceError::precondition(
            "only the responder of a host without a coordinator can remove it",
        ));
    }
    let command = Command::Host { name: caller.id.clone(), command: HostCommand::Remove };
    consensus
        .propose(RequestId(rand::random()), Actor::Identity(caller), TraceParent::default(), command)
        .await?
        .outcome?;
    Ok(v1::LeaveResponse { is_removed: true })
}

/// Creates a token for a decoy on the host of a responder, or removes that decoy. The token of the host has allowed one too.
pub(crate) async fn set_decoy(
    consensus: &Consensus,
    caller: SpiffeId,
    request: v1::SetDecoyRequest,
    pin: [u8; 32],
) -> Result<v1::SetDecoyResponse, ServiceError> {
    let ledger = consensus.ledger();
    let decoy = caller.id.clone();
    let mut response = v1::SetDecoyResponse::default();
    let command = if request.is_wanted {
        let creator = caller.to_string();
        if ledger.tokens().filter(|token| token.created_by == creator).count() >= MAX_DECOY_TOKENS {
            return Err(ServiceError::precondition(
                "this host has added a decoy too often: enrol it with a token of `netguard token create --role decoy`",
            ));
        }
        let token = JoinToken::generate(pin)
            .ok_or_else(|| ServiceError::internal("the operating system returned no random numbers"))?;
        response.token = token.to_string();
        Command::TokenCreate {
            id: TokenId(token.id),
            secret_sha256: token.secret_hash(),
            role: Role::Decoy,
            name: Some(decoy),
            ttl_seconds: 60,
        }
    } else if ledger.agent(Role::Decoy, &decoy).is_some_and(|agent| agent.revoked.is_none()) {
        Command::Decoy(Box::new(DecoyCommand::Remove { decoy }))
    } else {
        return Ok(response);
    };
    consensus
        .propose(RequestId(rand::random()), Actor::Identity(caller), TraceParent::default(), command)
        .await?
        .outcome?;
    Ok(response)
}
