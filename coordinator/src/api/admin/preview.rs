//! `Preview`: gives the request of a change to the handler of its own call, which carries it out on a copy of the ledger.

use super::Admin;
use crate::{
    api::authorise::check_role,
    caller::Caller,
    service::preview::{AffectedPeers, DecisionList, Preview, Undo},
};
use netguard_ledger::AllowEntry;
use netguard_proto::{
    convert::wire_time,
    v1::{self, admin_service_server::AdminService as _, preview_request::Change},
};
use sha2::{Digest as _, Sha256};
use tonic::{Code, Extensions, Request, Status, metadata::MetadataMap};

/// The most refused entries of a list that a preview names.
const MAX_REFUSED: usize = 20;

/// What a call has besides its message. The caller is among the extensions.
struct Call {
    metadata: MetadataMap,
    extensions: Extensions,
}

/// What the answer to a change says in words. Secrets in it are dropped: they belong to the copy of the ledger.
#[derive(Debug, Default, PartialEq, Eq)]
struct Outcome {
    text: String,
    notes: Vec<String>,
}

impl Call {
    fn with<T>(self, message: T) -> Request<T> {
        Request::from_parts(self.metadata, self.extensions, message)
    }
}

/// Connects each change with the handler of the call that has the same name.
macro_rules! changes {
    ($($change:ident $handler:ident,)*) => {
        /// Returns the method by which a change is made.
        const fn method_of(change: &Change) -> &'static str {
            match change {
                $(Change::$change(_) => concat!("/netguard.v1.AdminService/", stringify!($change)),)*
            }
        }

        impl Admin {
            async fn carry_out(&self, change: Change, call: Call) -> Result<Outcome, Status> {
                match change {
                    $(Change::$change(message) => Ok(self.$handler(call.with(message)).await?.into_inner().into()),)*
                }
            }
        }
    };
}

changes! {
    Block block,
    Unblock unblock,
    Import import,
    AddAllowlist add_allowlist,
    RemoveAllowlist remove_allowlist,
    ImportAllowlist import_allowlist,
    ApplyPolicy apply_policy,
    PromoteRollout promote_rollout,
    RevertRollout revert_rollout,
    ResetBreaker reset_breaker,
    AcknowledgeAlert acknowledge_alert,
    ResolveAlert resolve_alert,
    SilenceAlerts silence_alerts,
    EndSilence end_silence,
    SetPerson set_person,
    RemovePerson remove_person,
    EndSessions end_sessions,
    CreateApiToken create_api_token,
    RevokeApiToken revoke_api_token,
    CreateToken create_token,
    RevokeToken revoke_token,
    RevokeAgent revoke_agent,
    PruneAgents prune_agents,
    AcceptNetworks accept_networks,
    AddBouncer add_bouncer,
    RemoveBouncer remove_bouncer,
    PromoteContent promote_content,
    RollBackContent roll_back_content,
    RemoveContent remove_content,
    UpgradeCluster upgrade_cluster,
}

impl Admin {
    /// Returns what a change would do.
    ///
    /// Errors: the coordinator cannot find that out. A refusal of the change is an answer.
    pub(super) async fn preview_change(
        &self,
        request: Request<v1::PreviewRequest>,
    ) -> Result<v1::PreviewResponse, Status> {
        let caller = Caller::of(&request)?;
        let (metadata, extensions, v1::PreviewRequest { change }) = request.into_parts();
        let change = change.ok_or_else(|| {
            Status::invalid_argument("`change` is missing, or it is one that only newer coordinators know")
        })?;
        if let Err(denied) = check_role(&caller, method_of(&change)) {
            return Ok(refused(denied.status().message()));
        }
        let trial = Self { service: self.service.on_copy() };
        match trial.carry_out(change, Call { metadata, extensions }).await {
            Ok(outcome) => Ok(with_outcome(trial.service.into_preview().await?, outcome)),
            Err(status) if is_refusal(status.code()) => Ok(refused(status.message())),
            Err(status) => Err(status),
        }
    }
}

/// Returns whether an error is about the change, and not about the coordinator or the caller's session.
const fn is_refusal(code: Code) -> bool {
    matches!(
        code,
        Code::InvalidArgument
            | Code::NotFound
            | Code::AlreadyExists
            | Code::PermissionDenied
            | Code::FailedPrecondition
            | Code::ResourceExhausted
            | Code::OutOfRange
            | Code::Aborted
    )
}

