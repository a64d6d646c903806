//! Registers, lists and deletes bouncers.

use super::{
    Service,
    error::ServiceError,
    text,
    writer::{ChangeContext, Written},
};
use crate::{caller::Caller, service::api_key::ApiKey};
use netguard_ledger::{BouncerScope, Command, Outcome};
use netguard_proto::v1;

impl Service {
    /// Registers a bouncer, and returns its key. This is the only time that the key appears; the ledger stores a hash.
    pub(crate) async fn add_bouncer(
        &self,
        by: ChangeContext,
        request: v1::AddBouncerRequest,
    ) -> Result<v1::AddBouncerResponse, ServiceError> {
        let v1::AddBouncerRequest { name, ports, key_sha256 } = request;
        let key = ApiKey::generate()
            .ok_or_else(|| ServiceError::internal("the operating system returned no random numbers"))?;
        let (key_sha256, key) = match key_sha256.as_slice() {
            [] => (key.sha256(), key.as_str().to_owned()),
            chosen => (netguard_proto::convert::content_digest("key_sha256", chosen)?.0, String::new()),
        };
        let added = v1::AddBouncerResponse { name: name.clone(), key };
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
            Outcome::Done => Ok(added),
            _ => Err(ServiceError::internal("the ledger did not register the bouncer")),
        }
    }

    /// Lists all registered bouncers by name, each with its latest request to any coordinator that answers.
    pub(crate) async fn list_bouncers(
        &self,
        _: &Caller,
        _: v1::ListBouncersRequest,
    ) -> Result<v1::ListBouncersResponse, ServiceError> {
        let live = self
            .shared
            .pipeline
            .agents()
            .query_role(&self.shared.consensus, crate::enforcement::last_requests::ROLE)
            .await;
        let ledger = self.ledger();
        let bouncers = ledger.bouncers().map(|bouncer| {
            let last_request = live.bouncer(&bouncer.name);
            v1::Bouncer {
                name: bouncer.name.clone(),
                key_fingerprint: bouncer.key_sha256.into_iter().take(4).collect(),
                ports: match bouncer.scope {
                    BouncerScope::EveryBlock => String::new(),
                    BouncerScope::AllPorts => "all".to_owned(),
                    BouncerScope::Closing(ports) => ports.to_string(),
                },
                created_by: bouncer.created_by.clone(),
                created_at: bouncer.created_at.as_micros(),
                last_seen: last_request.map_or(0, |seen| seen.last_seen.as_micros()),
                address: last_request.map(|seen| seen.address.clone()).unwrap_or_default(),
                version: last_request.map(|seen| seen.version.clone()).unwrap_or_default(),
            }
        });
        Ok(v1::ListBouncersResponse { bouncers: bouncers.collect() })
    }

    pub(crate) async fn remove_bouncer(
        &self,
        by: ChangeContext,
        request: v1::RemoveBouncerRequest,
    ) -> Result<Written, ServiceError> {
        let v1::RemoveBouncerRequest { name } = request;
        let shown = text::escape_input(&name);
        self.writer("bouncer.remove", by)
            .commit_and_describe(Command::BouncerRemove { name }, |_| {
                format!("bouncer {shown} is deleted; its key is no longer accepted")
            })
            .await
    }
}
