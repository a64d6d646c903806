//! The table of all RPCs and the roles that may call them, from the option `rules` of each `rpc`.

use netguard_core::identity::Role::{
    self, AdminOperator, AdminOwner, AdminViewer, Console, Coordinator, Decoy, Relay, Responder, Sensor,
};
use std::collections::BTreeSet;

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
    #[must_use]
    pub fn includes(self, role: Role) -> bool {
        match self {
            Self::Anyone => true,
            Self::Roles(roles) => roles.contains(&role),
            Self::Person => false,
        }
    }

    /// Returns whether a console may call for a person with this role.
    #[must_use]
    pub fn includes_person(self, role: Role) -> bool {
        self == Self::Person || self.includes(role)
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
    /// The call changes nothing, so it can be sent again.
    pub is_read_only: bool,
    /// The call needs much processor time: an identity may have one of them at a time.
    pub is_expensive: bool,
    /// The number of requests as which the call counts in the REST API.
    pub cost: u32,
    /// Agents may call it for a limited time after their certificate has expired.
    pub accepts_expired: bool,
}

// One constant for each `Role` of `options.proto`.
const ANYONE: Access = Access::Anyone;
const PERSON: Access = Access::Person;
const VIEWER: Access = Access::Roles(&[AdminViewer, AdminOperator, AdminOwner]);
const OPERATOR: Access = Access::Roles(&[AdminOperator, AdminOwner]);
const OWNER: Access = Access::Roles(&[AdminOwner]);
const SENSOR: Access = Access::Roles(&[Sensor]);
const SENSOR_OR_DECOY: Access = Access::Roles(&[Sensor, Decoy]);
const RESPONDER: Access = Access::Roles(&[Responder]);
const COORDINATOR: Access = Access::Roles(&[Coordinator]);
/// All roles whose certificates expire. Coordinators have the CAs and renew their own.
const EXPIRING_ROLES: Access =
    Access::Roles(&[Sensor, Responder, Relay, Console, Decoy, AdminViewer, AdminOperator, AdminOwner]);
const RELAY: Access = Access::Roles(&[Relay]);
const CONSOLE: Access = Access::Roles(&[Console]);

/// Returns the row of a method of gRPC's health service or reflection, which have no protocol file here.
const fn standard(method: &'static str, is_streaming: bool) -> MethodRules {
    let access = Access::Roles(Role::ALL);
    MethodRules {
        method,
        access,
        is_streaming,
        is_read_only: true,
        is_expensive: false,
        cost: 1,
        accepts_expired: false,
    }
}

macro_rules! role_table {
    (rows { $($row:expr,)* } named { $($name:ident = $rules:expr,)* }) => {
        /// All RPCs, and the roles that may call them. A front end with another protocol passes the RPC with the same
        /// operation to the coordinator's `check_access`, so that nobody can do more there.
        pub const ROLE_TABLE: &[MethodRules] = &[
            $($row,)*
            standard("/grpc.health.v1.Health/Check", false),
            standard("/grpc.health.v1.Health/Watch", true),
            standard("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", true),
            standard("/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", true),
        ];

        /// The rows of the calls that admins and people make, by the names of the calls.
        #[allow(non_upper_case_globals, reason = "the names are those of the protocol")]
        pub mod named {
            use super::*;
            $(pub const $name: MethodRules = $rules;)*
        }
    };
}

include!(concat!(env!("OUT_DIR"), "/methods.rs"));
include!(concat!(env!("OUT_DIR"), "/forwarded_calls.rs"));

/// Returns the row of a method, if it has one.
#[must_use]
pub fn rules_of(method: &str) -> Option<&'static MethodRules> {
    ROLE_TABLE.iter().find(|row| row.method == method)
}

/// Returns the names of the services of `netguard.v1`, which are those for agents and admins.
#[must_use]
pub fn public_services() -> Vec<&'static str> {
    let services = ROLE_TABLE.iter().filter_map(|row| row.method.split('/').nth(1));
    let public: BTreeSet<_> = services.filter(|name| name.starts_with("netguard.v1.")).collect();
    public.into_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use prost::Message;
    use std::collections::BTreeMap;

    /// Fails for an RPC that was added without an entry in the table.
    #[test]
    fn every_rpc_has_exactly_one_row_and_every_row_an_rpc() {
        let files = prost_types::FileDescriptorSet::decode(crate::FILE_DESCRIPTOR_SET).unwrap();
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
            .filter(|row| !row.method.starts_with("/grpc."))
            .map(|row| (row.method.to_owned(), row.is_streaming))
            .collect();
        assert_eq!(rows, declared);
        assert_eq!(rows.len() + 4, ROLE_TABLE.len(), "no row is there twice");
    }
}