fn refused(why: &str) -> v1::PreviewResponse {
    let fingerprint = Sha256::digest(why).to_vec();
    v1::PreviewResponse { refused: why.to_owned(), fingerprint, ..v1::PreviewResponse::default() }
}

fn with_outcome(preview: Preview, outcome: Outcome) -> v1::PreviewResponse {
    v1::PreviewResponse {
        refused: String::new(),
        repeated: preview.is_repeated,
        unchanged: preview.is_unchanged,
        outcome: outcome.text,
        notes: outcome.notes,
        made: Some(preview.made.into()),
        ended: Some(preview.ended.into()),
        staying: Some(preview.staying.into()),
        ends_at: wire_time(preview.ends_at),
        hosts: u32::try_from(preview.hosts).unwrap_or(u32::MAX),
        canaries: preview.canaries,
        affected: preview.affected.map(Into::into),
        fingerprint: preview.fingerprint.to_vec(),
        undo: preview.undo.map(|undo| v1::PreviewRequest { change: Some(undo.into()) }),
        stopped: preview.stopped.into_iter().map(Into::into).collect(),
    }
}

impl From<DecisionList> for v1::PreviewedDecisions {
    fn from(list: DecisionList) -> Self {
        let decisions = list.first.into_iter().map(Into::into).collect();
        Self { decisions, count: list.count as u64 }
    }
}

impl From<AffectedPeers> for v1::AffectedPeers {
    fn from(peers: AffectedPeers) -> Self {
        let conversations = peers.conversations.into_iter().map(|(sensor, entry)| v1::SensorConversation {
            sensor: sensor.to_string(),
            conversation: Some(entry.into()),
        });
        Self {
            conversations: conversations.collect(),
            addresses: u32::try_from(peers.addresses).unwrap_or(u32::MAX),
            has_more: peers.has_more,
            since: wire_time(peers.since),
            silent: peers.silent,
        }
    }
}

impl From<Undo> for Change {
    fn from(undo: Undo) -> Self {
        let person = |name| v1::SetPersonRequest { name, ..v1::SetPersonRequest::default() };
        match undo {
            Undo::Unblock(id) => {
                Self::Unblock(v1::UnblockRequest { what: id.to_string(), ..v1::UnblockRequest::default() })
            }
            Undo::Block { prefix, verb, ttl_seconds, reason } => Self::Block(v1::BlockRequest {
                prefix: prefix.to_string(),
                ttl_seconds,
                reason,
                verb: v1::Verb::from(verb).into(),
                ..v1::BlockRequest::default()
            }),
            Undo::Allow(AllowEntry { prefix, reason, expires_at }) => {
                Self::AddAllowlist(v1::AllowlistEntry {
                    prefix: prefix.to_string(),
                    reason,
                    expires_at: wire_time(expires_at),
                    ..v1::AllowlistEntry::default()
                })
            }
            Undo::Disallow(prefix) => {
                Self::RemoveAllowlist(v1::RemoveAllowlistRequest { prefix: prefix.to_string() })
            }
            Undo::Policy { yaml, base_version } => {
                Self::ApplyPolicy(v1::ApplyPolicyRequest { yaml, base_version, dry_run: false })
            }
            Undo::Person { name, role, is_disabled } => {
                let role = role.map(|role| role.name().to_owned()).unwrap_or_default();
                Self::SetPerson(v1::SetPersonRequest { role, disabled: is_disabled, ..person(name) })
            }
            Undo::RemovePerson(name) => {
                Self::RemovePerson(v1::RemovePersonRequest { name, request_id: Vec::new() })
            }
        }
    }
}

impl From<v1::WriteResponse> for Outcome {
    fn from(written: v1::WriteResponse) -> Self {
        Self { text: written.outcome, notes: written.notes }
    }
}

impl From<v1::ImportResponse> for Outcome {
    fn from(imported: v1::ImportResponse) -> Self {
        let v1::ImportResponse { made, prolonged, unchanged, refused, .. } = imported;
        let refusals = refused.len();
        let text = format!(
            "{made} decisions made, {prolonged} prolonged, {unchanged} unchanged; {refusals} entries refused"
        );
        Self { text, notes: describe_refused(refused) }
    }
}

