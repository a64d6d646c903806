//! Lists the identities of admins, and decides about unknown ones.

use super::{
    Service,
    error::ServiceError,
    text::{parse_agent_id, parse_role},
    writer::{ChangeContext, Written},
};
use crate::caller::Caller;
use netguard_core::identity::Role;
use netguard_ledger::{AdminCertificate, Command, IdentityCommand, Outcome};
use netguard_proto::v1;

impl Service {
    pub(crate) async fn list_admins(
        &self,
        _: &Caller,
        _: v1::ListAdminsRequest,
    ) -> Result<v1::ListAdminsResponse, ServiceError> {
        let ledger = self.ledger();
        let admins = ledger.agents().filter(|agent| agent.role.is_admin()).map(|admin| v1::Admin {
            name: admin.id.clone(),
            role: admin.role.name().to_owned(),
            revoked: admin.revoked.is_some(),
            listed_at: admin.enrolled_at.as_micros(),
            certificate_expires_at: admin.certificate_expires_at.as_micros(),
            certificates: ledger
                .admins()
                .certificates(admin.role, &admin.id)
                .iter()
                .map(write_certificate)
                .collect(),
        });
        Ok(v1::ListAdminsResponse {
            admins: admins.collect(),
            refuses_unknown: ledger.admins().refuses_unknown(),
        })
    }

    pub(crate) async fn change_admins(
        &self,
        by: ChangeContext,
        request: v1::ChangeAdminsRequest,
    ) -> Result<Written, ServiceError> {
        let v1::ChangeAdminsRequest { name, role, refuse_unknown } = request;
        match refuse_unknown {
            Some(refuses) => self.refuse_unknown_admins(by, refuses).await,
            None => self.accept_admin(by, parse_role(&role)?, parse_agent_id("agent", name)?).await,
        }
    }

    /// Makes all certificates of an admin known.
    async fn accept_admin(
        &self,
        by: ChangeContext,
        role: Role,
        name: String,
    ) -> Result<Written, ServiceError> {
        let admin = format!("{role}/{name}");
        let command = Command::Identity(IdentityCommand::Accept { role, name });
        let describe = |outcome: &Outcome| match outcome {
            Outcome::Unchanged => format!("all certificates of {admin} are known already"),
            _ => format!("all certificates of {admin} are known now"),
        };
        self.writer("admin.accept", by).commit_and_describe(command, describe).await
    }

    /// Sets whether unknown certificates of admins are refused. The caller keeps access.
    async fn refuse_unknown_admins(&self, by: ChangeContext, refuses: bool) -> Result<Written, ServiceError> {
        let own = &by.caller;
        let is_known = own.person.is_some()
            || self.ledger().admins().is_known(own.spiffe.role, &own.spiffe.id, &own.certificate.sha256);
        if refuses && !is_known {
            return Err(ServiceError::precondition(format!(
                "your own certificate is unknown, so you would lose your access: `netguard admins accept {} --role {}` comes first",
                own.spiffe.id, own.spiffe.role
            )));
        }
        let command = Command::Identity(IdentityCommand::RefuseUnknown { refuses });
        let describe = |outcome: &Outcome| match (outcome, refuses) {
            (Outcome::Unchanged, _) => "nothing has changed".to_owned(),
            (_, true) => {
                "unknown certificates of admins are refused, and their streams end within 5 s".to_owned()
            }
            (_, false) => "unknown certificates of admins are accepted, and listed".to_owned(),
        };
        self.writer("admin.refuse_unknown", by).commit_and_describe(command, describe).await
    }
}

fn write_certificate(certificate: &AdminCertificate) -> v1::AdminCertificate {
    v1::AdminCertificate {
        sha256: certificate.sha256.to_vec(),
        known: certificate.is_known,
        address: certificate.address.map(|address| address.to_string()).unwrap_or_default(),
        recorded_at: certificate.recorded_at.as_micros(),
        expires_at: certificate.expires_at.as_micros(),
    }
}
