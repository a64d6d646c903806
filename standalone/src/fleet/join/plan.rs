//! Decides what `netguard join` does, from the state of the host, the token and the options. Nothing is changed.

use super::Join;
use crate::fleet::{
    claim::Claim,
    diagnosis::Diagnosis,
    host::Host,
    setup::Intent,
    state::{Removed, Replaced, State},
};
use anyhow::Context as _;
use netguard_client::membership::token_purpose;
use netguard_core::identity::Role;
use netguard_daemon::{identity::EnrolmentCredential, remark};
use netguard_proto::v1::TokenPurpose;

#[derive(Debug)]
pub(super) struct Plan {
    pub(super) token: Option<EnrolmentCredential>,
    pub(super) servers: Vec<String>,
    pub(super) intent: Intent,
    /// The name that the host gets, unless it keeps its own.
    pub(super) name: Option<String>,
    pub(super) coordinator: Coordinator,
    /// Whether the present identities are from other authorities than the token.
    pub(super) is_other_fleet: bool,
}

/// The coordinator that the host has afterwards. A present one that is not kept moves aside.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Coordinator {
    None,
    Kept,
    New,
}

impl Plan {
    /// Errors: the token or the options do not fit this host.
    pub(super) async fn make(
        join: &Join,
        host: &Host,
        diagnosis: &Diagnosis,
        claim: Option<Claim>,
        token: Option<EnrolmentCredential>,
        servers: Vec<String>,
    ) -> anyhow::Result<Self> {
        let (state, known) = (&diagnosis.state, host.name().filter(|_| !host.is_alone()));
        let purpose = match (&token, servers.first()) {
            // The enrolment reports what is wrong with a token, if the host needs one.
            (Some(token), Some(server)) => token_purpose(token, server).await.unwrap_or_default(),
            _ => TokenPurpose::default(),
        };
        let replaced = Some(purpose.replaces).filter(|name| !name.is_empty());
        let own_fleet = host.fleet_identity().filter(|_| !host.is_alone());
        let is_other_fleet = match (&own_fleet, &token) {
            (Some(identity), Some(token)) => identity.ca_spki_sha256()? != token.ca_spki_sha256(),
            _ => false,
        };
        // A host that was off during a `ca rotate` has no fleet that would accept it.
        let is_accepted = diagnosis.answers.server.is_some() || state.is_healthy();
        if let Some(identity) = own_fleet.filter(|_| is_other_fleet && (is_accepted || replaced != known)) {
            let refusal = host.belongs_to(&identity.spiffe.cluster);
            return Err(refusal.context("the token is from another fleet, or from before a `ca rotate`"));
        }

        let has_lost_name = state.may_be_copy()
            || matches!(state, State::Replaced(Replaced::ByMachine) | State::Removed(Removed::Agents(_)));
        let (intent, name) = match (replaced, known) {
            (Some(replaced), Some(known)) if replaced != known && !has_lost_name => {
                anyhow::bail!(
                    "the token replaces {replaced}, but this host is {known}, and nothing was changed"
                )
            }
            // After its use, the identities that the fleet refuses show what is left to do.
            (Some(replaced), _) if !purpose.is_open => (Intent::Keep, Some(replaced)),
            (Some(replaced), _) => (Intent::Replace, Some(replaced)),
            (None, Some(known)) if token.is_some() => choose_name(join, host, state, claim, &known)?,
            (None, _) => (Intent::Keep, None),
        };
        // A fleet of one or two coordinators cannot admit a new one without the present one.
        let is_dispensable = host.other_coordinators().len() >= 2;
        let is_given_up = token.is_some()
            && !host.is_joining()
            && (intent == Intent::NewHost
                || state.has_unfit_coordinator()
                || is_other_fleet
                || (intent == Intent::Replace
                    && is_dispensable
                    && host.check(Role::Coordinator).await.is_err()));
        let is_wanted =
            join.coordinator || (purpose.is_for_coordinator && name.is_some() && intent != Intent::NewHost);
        let coordinator = match (host.is_coordinator() && !is_given_up, is_wanted) {
            (true, _) => Coordinator::Kept,
            (false, true) => Coordinator::New,
            (false, false) => Coordinator::None,
        };
        anyhow::ensure!(
            coordinator != Coordinator::None || !join.options.need_coordinator(),
            "--address, --listen-console and --mail are for coordinators: add --coordinator, or give them to `netguard init`"
        );
        let is_only_one = host.is_coordinator() && host.other_coordinators().is_empty();
        anyhow::ensure!(
            !(is_only_one && is_given_up && matches!(state, State::Moved { .. } | State::Coordinator)),
            "this is the only coordinator, and has all decisions and keys of the fleet, so nothing was changed. If its ids have changed, run `netguard join --same-host`"
        );
        Ok(Self { token, servers, intent, name, coordinator, is_other_fleet })
    }
}

/// Returns whether a host with an ordinary token joins as a new one, and its name if so.
fn choose_name(
    join: &Join,
    host: &Host,
    state: &State,
    claim: Option<Claim>,
    known: &str,
) -> anyhow::Result<(Intent, Option<String>)> {
    let is_taken = state.may_be_copy() || *state == State::Replaced(Replaced::ByMachine);
    let is_renamed = join.options.name.is_some() && !host.is_coordinator() && claim.is_none();
    if !(is_taken || is_renamed || claim == Some(Claim::NewHost)) {
        return Ok((Intent::Keep, None));
    }
    let proposed = || {
        (is_taken && claim == Some(Claim::NewHost) && join.options.name.is_none()).then(|| host.unused_name())
    };
    let name = join.options.new_name(host).filter(|name| name != known).or_else(proposed);
    // The command was repeated.
    if name.is_none() && !is_taken && join.options.name.is_some() {
        return Ok((Intent::Keep, None));
    }
    let name = name.with_context(|| {
        format!(
            "another machine has or had the name {known}, and nothing was changed. Give a copy its own with --new-host --name NAME, or run `netguard join --same-host`"
        )
    })?;
    remark!(
        "{known} stays in the fleet. If no other machine has that name, run `netguard hosts remove {known}`."
    );
    Ok((Intent::NewHost, Some(name)))
}
