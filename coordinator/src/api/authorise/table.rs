//! The table of all RPCs and the roles that may call them.

use netguard_core::identity::Role::{
    self, AdminOperator, AdminOwner, AdminViewer, Console, Coordinator, Relay, Responder, Sensor,
};
use netguard_ledger::people::SignedIn;

/// The callers that are allowed to use a method.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Access {
    /// All callers, with or without a certificate. Only for methods that check their callers themselves.
    Anyone,
    /// Callers with a valid identity and one of these roles.
    Roles(&'static [Role]),
    /// People who are signed in to a console, whatever their role.
    Person,
}

impl Access {
    /// Returns whether a certificate with this role is sufficient.
    pub(super) fn includes(self, role: Role) -> bool {
        match self {
            Self::Anyone => true,
            Self::Roles(roles) => roles.contains(&role),
            Self::Person => false,
        }
    }

    /// Returns whether a console may call for this person.
    pub(super) fn includes_person(self, person: &SignedIn) -> bool {
        self == Self::Person || self.includes(person.role)
    }
}

/// The access rules of one RPC.
#[derive(Debug, Clone, Copy)]
pub struct MethodRules {
    /// The HTTP/2 `:path`.
    pub method: &'static str,
    pub access: Access,
    /// The client or the server streams, so the call may outlast its caller's access and has to be watched.
    pub is_streaming: bool,
    /// The call needs much processor time: an identity may have one of them at a time.
    pub is_expensive: bool,
    /// Agents may call it for a limited time after their certificate has expired.
    pub accepts_expired: bool,
}

const VIEWER: Access = Access::Roles(&[AdminViewer, AdminOperator, AdminOwner]);
const OPERATOR: Access = Access::Roles(&[AdminOperator, AdminOwner]);
const OWNER: Access = Access::Roles(&[AdminOwner]);
const SENSOR: Access = Access::Roles(&[Sensor]);
const RESPONDER: Access = Access::Roles(&[Responder]);
const COORDINATOR: Access = Access::Roles(&[Coordinator]);
/// All roles whose certificates expire. Coordinators have the CAs and renew their own.
const EXPIRING_ROLES: Access =
    Access::Roles(&[Sensor, Responder, Relay, Console, AdminViewer, AdminOperator, AdminOwner]);
const RELAY: Access = Access::Roles(&[Relay]);
const CONSOLE: Access = Access::Roles(&[Console]);
const EVERY_ROLE: Access = Access::Roles(Role::ALL);

const fn unary(method: &'static str, access: Access) -> MethodRules {
    MethodRules { method, access, is_streaming: false, is_expensive: false, accepts_expired: false }
}

const fn expensive(method: &'static str, access: Access) -> MethodRules {
    MethodRules { method, access, is_streaming: false, is_expensive: true, accepts_expired: false }
}

const fn streaming(method: &'static str, access: Access) -> MethodRules {
    MethodRules { method, access, is_streaming: true, is_expensive: false, accepts_expired: false }
}

