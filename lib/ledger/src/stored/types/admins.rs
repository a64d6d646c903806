//! The certificates of admins.

use crate::{
    AdminCertificate, Admins, IdentityCommand,
    stored::{format::AsOf, standard::Map},
};
use netguard_core::{identity::Role, time::Timestamp};
use std::net::IpAddr;

stored! {
    struct Admins { certificates: Map<(AsOf<4, Role>, String), Vec<AdminCertificate>>, refuses_unknown: bool }
}

stored! {
    struct AdminCertificate {
        sha256: [u8; 32],
        recorded_at: Timestamp,
        expires_at: Timestamp,
        is_known: bool,
        address: Option<IpAddr>,
    }
}

stored! {
    enum IdentityCommand {
        Issued {
            role: AsOf<4, Role>,
            name: String,
            sha256: [u8; 32],
            expires_at: Timestamp,
            renewed: Option<[u8; 32]>,
        },
        Seen {
            role: AsOf<4, Role>,
            name: String,
            sha256: [u8; 32],
            expires_at: Timestamp,
            address: Option<IpAddr>,
        },
        Accept { role: AsOf<4, Role>, name: String },
        RefuseUnknown { refuses: bool },
    }
}
