//! The certificate authorities, and their replacement.

use super::format_iso;
use crate::v1;
use schemars::JsonSchema;
use serde::Serialize;

shown! {
    #[derive(Debug, Clone, Default, Serialize, JsonSchema)]
    pub struct Authorities from authorities: v1::Authorities {
        /// The CA certificates that verify coordinators, in PEM.
        pub ca: String,
        pub rotation: Option<AuthorityRotation> = authorities.rotation.map(Into::into),
    }
}

shown! {
    #[derive(Debug, Clone, Default, Serialize, JsonSchema)]
    pub struct AuthorityRotation from rotation: v1::AuthorityRotation {
        pub number: u64,
        /// `distribute`, `renew` or `present`.
        pub step: String,
        pub begun_by: String,
        pub begun_at: Option<String> = format_iso(rotation.begun_at),
        pub begun_at_us: u64 = rotation.begun_at,
        /// The coordinators that have not finished the step.
        pub waiting_coordinators: Vec<u64>,
        /// The number of agents and admins who have renewed their certificates, and of those who have not.
        pub renewed: u32,
        pub unrenewed: u32,
        /// The first of those who have not.
        pub named: Vec<String>,
        /// The bouncers that need a new CA certificate.
        pub bouncers: Vec<String>,
    }
}
