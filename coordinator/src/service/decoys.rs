//! Lists decoys, and opens and closes their spare ports.

use super::{
    Service,
    error::ServiceError,
    text,
    writer::{ChangeContext, Written},
};
use crate::{caller::Caller, single_host};
use netguard_core::identity::Role;
use netguard_ledger::{Command, DecoyCommand, Outcome};
use netguard_proto::v1;

impl Service {
    pub(crate) async fn list_decoys(
        &self,
        _: &Caller,
        request: v1::ListDecoysRequest,
    ) -> Result<v1::ListDecoysResponse, ServiceError> {
        Ok(v1::ListDecoysResponse { decoys: self.decoys(request.name).await? })
    }

    /// Lists the decoys that are not revoked, or the one with a name.
    async fn decoys(&self, name: String) -> Result<Vec<v1::ListedDecoy>, ServiceError> {
        let (mut agents, ledger) = (self.agents(&[Role::Decoy]).await.agents, self.ledger());
        let name = single_host::resolve(&ledger, name);
        agents.retain(|agent| !agent.revoked && (name.is_empty() || agent.id == name));
        if agents.is_empty() && !name.is_empty() {
            let name = text::escape_input(&name);
            return Err(ServiceError::not_found(format!(
                "there is no decoy `{name}`: `netguard decoys` lists them"
            )));
        }
        let listed = agents.into_iter().map(|agent| {
            let v1::Agent { id: name, connected, last_seen, version, decoy, .. } = agent.into();
            let requested = ledger.requested_ports(&name).iter().cloned();
            let requested = requested.map(|it| v1::RequestedPort {
                protocol: it.protocol,
                port: it.port.into(),
                open: it.open,
            });
            let report = decoy.filter(|_| connected);
            v1::ListedDecoy { requested: requested.collect(), name, connected, last_seen, version, report }
        });
        Ok(listed.collect())
    }

    /// Errors: the port is none of the decoy's spare ports. An earlier request can always be closed.
    pub(crate) async fn set_decoy_port(
        &self,
        by: ChangeContext,
        request: v1::SetDecoyPortRequest,
    ) -> Result<Written, ServiceError> {
        let name = text::parse_agent_id("agent", request.name)?;
        let v1::RequestedPort { protocol, port, open } = request.port.unwrap_or_default();
        let v1::ListedDecoy { name, report, requested, .. } =
            self.decoys(name).await?.pop().unwrap_or_default();
        if open || requested.iter().all(|earlier| earlier.port != port) {
            check_spare(&name, report, port).map_err(ServiceError::precondition)?;
        }
        let port = u16::try_from(port).map_err(|_| ServiceError::invalid("a port is at most 65535"))?;
        let (verb, subject) = (if open { "open" } else { "close" }, format!("port {port} for {protocol}"));
        let command = DecoyCommand::RequestPort { decoy: name.clone(), protocol, port, open };
        let describe = |outcome: &Outcome| {
            let already = if *outcome == Outcome::Unchanged { " already" } else { "" };
            format!(
                "{name} is{already} requested to {verb} {subject}: `netguard decoys show {name}` shows the result"
            )
        };
        self.writer("decoy.port", by).commit_and_describe(Command::Decoy(Box::new(command)), describe).await
    }
}

fn check_spare(name: &str, report: Option<v1::DecoyReport>, port: u32) -> Result<(), String> {
    let report = report.ok_or_else(|| {
        format!("{name} is not connected, so its spare ports are unknown: start netguard-decoy on its host")
    })?;
    if report.spare_ports.contains(&port) {
        return Ok(());
    }
    let is_fixed = report.listeners.iter().any(|listener| listener.port == port);
    let remedy = if is_fixed { "change its listener" } else { "add it to `spare_ports`" };
    Err(format!(
        "{port} is no spare port of {name}: {remedy} in the decoy's settings on that host, and restart it"
    ))
}
