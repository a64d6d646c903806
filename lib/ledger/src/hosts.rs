//! Hosts as a whole: their labels, and the changes that concern all their agents. Since version 6.
//!
//! Invariant: a name is free as soon as its host is removed, replaced or renamed. Its generation rises then, and certificates of an
//! earlier generation no longer stand for it.

use super::{
    Actor, Agent, CountedToken, Join, Ledger, MAX_AGENTS, Outcome, RENEWAL_GRACE, Refusal, TokenId,
    context::{Context, check_name},
};
use netguard_core::{identity::Role, policy::Labels, time::Timestamp};
use rpds::RedBlackTreeMapSync;
use serde::Serialize;
use std::collections::BTreeSet;

/// The roles that have the name of their host.
const ROLES: [Role; 5] = [Role::Sensor, Role::Responder, Role::Decoy, Role::Relay, Role::Console];

const MAX_LABELS: usize = 32;

/// The most renamings that a certificate follows. It is renewed after the first.
const MAX_RENAMINGS: usize = 8;

#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Hosts {
    pub(crate) labels: RedBlackTreeMapSync<String, Labels>,
    pub(crate) former: RedBlackTreeMapSync<String, FormerHolder>,
    /// The token whose first use replaces the host.
    pub(crate) replacements: RedBlackTreeMapSync<String, TokenId>,
    pub(crate) coordinators: RedBlackTreeMapSync<u64, String>,
    /// The hosts whose coordinators a recovery has given up, and that have had none since.
    pub(crate) lost_coordinators: BTreeSet<String>,
}

/// The last machine that has lost a name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FormerHolder {
    pub(crate) generation: u64,
    /// The log index at which it lost the name.
    pub(crate) next_generation: u64,
    /// Its new name, with the generation of that.
    pub(crate) renamed: Option<(String, u64)>,
    /// When no earlier certificate can be renewed any more.
    pub(crate) kept_until: Timestamp,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub enum HostCommand {
    Remove,
    Rename {
        to: String,
    },
    /// Creates the token with which another machine takes its place.
    Replace(Box<CountedToken>),
    /// Sets labels, and removes those with an empty value. The host need not have joined yet.
    Label(Labels),
    /// Records that a coordinator runs on it.
    Coordinator {
        node: u64,
    },
}

impl HostCommand {
    pub(super) const fn action(&self) -> &'static str {
        match self {
            Self::Remove => "host.remove",
            Self::Rename { .. } => "host.rename",
            Self::Replace(_) => "host.replace",
            Self::Label(_) => "host.label",
            Self::Coordinator { .. } => "host.coordinator",
        }
    }

    /// Describes the change for the audit trail and the events.
    #[must_use]
    pub fn describe(&self, name: &str) -> String {
        match self {
            Self::Remove => format!("{name} is removed from the fleet"),
            Self::Rename { to } => format!("{name} has the name {to} now"),
            Self::Replace(token) => format!("{name} can be replaced with token {}", token.id),
            Self::Label(labels) => {
                let pairs: Vec<_> = labels
                    .iter()
                    .take(MAX_LABELS)
                    .map(|(key, value)| format!("{key:.63}={value:.63}"))
                    .collect();
                format!("{name} is labelled {}", pairs.join(" "))
            }
            Self::Coordinator { node } => format!("{name} runs coordinator {node}"),
        }
    }
}

impl Ledger {
    /// Iterates over all agents of a host, including revoked ones.
    pub fn host_agents(&self, name: &str) -> impl Iterator<Item = &Agent> {
        ROLES.into_iter().filter_map(move |role| self.agent(role, name))
    }

    /// Returns whether an actor is the responder of a host that is not ephemeral.
    #[must_use]
    pub fn is_lasting_responder(&self, actor: &Actor) -> bool {
        let Actor::Identity(identity) = actor else { return false };
        identity.role == Role::Responder
            && self.agent(identity.role, &identity.id).is_some_and(|agent| !agent.ephemeral)
    }

    #[must_use]
    pub fn labels_of(&self, name: &str) -> &Labels {
        self.hosts.labels.get(name).unwrap_or(const { &Labels::new() })
    }

    pub fn labels(&self) -> impl Iterator<Item = (&String, &Labels)> {
        self.hosts.labels.iter()
    }

    #[must_use]
    pub fn host_of_coordinator(&self, node: u64) -> Option<&str> {
        self.hosts.coordinators.get(&node).map(String::as_str)
    }

    /// Returns whether a recovery has given up the coordinator of this host, which has had none since.
    #[must_use]
    pub fn has_lost_coordinator(&self, name: &str) -> bool {
        self.hosts.lost_coordinators.contains(name)
    }

    /// Records the hosts whose coordinators a recovery gives up. Earlier versions cannot store them.
    pub fn record_lost_coordinators(&mut self, hosts: Vec<String>) {
        if self.version() >= 6 {
            self.hosts.lost_coordinators.extend(hosts);
        }
    }

    /// Returns the host that this token was created to replace.
    #[must_use]
    pub fn host_replaced_with(&self, token: TokenId) -> Option<&str> {
        self.hosts.replacements.iter().find(|(_, id)| **id == token).map(|(name, _)| name.as_str())
    }

    /// Returns the generation that a certificate for this name must have. It is 0 unless a machine has lost the name.
    #[must_use]
    pub fn generation(&self, name: &str) -> u64 {
        self.hosts.former.get(name).map_or(0, |former| former.next_generation)
    }

    /// Returns the present name and generation of a certificate's holder, if it was renamed.
    #[must_use]
    pub fn renamed(&self, name: &str, generation: u64) -> Option<&(String, u64)> {
        let follow = |name: &str, generation: u64| {
            let former = self.hosts.former.get(name)?;
            former
                .renamed
                .as_ref()
                .filter(|_| (former.generation..former.next_generation).contains(&generation))
        };
        std::iter::successors(follow(name, generation), |(name, generation)| follow(name, *generation))
            .take(MAX_RENAMINGS)
            .last()
    }