/// All RPCs, and the roles that may call them. A front end with another protocol passes the RPC with the same
/// operation to [`check_access`](super::check_access), so that nobody can do more there.
pub const ROLE_TABLE: &[MethodRules] = &[
    unary("/netguard.v1.EnrollService/Enroll", Access::Anyone),
    MethodRules { accepts_expired: true, ..unary("/netguard.v1.EnrollService/Renew", EXPIRING_ROLES) },
    streaming("/netguard.v1.SensorService/StreamEvidence", SENSOR),
    unary("/netguard.v1.DecisionService/FindSource", SENSOR),
    streaming("/netguard.v1.ContentService/ReadContent", SENSOR),
    streaming("/netguard.v1.ResponderService/Subscribe", RESPONDER),
    streaming("/netguard.v1.ResponderService/Report", RESPONDER),
    streaming("/netguard.v1.AlertService/WatchAlerts", RELAY),
    unary("/netguard.v1.AlertService/BeginMessage", RELAY),
    unary("/netguard.v1.AlertService/FinishMessage", RELAY),
    unary("/netguard.v1.AdminService/GetStatus", VIEWER),
    unary("/netguard.v1.AdminService/ListDecisions", VIEWER),
    expensive("/netguard.v1.AdminService/Explain", VIEWER),
    streaming("/netguard.v1.RelayService/ReadEvents", RELAY),
    unary("/netguard.v1.RelayService/Report", RELAY),
    unary("/netguard.v1.RelayService/FindEvents", RELAY),
    streaming("/netguard.v1.AdminService/Watch", VIEWER),
    unary("/netguard.v1.AdminService/Block", OPERATOR),
    unary("/netguard.v1.AdminService/Unblock", OPERATOR),
    unary("/netguard.v1.AdminService/AddAllowlist", OPERATOR),
    unary("/netguard.v1.AdminService/RemoveAllowlist", OPERATOR),
    unary("/netguard.v1.AdminService/ListAllowlist", VIEWER),
    unary("/netguard.v1.AdminService/CheckAllowlist", VIEWER),
    unary("/netguard.v1.AdminService/GetPolicy", VIEWER),
    unary("/netguard.v1.AdminService/ApplyPolicy", OWNER),
    expensive("/netguard.v1.AdminService/TestPolicy", VIEWER),
    unary("/netguard.v1.AdminService/ListAgents", VIEWER),
    unary("/netguard.v1.AdminService/RevokeAgent", OWNER),
    unary("/netguard.v1.AdminService/CreateToken", OWNER),
    unary("/netguard.v1.AdminService/ListTokens", OWNER),
    unary("/netguard.v1.AdminService/RevokeToken", OWNER),
    unary("/netguard.v1.AdminService/AddCoordinator", OWNER),
    unary("/netguard.v1.AdminService/RemoveCoordinator", OWNER),
    unary("/netguard.v1.AdminService/ReplaceCoordinator", OWNER),
    unary("/netguard.v1.AdminService/ListRollouts", VIEWER),
    unary("/netguard.v1.AdminService/PromoteRollout", OPERATOR),
    unary("/netguard.v1.AdminService/RevertRollout", OPERATOR),
    unary("/netguard.v1.AdminService/ResetBreaker", OPERATOR),
    unary("/netguard.v1.AdminService/ListAudit", VIEWER),
    unary("/netguard.v1.AdminService/ListDetections", VIEWER),
    unary("/netguard.v1.AdminService/ListAlerts", VIEWER),
    unary("/netguard.v1.AdminService/AcknowledgeAlert", OPERATOR),
    unary("/netguard.v1.AdminService/ResolveAlert", OPERATOR),
    unary("/netguard.v1.AdminService/SilenceAlerts", OPERATOR),
    unary("/netguard.v1.AdminService/ListSilences", VIEWER),
    unary("/netguard.v1.AdminService/EndSilence", OPERATOR),
    unary("/netguard.v1.AdminService/TestChannel", OPERATOR),
    unary("/netguard.v1.AdminService/Import", OPERATOR),
    unary("/netguard.v1.AdminService/AddBouncer", OWNER),
    unary("/netguard.v1.AdminService/ListBouncers", VIEWER),
    unary("/netguard.v1.AdminService/RemoveBouncer", OWNER),
    expensive("/netguard.v1.AdminService/ListFlows", VIEWER),
    unary("/netguard.v1.AdminService/ImportAllowlist", OPERATOR),
    unary("/netguard.v1.AdminService/PruneAgents", OWNER),
    unary("/netguard.v1.AdminService/AcceptNetworks", OWNER),
    unary("/netguard.v1.AdminService/UpgradeCluster", OWNER),
    streaming("/netguard.v1.AdminService/AddContent", OPERATOR),
    unary("/netguard.v1.AdminService/ListContents", VIEWER),
    unary("/netguard.v1.AdminService/PromoteContent", OPERATOR),
    unary("/netguard.v1.AdminService/RollBackContent", OPERATOR),
    unary("/netguard.v1.AdminService/RemoveContent", OPERATOR),
    unary("/netguard.v1.AdminService/ListOutputs", VIEWER),
    unary("/netguard.v1.AdminService/ListRefusedEvents", VIEWER),
    unary("/netguard.v1.AdminService/TestOutput", OPERATOR),
    unary("/netguard.v1.AdminService/RetryOutput", OPERATOR),
    unary("/netguard.v1.AdminService/ReplayOutput", OPERATOR),
    streaming("/netguard.v1.AdminService/SaveSnapshot", OWNER),
    unary("/netguard.v1.AdminService/ListPeople", VIEWER),
    unary("/netguard.v1.AdminService/SetPerson", OWNER),
    unary("/netguard.v1.AdminService/RemovePerson", OWNER),
    unary("/netguard.v1.AdminService/EndSessions", VIEWER),
    unary("/netguard.v1.AdminService/CreateApiToken", VIEWER),
    unary("/netguard.v1.AdminService/ListApiTokens", VIEWER),
    unary("/netguard.v1.AdminService/RevokeApiToken", VIEWER),
    expensive("/netguard.v1.AdminService/Preview", VIEWER),
    expensive("/netguard.v1.AdminService/ListEvents", VIEWER),
    unary("/netguard.v1.AdminService/GetAuditChain", VIEWER),
    unary("/netguard.v1.AdminService/ListAdmins", VIEWER),
    unary("/netguard.v1.AdminService/ChangeAdmins", OWNER),
    unary("/netguard.v1.AdminService/GetAuthorities", VIEWER),
    unary("/netguard.v1.AdminService/RotateAuthorities", OWNER),
    unary("/netguard.v1.SessionService/GetSignInOptions", CONSOLE),
    unary("/netguard.v1.SessionService/SignIn", CONSOLE),
    unary("/netguard.v1.SessionService/BeginOidc", CONSOLE),
    unary("/netguard.v1.SessionService/FinishOidc", CONSOLE),
    unary("/netguard.v1.SessionService/ReadLink", CONSOLE),
    unary("/netguard.v1.SessionService/UseLink", CONSOLE),
    streaming("/netguard.v1.SessionService/WatchChanges", CONSOLE),
    unary("/netguard.v1.SessionService/GetSession", Access::Person),
    unary("/netguard.v1.SessionService/SetPassword", Access::Person),
    unary("/netguard.v1.SessionService/SignOut", Access::Person),
    unary("/netguard.peer.v1.RaftService/AppendEntries", COORDINATOR),
    unary("/netguard.peer.v1.RaftService/Vote", COORDINATOR),
    unary("/netguard.peer.v1.RaftService/InstallSnapshot", COORDINATOR),
    unary("/netguard.peer.v1.RaftService/Ping", COORDINATOR),
    unary("/netguard.peer.v1.ClusterService/Propose", COORDINATOR),
    unary("/netguard.peer.v1.ClusterService/ReadIndex", COORDINATOR),
    unary("/netguard.peer.v1.ClusterService/ChangeMembership", COORDINATOR),
    streaming("/netguard.peer.v1.ClusterService/ForwardEvidence", COORDINATOR),
    unary("/netguard.peer.v1.ClusterService/GetLocalState", COORDINATOR),
    unary("/netguard.peer.v1.ClusterService/TryPolicy", COORDINATOR),
    unary("/netguard.peer.v1.ClusterService/GetEffects", COORDINATOR),
    unary("/netguard.peer.v1.ClusterService/GetStopped", COORDINATOR),
    unary("/netguard.peer.v1.ClusterService/GetFlows", COORDINATOR),
    streaming("/netguard.peer.v1.ClusterService/WatchLocalEvents", COORDINATOR),
    streaming("/netguard.peer.v1.ClusterService/ReadHistory", COORDINATOR),
    unary("/netguard.peer.v1.ClusterService/ExplainSubject", COORDINATOR),
    streaming("/netguard.peer.v1.ClusterService/ReadContent", COORDINATOR),
    unary("/netguard.peer.v1.ClusterService/StoreContent", COORDINATOR),
    unary("/netguard.peer.v1.AuthorityService/StoreAuthorities", COORDINATOR),
    unary("/grpc.health.v1.Health/Check", EVERY_ROLE),
    streaming("/grpc.health.v1.Health/Watch", EVERY_ROLE),
];

