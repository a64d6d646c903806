//! Registers, lists and deletes bouncers.

use super::{
    Service,
    error::ServiceError,
    text,
    writer::{ChangeContext, Written},
};
use crate::service::api_key::ApiKey;
use netguard_core::time::Timestamp;
use netguard_ledger::{Bouncer, BouncerScope, Command, Outcome};

/// A registered bouncer, with its latest request to any coordinator.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ListedBouncer {
    pub(crate) bouncer: Bouncer,
    /// `None` if no coordinator that answered has seen it since its start.
    pub(crate) last_request: Option<BouncerRequest>,
}

/// The latest request of a bouncer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct BouncerRequest {
    pub(crate) at: Timestamp,
    pub(crate) address: String,
    /// The version that the bouncer reports.
    pub(crate) version: String,
}

impl Service {
    /// Registers a bouncer, and returns its key. This is the only time that the key appears; the ledger stores a hash.
    pub(crate) async fn add_bouncer(
        &self,
        by: ChangeContext,
        name: String,
        ports: &str,
        chosen_sha256: &[u8],
    ) -> Result<Option<ApiKey>, ServiceError> {
        let key = ApiKey::generate()
            .ok_or_else(|| ServiceError::internal("the operating system returned no random numbers"))?;
        let (key_sha256, key) = match chosen_sha256 {
            [] => (key.sha256(), Some(key)),
            chosen => (netguard_proto::convert::content_digest("key_sha256", chosen)?.0, None),
        };
        let command = match ports.to_ascii_lowercase().as_str() {
            "" => Command::BouncerAdd { name, key_sha256 },
            "all" => Command::BouncerAddFor { name, key_sha256, scope: BouncerScope::AllPorts },
            _ => {
                let ports = ports.parse().map_err(|_| {
                    ServiceError::invalid("the ports must be all, web, mail, ssh, or the number of one port")
                })?;
                Command::BouncerAddFor { name, key_sha256, scope: BouncerScope::Closing(ports) }
            }
        };
        match self.writer("bouncer.add", by).commit(command).await?.1 {
            Outcome::Done => Ok(key),
            _ => Err(ServiceError::internal("the ledger did not register the bouncer")),
        }
    }

    /// Lists all registered bouncers by name.
    pub(crate) async fn bouncers(&self) -> Vec<ListedBouncer> {
        let live = self
            .shared
            .pipeline
            .agents()
            .query_role(&self.shared.consensus, crate::enforcement::last_requests::ROLE)
            .await;
        let ledger = self.ledger();
        let listed = ledger.bouncers().map(|bouncer| ListedBouncer {
            bouncer: bouncer.clone(),
            last_request: live.bouncer(&bouncer.name).map(|seen| BouncerRequest {
                at: seen.last_seen,
                address: seen.address.clone(),
                version: seen.version.clone(),
            }),
        });
        listed.collect()
    }

    pub(crate) async fn remove_bouncer(
        &self,
        by: ChangeContext,
        name: String,
    ) -> Result<Written, ServiceError> {
        let shown = text::escape_input(&name);
        self.writer("bouncer.remove", by)
            .commit_and_describe(Command::BouncerRemove { name }, |_| {
                format!("bouncer {shown} is deleted; its key is no longer accepted")
            })
            .await
    }
}