    /// Returns the name of the host that had this one last, if it was renamed and still exists.
    #[must_use]
    pub fn present_name(&self, former: &str) -> Option<&str> {
        let (name, generation) = self.renamed(former, self.generation(former).checked_sub(1)?)?;
        let exists = self.generation(name) == *generation && self.host_agents(name).next().is_some();
        exists.then_some(name)
    }

    pub(super) fn change_host(
        &mut self,
        context: &mut Context<'_>,
        name: &str,
        command: &HostCommand,
    ) -> Result<Outcome, Refusal> {
        check_name("a host's name", name)?;
        let before = self.hosts.clone();
        match command {
            HostCommand::Remove => {
                self.free_name(context.now, name, None);
                self.hosts.labels.remove_mut(name);
                self.hosts.lost_coordinators.remove(name);
            }
            HostCommand::Rename { to } => self.rename_host(context, name, to)?,
            HostCommand::Replace(token) => {
                let created = self.counted_token_create(context, token)?;
                self.hosts.replacements.insert_mut(name.to_owned(), token.id);
                return Ok(created);
            }
            HostCommand::Label(labels) => self.label_host(name, labels)?,
            HostCommand::Coordinator { node } => {
                self.hosts.coordinators.insert_mut(*node, name.to_owned());
                self.hosts.lost_coordinators.remove(name);
            }
        }
        let state = |hosts: &Hosts| {
            (hosts.labels.get(name).cloned(), hosts.former.get(name).cloned(), hosts.coordinators.clone())
        };
        Ok(if state(&before) == state(&self.hosts) { Outcome::Unchanged } else { Outcome::Done })
    }

    /// Removes the former machine when its replacement first joins.
    pub(super) fn make_room_for(&mut self, now: Timestamp, join: &Join) {
        if self.hosts.replacements.get(&join.agent) == Some(&join.token) {
            self.free_name(now, &join.agent, None);
        }
    }

    fn free_name(&mut self, now: Timestamp, name: &str, renamed: Option<(String, u64)>) {
        self.hosts.replacements.remove_mut(name);
        let Some(last_expiry) = self.host_agents(name).map(|agent| agent.certificate_expires_at).max() else {
            return;
        };
        let earlier = self.hosts.former.get(name).map(|former| former.kept_until).unwrap_or_default();
        // A day more than the grace covers clocks that differ.
        let kept_until = earlier.max(last_expiry.max(now).saturating_add(RENEWAL_GRACE + RENEWAL_GRACE / 14));
        let former = FormerHolder {
            generation: self.generation(name),
            next_generation: self.log_index,
            renamed,
            kept_until,
        };
        for (ended, _) in self.hosts.former.clone().iter().filter(|(_, former)| former.kept_until < now) {
            // A file with the policy may have the former name of a host for as long as that exists.
            if self.version() < 8 || self.present_name(ended).is_none() {
                self.hosts.former.remove_mut(ended);
            }
        }
        self.hosts.former.insert_mut(name.to_owned(), former);
        ROLES.into_iter().for_each(|role| self.remove_agent(role, name));
    }

    fn rename_host(&mut self, context: &Context<'_>, name: &str, to: &str) -> Result<(), Refusal> {
        check_name("a host's name", to)?;
        let agents: Vec<Agent> = self.host_agents(name).cloned().collect();
        if agents.is_empty() || name == to {
            return Ok(());
        }
        if self.host_agents(to).next().is_some() {
            return Err(Refusal::BadValue {
                what: "a host".to_owned(),
                takes: format!("a free name, but {to} exists"),
            });
        }
        if let Some(ports) = self.decoys.ports.get(name).cloned() {
            self.decoys.ports.insert_mut(to.to_owned(), ports);
        }
        if let Some(labels) = self.hosts.labels.get(name).cloned() {
            self.hosts.labels.remove_mut(name);
            self.hosts.labels.insert_mut(to.to_owned(), labels);
        }
        for (node, _) in self.hosts.coordinators.clone().iter().filter(|(_, host)| *host == name) {
            self.hosts.coordinators.insert_mut(*node, to.to_owned());
        }
        if self.hosts.lost_coordinators.remove(name) {
            self.hosts.lost_coordinators.insert(to.to_owned());
        }
        self.free_name(context.now, name, Some((to.to_owned(), self.generation(to))));
        agents.into_iter().for_each(|agent| self.registry.insert(Agent { id: to.to_owned(), ..agent }));
        self.rename_in_groups(context, name, to);
        Ok(())
    }

    fn label_host(&mut self, name: &str, changes: &Labels) -> Result<(), Refusal> {
        let mut labels = self.labels_of(name).clone();
        labels.extend(changes.clone());
        labels.retain(|_, value| !value.is_empty());
        labels.iter().flat_map(<[_; 2]>::from).try_for_each(|text| check_name("a label", text))?;
        if labels.len() > MAX_LABELS {
            return Err(Refusal::Full {
                what: format!("the list of labels of {name}"),
                limit: MAX_LABELS as u64,
            });
        }
        if labels.is_empty() {
            self.hosts.labels.remove_mut(name);
        } else if self.hosts.labels.size() < MAX_AGENTS || self.hosts.labels.contains_key(name) {
            self.hosts.labels.insert_mut(name.to_owned(), labels);
        } else {
            return Err(Refusal::Full {
                what: "the list of labelled hosts".to_owned(),
                limit: MAX_AGENTS as u64,
            });
        }
        Ok(())
    }
}