/// Returns the row of a method, if it has one.
#[must_use]
pub fn rules_of(method: &str) -> Option<&'static MethodRules> {
    ROLE_TABLE.iter().find(|row| row.method == method)
}

#[cfg(test)]
mod tests {
    use super::*;
    use prost::Message;
    use std::collections::BTreeMap;

    /// Fails for an RPC that was added without an entry in the table.
    #[test]
    fn every_rpc_has_exactly_one_row_and_every_row_an_rpc() {
        let files = prost_types::FileDescriptorSet::decode(netguard_proto::FILE_DESCRIPTOR_SET).unwrap();
        let mut declared: BTreeMap<String, bool> = BTreeMap::new();
        for file in &files.file {
            for service in &file.service {
                for method in &service.method {
                    declared.insert(
                        format!("/{}.{}/{}", file.package(), service.name(), method.name()),
                        method.client_streaming() || method.server_streaming(),
                    );
                }
            }
        }
        assert!(declared.len() >= 35, "the descriptor names the services: {declared:?}");
        let rows: BTreeMap<String, bool> = ROLE_TABLE
            .iter()
            .filter(|row| !row.method.starts_with("/grpc.health.v1."))
            .map(|row| (row.method.to_owned(), row.is_streaming))
            .collect();
        assert_eq!(rows, declared);
        assert_eq!(rows.len() + 2, ROLE_TABLE.len(), "no row is there twice");
    }
}