impl From<v1::ImportAllowlistResponse> for Outcome {
    fn from(imported: v1::ImportAllowlistResponse) -> Self {
        let v1::ImportAllowlistResponse { added, unchanged, refused, lifted, .. } = imported;
        let refusals = refused.len();
        let text = format!(
            "{added} entries added, {unchanged} unchanged, {refusals} refused; {lifted} decisions lifted"
        );
        Self { text, notes: describe_refused(refused) }
    }
}

fn describe_refused(refused: Vec<v1::ImportRefusal>) -> Vec<String> {
    let describe = |refusal: v1::ImportRefusal| format!("entry {}: {}", refusal.place + 1, refusal.why);
    refused.into_iter().take(MAX_REFUSED).map(describe).collect()
}

impl From<v1::PruneAgentsResponse> for Outcome {
    fn from(pruned: v1::PruneAgentsResponse) -> Self {
        let text = format!("{} agents are removed from the registry", pruned.count);
        let notes =
            pruned.agents.into_iter().take(MAX_REFUSED).map(|agent| format!("{}/{}", agent.role, agent.id));
        Self { text, notes: notes.collect() }
    }
}

impl From<v1::SetPersonResponse> for Outcome {
    fn from(changed: v1::SetPersonResponse) -> Self {
        let note = "a link for signing in once is created".to_owned();
        let notes = if changed.link.is_empty() { Vec::new() } else { vec![note] };
        Self { text: changed.outcome, notes }
    }
}

impl From<v1::CreateApiTokenResponse> for Outcome {
    fn from(created: v1::CreateApiTokenResponse) -> Self {
        let v1::ApiToken { name, person, role, .. } = created.created.unwrap_or_default();
        Self { text: format!("{person} has an API token {name} with the role {role}"), notes: Vec::new() }
    }
}

impl From<v1::CreateTokenResponse> for Outcome {
    fn from(_: v1::CreateTokenResponse) -> Self {
        Self { text: "a join token is created".to_owned(), notes: Vec::new() }
    }
}

impl From<v1::AddBouncerResponse> for Outcome {
    fn from(added: v1::AddBouncerResponse) -> Self {
        Self { text: format!("bouncer {} is registered and has an API key", added.name), notes: Vec::new() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::authorise::rules_of;
    use prost::Message as _;
    use prost_types::FileDescriptorSet;
    use std::collections::BTreeSet;

    /// The beginnings of the calls that change nothing, and the calls without a preview.
    const READS: [&str; 7] = ["Get", "List", "Explain", "Check", "TestPolicy", "Watch", "Preview"];
    const WITHOUT_PREVIEW: [&str; 11] = [
        "AddContent",
        "AddCoordinator",
        "ChangeAdmins",
        "RemoveCoordinator",
        "ReplaceCoordinator",
        "ReplayOutput",
        "RetryOutput",
        "RotateAuthorities",
        "SaveSnapshot",
        "TestChannel",
        "TestOutput",
    ];

    #[test]
    fn every_change_has_a_preview_by_its_own_handler() {
        let files = FileDescriptorSet::decode(netguard_proto::FILE_DESCRIPTOR_SET).unwrap();
        let messages = files.file.iter().flat_map(|file| &file.message_type);
        let request = messages.into_iter().find(|message| message.name() == "PreviewRequest").unwrap();
        let previewed: BTreeSet<String> = request
            .field
            .iter()
            .map(|field| {
                // A field with an empty message: its tag, and the length 0.
                let tag = (u64::from(field.number().unsigned_abs()) << 3) | 2;
                let mut bytes = Vec::new();
                prost::encoding::encode_varint(tag, &mut bytes);
                bytes.push(0);
                let change = v1::PreviewRequest::decode(&*bytes).unwrap().change.unwrap();
                let method = method_of(&change);
                assert!(rules_of(method).is_some(), "{method}");
                let name = method.rsplit('/').next().unwrap().to_owned();
                assert_eq!(name.to_lowercase(), field.name().replace('_', ""));
                name
            })
            .collect();
        let mut services = files.file.iter().flat_map(|file| &file.service);
        let admin = services.find(|service| service.name() == "AdminService").unwrap();
        let changes = admin.method.iter().map(|method| method.name().to_owned());
        let changes = changes.filter(|name| !READS.iter().any(|read| name.starts_with(read)));
        let expected: BTreeSet<String> =
            changes.filter(|name| !WITHOUT_PREVIEW.contains(&name.as_str())).collect();
        assert_eq!(previewed, expected);
    }
}
