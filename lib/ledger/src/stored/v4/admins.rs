//! The certificates of admins.

use super::Role;
use crate as ledger;
use crate::stored::{Map, v3::Timestamp};
use std::net::IpAddr;

stored! {
    pub(crate) struct Admins for ledger::Admins {
        certificates: Map<(Role, String), Vec<AdminCertificate>>,
        refuses_unknown: bool,
    }
}

stored! {
    pub(crate) struct AdminCertificate for ledger::AdminCertificate {
        sha256: [u8; 32],
        recorded_at: Timestamp,
        expires_at: Timestamp,
        is_known: bool,
        address: Option<IpAddr>,
    }
}

stored! {
    pub enum IdentityCommand for ledger::IdentityCommand {
        Issued { role: Role, name: String, sha256: [u8; 32], expires_at: Timestamp, renewed: Option<[u8; 32]> },
        Seen { role: Role, name: String, sha256: [u8; 32], expires_at: Timestamp, address: Option<IpAddr> },
        Accept { role: Role, name: String },
        RefuseUnknown { refuses: bool },
    }
}
