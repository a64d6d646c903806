//! Lists the identities of admins, and decides about unknown ones.

use super::{
    Service,
    error::ServiceError,
    writer::{ChangeContext, Written},
};
use netguard_core::identity::Role;
use netguard_ledger::{AdminCertificate, Agent, Command, IdentityCommand, Outcome};

/// The admins whom the cluster knows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct AdminList {
    pub(crate) admins: Vec<(Agent, Vec<AdminCertificate>)>,
    /// Whether unknown certificates are refused.
    pub(crate) refuses_unknown: bool,
}

impl Service {
    pub(crate) fn admins(&self) -> AdminList {
        let ledger = self.ledger();
        let admins = ledger
            .agents()
            .filter(|agent| agent.role.is_admin())
            .map(|agent| (agent.clone(), ledger.admins().certificates(agent.role, &agent.id).to_vec()));
        AdminList { admins: admins.collect(), refuses_unknown: ledger.admins().refuses_unknown() }
    }

    /// Makes all certificates of an admin known.
    pub(crate) async fn accept_admin(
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
    pub(crate) async fn refuse_unknown_admins(
        &self,
        by: ChangeContext,
        refuses: bool,
    ) -> Result<Written, ServiceError> {
        let own = &by.caller;
        let is_known = own.person.is_some()
            || self.ledger().admins().is_known(own.spiffe.role, &own.spiffe.id, &own.certificate.sha256);
        if refuses && !is_known {
            return Err(ServiceError::precondition(format!(
                "your own certificate is unknown, so you would lose your access: `netguard-admin admins accept {} --role {}` comes first",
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
