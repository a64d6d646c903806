//! Keeps the restore of a backup from giving back access that was taken away after the backup.

use super::{Agent, IDS_PER_INCARNATION, Ledger, TokenState};
use crate::people::Person;
use netguard_core::{identity::Role, time::Timestamp};

/// The first versions that store these. A backup keeps its version, so that an earlier release can open it.
const ADMIN_CERTIFICATES_SINCE: u16 = 4;
const SECOND_FACTORS_SINCE: u16 = 5;
const FORMER_HOLDERS_SINCE: u16 = 6;

impl Ledger {
    /// Takes from this earlier state all access that the `present` state of the same cluster no longer grants.
    pub fn keep_revocations(&mut self, present: &Self) {
        self.keep_revoked_people(present);
        self.keep_revoked_agents(present);
        self.keep_closed_tokens(present);
        for (name, bouncer) in &self.bouncers.clone() {
            if present.bouncer(name).is_none_or(|now| now.key_sha256 != bouncer.key_sha256) {
                self.bouncers.remove_mut(name);
            }
        }
        // A certificate or a coordinator of the present must not pass for another one after the restore.
        if self.version() >= ADMIN_CERTIFICATES_SINCE {
            self.admins.certificates.clone_from(&present.admins.certificates);
        }
        self.registry.next_node_id = self.registry.next_node_id.max(present.registry.next_node_id);
    }

    /// Ends the API tokens, sessions and sign-in links, since it is unknown which of them were revoked after the backup.
    pub fn end_credentials(&mut self) {
        self.people.sessions = rpds::RedBlackTreeMapSync::default();
        self.people.tokens = rpds::RedBlackTreeMapSync::default();
        for (name, person) in &self.people.by_name.clone() {
            self.people.by_name.insert_mut(name.clone(), Person { link: None, ..person.clone() });
        }
    }

    /// Returns the earliest time to which this cluster went back in a recovery that `earlier` does not know.
    fn earliest_restore_after(&self, earlier: &Self) -> Option<Timestamp> {
        let is_later_first = |id: u64| id % IDS_PER_INCARNATION == 1 && id > earlier.registry.next_node_id;
        let recovered = self.agents().filter(|agent| agent.node_id.is_some_and(is_later_first));
        // A recovery enrols its coordinator at the time of the state that it begins with.
        recovered.map(|agent| agent.enrolled_at).min()
    }

    fn keep_revoked_people(&mut self, present: &Self) {
        let (earlier, went_back_to) = (self.people.clone(), present.earliest_restore_after(self));
        self.end_credentials();
        for then in earlier.iter() {
            let Some(now) = present.people.get(&then.name) else {
                if went_back_to.is_some_and(|time| then.created_at > time) {
                    // An earlier restore has forgotten this person, and with them whether they were removed.
                    let person = Person { is_disabled: true, link: None, ..then.clone() };
                    self.people.by_name.insert_mut(then.name.clone(), person);
                } else {
                    self.people.by_name.remove_mut(&then.name);
                }
                continue;
            };
            // A password or a second factor that was changed is revoked too, so the present ones stay.
            let person = Person {
                role: then.role.min(now.role),
                is_disabled: then.is_disabled || now.is_disabled,
                link: None,
                second_factor: now.second_factor.clone().filter(|_| self.version() >= SECOND_FACTORS_SINCE),
                ..now.clone()
            };
            self.people.by_name.insert_mut(then.name.clone(), person);
        }
        for (secret, session) in present.people.sessions() {
            if earlier.sessions.contains_key(secret) {
                self.people.sessions.insert_mut(*secret, session.clone());
            }
        }
        for (secret, token) in &present.people.tokens {
            if earlier.tokens.contains_key(secret) {
                self.people.tokens.insert_mut(*secret, token.clone());
            }
        }
    }

    fn keep_revoked_agents(&mut self, present: &Self) {
        let has_generations = self.version() >= FORMER_HOLDERS_SINCE;
        let earlier: Vec<_> = self.agents().filter(|agent| agent.role.is_agent()).cloned().collect();
        for then in earlier {
            // A host is removed or replaced by ending the generation of its name. One that a restore has forgotten returns.
            if present.generation(&then.id) > self.generation(&then.id) {
                match present.agent(then.role, &then.id).filter(|_| has_generations) {
                    Some(successor) => self.registry.insert(successor.clone()),
                    None => self.remove_agent(then.role, &then.id),
                }
            }
        }
        for (name, former) in present.hosts.former.iter().filter(|_| has_generations) {
            if former.next_generation > self.generation(name) {
                self.hosts.former.insert_mut(name.clone(), former.clone());
            }
        }
        // An admin is in the registry only after a revocation. The recovery revokes all coordinators.
        for revoked in present.agents().filter(|now| now.revoked.is_some() && now.role != Role::Coordinator) {
            let earlier =
                self.agent(revoked.role, &revoked.id).or(revoked.role.is_admin().then_some(revoked));
            if let Some(earlier) = earlier.cloned() {
                self.registry.insert(Agent { revoked: revoked.revoked.clone(), ..earlier });
            }
        }
    }

    fn keep_closed_tokens(&mut self, present: &Self) {
        for (id, then) in &self.registry.tokens.clone() {
            let now = present.token(*id);
            if let Some(token) = self.registry.tokens.get_mut(id) {
                token.uses = now.map_or(then.uses, |now| now.uses);
            }
            // The ledger forgets only tokens that are closed.
            let state = now.map_or(TokenState::Expired, |now| now.state.clone());
            let may_admit = matches!(then.state, TokenState::Open | TokenState::Used { .. });
            if may_admit && state != then.state {
                self.close_token(*id, state);
            }
        }
    }
}
