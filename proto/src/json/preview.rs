//! What a change would do.

use super::{Conversation, Decision, decisions::with_stopped, format_iso};
use crate::v1::{self, preview_request::Change};
use data_encoding::HEXLOWER;
use schemars::JsonSchema;
use serde::Serialize;
use std::fmt::Write as _;

shown! {
    /// What a change would do. Nothing was changed.
    #[derive(Debug, Default, Serialize, JsonSchema)]
    pub struct Preview from preview: v1::PreviewResponse where {
        let list = |list: Option<v1::PreviewedDecisions>| {
            let v1::PreviewedDecisions { decisions, count } = list.unwrap_or_default();
            PreviewedDecisions { count, decisions: with_stopped(decisions, &preview.stopped).collect() }
        };
    } {
        /// Why the cluster would refuse it.
        pub refused: Option<String> = Some(preview.refused).filter(|why| !why.is_empty()),
        /// Whether the same request was carried out before, so that it has no further effect.
        pub repeated: bool,
        /// Whether everything is already as the change wants it.
        pub unchanged: bool,
        /// The outcome, as the change itself returns it.
        pub outcome: String,
        pub notes: Vec<String>,
        /// Decisions that would be made, or would last longer than now.
        pub made: PreviewedDecisions = list(preview.made),
        /// Decisions that would end.
        pub ended: PreviewedDecisions = list(preview.ended),
        /// Other decisions about the same addresses, which stay in force.
        pub staying: PreviewedDecisions = list(preview.staying),
        /// When the last of `made` would end.
        pub ends_at: Option<String> = format_iso(preview.ends_at),
        pub ends_at_us: u64 = preview.ends_at,
        /// The number of hosts that enforce decisions.
        pub hosts: u32,
        /// The hosts that would enforce `made` before all others.
        pub canaries: Vec<String>,
        /// Who communicated with your hosts, and could not any more. Null if the change stops nobody.
        pub affected: Option<AffectedPeers> = preview.affected.map(AffectedPeers::from),
        /// The same as long as the outcome is the same, apart from times.
        pub fingerprint: String = HEXLOWER.encode(&preview.fingerprint),
        /// The command of `netguard-admin` that takes the change back.
        pub undo: Option<String> = preview.undo.and_then(|undo| command_of(&undo.change?)),
    }
}

/// Decisions that have something in common.
#[derive(Debug, Default, Serialize, JsonSchema)]
pub struct PreviewedDecisions {
    pub count: u64,
    /// The first of them.
    pub decisions: Vec<Decision>,
}

shown! {
    /// The addresses that a change would stop.
    #[derive(Debug, Default, Serialize, JsonSchema)]
    pub struct AffectedPeers from peers: v1::AffectedPeers {
        /// The number of addresses that communicated and that nothing blocks yet.
        pub addresses: u32,
        /// Whether there can be more.
        pub has_more: bool,
        /// The largest conversations of the last day.
        pub conversations: Vec<Conversation> =
            peers.conversations.into_iter().map(Conversation::from).collect(),
        /// The time of the oldest flows that the coordinators still have.
        pub since: Option<String> = format_iso(peers.since),
        pub since_us: u64 = peers.since,
        /// Coordinators that did not answer.
        pub silent: Vec<u64>,
    }
}

impl AffectedPeers {
    /// What the list cannot have, since a sensor reports a flow when it ends, or after its `active_timeout`.
    pub const DELAY: &str =
        "Connections that are still open, or ended within the last two minutes, can be missing.";
}

/// Returns the command that makes a change, without the reason. `None` if no single command does.
fn command_of(change: &Change) -> Option<String> {
    let mut command = "netguard ".to_owned();
    // Writing to a text does not fail.
    let _ = match change {
        Change::Undo(_) => write!(command, "undo"),
        Change::ApplyPolicy(_) => write!(command, "policy rollback"),
        Change::RemovePerson(request) => write!(command, "people remove {}", request.name),
        Change::SetPerson(v1::SetPersonRequest { name, role, disabled, .. }) => {
            match (role.as_str(), disabled) {
                ("", Some(true)) => write!(command, "people disable {name}"),
                ("", Some(false)) => write!(command, "people enable {name}"),
                (role, None) => write!(command, "people role {name} {}", role.trim_start_matches("admin:")),
                _ => return None,
            }
        }
        _ => return None,
    };
    Some(command)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_that_takes_a_change_back_is_complete() {
        let person = v1::SetPersonRequest { name: "alice".into(), ..v1::SetPersonRequest::default() };
        let role = v1::SetPersonRequest { role: "admin:viewer".into(), ..person.clone() };
        let disabled = v1::SetPersonRequest { disabled: Some(false), ..person };
        for (change, expected) in [
            (Change::Undo(v1::UndoRequest::default()), Some("netguard undo")),
            (Change::SetPerson(role), Some("netguard people role alice viewer")),
            (Change::SetPerson(disabled), Some("netguard people enable alice")),
            (Change::UpgradeCluster(v1::UpgradeClusterRequest {}), None),
        ] {
            assert_eq!(command_of(&change).as_deref(), expected);
        }
    }
}
