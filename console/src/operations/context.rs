//! For whom an operation is carried out.

use super::{Failure, imported::Imported};
use crate::{credential::Credential, moment::Moment, state::Console};
use netguard_proto::{
    change::Answer,
    json::{ChangedPerson, NewApiToken, NewHoneytoken, NewToken, WriteResult},
    v1::{WriteResponse, admin_service_client::AdminServiceClient, preview_request::Change},
};
use serde::Serialize;

/// A person or program, and what its request contains besides fields.
#[derive(Debug, Clone)]
pub(crate) struct Context {
    pub(crate) console: Console,
    pub(crate) credential: Credential,
    /// Identifies the request, so that it takes effect once, however often it is sent. Empty: it has no id.
    pub(crate) request_id: Vec<u8>,
    /// The version of the policy that a new one replaces. 0: any.
    pub(crate) base_version: u64,
}

/// The result of a change, which has another form if there is a secret in it.
#[derive(Debug, Serialize)]
#[serde(untagged)]
pub(super) enum Changed {
    Written(WriteResult),
    Person(ChangedPerson),
    Token(NewApiToken),
    Imported(Imported),
    Honeytoken(NewHoneytoken),
    JoinToken(NewToken),
}

impl Context {
    pub(crate) fn new(console: Console, credential: Credential) -> Self {
        Self { console, credential, request_id: Vec::new(), base_version: 0 }
    }

    /// Returns a client for calls with the rights of the credential.
    pub(crate) fn cluster(&self) -> AdminServiceClient {
        self.console.cluster.as_person(&self.credential)
    }

    /// Returns the time by the cluster's clock.
    pub(super) fn now(&self) -> Moment {
        Moment::from(self.console.cluster.now())
    }

    pub(super) async fn carry_out(&self, change: Change) -> Result<Changed, Failure> {
        let is_lifting = change.lifts_decisions();
        Ok(match change.send(self.cluster(), &self.request_id).await?.into_inner() {
            Answer::SetPerson(changed) => Changed::Person(changed.into()),
            Answer::CreateApiToken(created) => Changed::Token(created.into()),
            Answer::CreateHoneytoken(created) => Changed::Honeytoken(created.into()),
            Answer::CreateToken(created) => Changed::JoinToken(created.into()),
            Answer::Import(imported) => Changed::Imported(imported.into()),
            other if is_lifting => Changed::Written(WriteResult::lifting(other.into())),
            other => Changed::Written(WriteResponse::from(other).into()),
        })
    }
}
