//! `Preview`: gives the request of a change to the handler of its own call, which carries it out on a copy of the ledger.

use super::Admin;
use crate::{
    api::authorise::check_role,
    caller::Caller,
    service::preview::{AffectedPeers, DecisionList, Preview, Undo},
};
use netguard_proto::{
    convert::wire_time,
    v1::{self, preview_request::Change},
};
use sha2::{Digest as _, Sha256};
use tonic::{Code, Request, Status};

/// Most changes that a preview takes as made.
const MAX_EARLIER: usize = 64;

impl Admin {
    /// Returns what a change would do.
    ///
    /// Errors: the coordinator cannot find that out. A refusal of the change is an answer.
    pub(super) async fn preview_change(
        &self,
        request: Request<v1::PreviewRequest>,
    ) -> Result<v1::PreviewResponse, Status> {
        let caller = Caller::of(&request)?;
        let (metadata, extensions, v1::PreviewRequest { change, after }) = request.into_parts();
        let change = change.ok_or_else(|| {
            Status::invalid_argument("`change` is missing, or it is one that only newer coordinators know")
        })?;
        if let Err(denied) = check_role(&caller, change.rules().method) {
            return Ok(refused(denied.status().message()));
        }
        let earlier = Self { service: self.service.on_copy() };
        for change in after.into_iter().take(MAX_EARLIER).filter_map(|it| it.change) {
            check_role(&caller, change.rules().method).map_err(|denied| denied.status())?;
            change.hand_to(&earlier, metadata.clone(), extensions.clone()).await?;
        }
        let trial = Self { service: earlier.service.on_copy() };
        match change.hand_to(&trial, metadata, extensions).await {
            Ok(answer) => Ok(with_outcome(trial.service.into_preview().await?, answer.into())),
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

fn with_outcome(preview: Preview, written: v1::WriteResponse) -> v1::PreviewResponse {
    let request = |undo: Undo| v1::PreviewRequest { change: Some(undo.into()), after: Vec::new() };
    v1::PreviewResponse {
        refused: String::new(),
        repeated: preview.is_repeated,
        unchanged: preview.is_unchanged,
        outcome: written.outcome,
        notes: written.notes,
        made: Some(preview.made.into()),
        ended: Some(preview.ended.into()),
        staying: Some(preview.staying.into()),
        ends_at: wire_time(preview.ends_at),
        hosts: u32::try_from(preview.hosts).unwrap_or(u32::MAX),
        canaries: preview.canaries,
        affected: preview.affected.map(Into::into),
        fingerprint: preview.fingerprint.to_vec(),
        undo: preview.undo.map(request),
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
            Undo::LastChange => Self::Undo(v1::UndoRequest::default()),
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::authorise::{ROLE_TABLE, rules_of};
    use prost::Message as _;
    use prost_types::FileDescriptorSet;
    use std::collections::BTreeSet;

    /// The calls without a preview.
    const WITHOUT_PREVIEW: [&str; 14] = [
        "CheckContent",
        "AddContent",
        "AddCoordinator",
        "ChangeAdmins",
        "RemoveCoordinator",
        "ReplaceCoordinator",
        "ReplayOutput",
        "RetryOutput",
        "RotateAuthorities",
        "SavePackets",
        "SaveSnapshot",
        "TestChannel",
        "TestOutput",
        "UploadFeed",
    ];

    #[test]
    fn every_change_has_a_preview_by_its_own_handler() {
        let files = FileDescriptorSet::decode(netguard_proto::FILE_DESCRIPTOR_SET).unwrap();
        let messages = files.file.iter().flat_map(|file| &file.message_type);
        let request = messages.into_iter().find(|message| message.name() == "PreviewRequest").unwrap();
        let previewed: BTreeSet<String> = request
            .field
            .iter()
            .filter(|field| field.oneof_index.is_some())
            .map(|field| {
                // A field with an empty message: its tag, and the length 0.
                let tag = (u64::from(field.number().unsigned_abs()) << 3) | 2;
                let mut bytes = Vec::new();
                prost::encoding::encode_varint(tag, &mut bytes);
                bytes.push(0);
                let change = v1::PreviewRequest::decode(&*bytes).unwrap().change.unwrap();
                let method = change.rules().method;
                assert!(rules_of(method).is_some(), "{method}");
                let name = method.rsplit('/').next().unwrap().to_owned();
                assert_eq!(name.to_lowercase(), field.name().replace('_', ""));
                name
            })
            .collect();
        let changes = ROLE_TABLE.iter().filter(|row| !row.is_read_only);
        let changes = changes.filter_map(|row| row.method.strip_prefix("/netguard.v1.AdminService/"));
        let expected: BTreeSet<String> =
            changes.filter(|name| !WITHOUT_PREVIEW.contains(name)).map(str::to_owned).collect();
        assert_eq!(previewed, expected);
    }
}
