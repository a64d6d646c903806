//! People and programs with an admin certificate.

use super::format_iso;
use crate::v1;
use data_encoding::HEXLOWER;
use schemars::JsonSchema;
use serde::Serialize;

shown! {
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Admins from listed: v1::ListAdminsResponse {
        /// Whether the cluster refuses unknown certificates.
        pub refuses_unknown: bool,
        pub admins: Vec<Admin> = listed.admins.into_iter().map(Into::into).collect(),
    }
}

shown! {
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Admin from admin: v1::Admin {
        pub name: String,
        pub role: String,
        pub revoked: bool,
        pub listed_at: Option<String> = format_iso(admin.listed_at),
        pub listed_at_us: u64 = admin.listed_at,
        pub certificate_expires_at: Option<String> = format_iso(admin.certificate_expires_at),
        pub certificate_expires_at_us: u64 = admin.certificate_expires_at,
        /// The latest certificates, oldest first.
        pub certificates: Vec<AdminCertificate> = admin.certificates.into_iter().map(Into::into).collect(),
    }
}

shown! {
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct AdminCertificate from certificate: v1::AdminCertificate {
        pub sha256: String = HEXLOWER.encode(&certificate.sha256),
        /// Whether a coordinator recorded it when it was issued, or an owner accepted it.
        pub known: bool,
        /// The address from which it first connected, if that was before it was known.
        pub address: String,
        pub recorded_at: Option<String> = format_iso(certificate.recorded_at),
        pub recorded_at_us: u64 = certificate.recorded_at,
        pub expires_at: Option<String> = format_iso(certificate.expires_at),
        pub expires_at_us: u64 = certificate.expires_at,
    }
}
