//! Decides whether a caller may use a method.

use super::{Access, rules_of};
use crate::caller::{Caller, CertificateDetails, EnrolmentStatus, Registry};
use netguard_core::{
    identity::{IdentityError, Role, SpiffeId},
    time::Timestamp,
};
use netguard_daemon::renewal::RENEWAL_GRACE;
use netguard_ledger::people::{SecretHash, SignedIn};
use netguard_proto::error::ErrorKind;
use netguard_proto::{REPLACED_METADATA, REVOKED_METADATA};
use tonic::Status;

/// The client certificate of a TLS handshake.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PresentedCertificate {
    /// Its single URI SAN and its end, if there was a certificate.
    pub certificate: Option<(String, Timestamp)>,
    /// When the certificate becomes valid.
    pub valid_from: Timestamp,
    pub details: CertificateDetails,
}

/// A caller that may use a method.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Admitted {
    pub identity: SpiffeId,
    /// When the certificate ends.
    pub not_after: Timestamp,
    /// The person for whom a console calls.
    pub person: Option<SignedIn>,
}

/// Decides about one call. `secret` is the digest of the session or API token in the request, which counts only if a
/// console sent it. Returns `None` for a method that needs no identity.
///
/// Errors: [`Denied`].
pub fn check_access(
    method: &str,
    presented: &PresentedCertificate,
    secret: Option<&SecretHash>,
    registry: &dyn Registry,
    now: Timestamp,
) -> Result<Option<Admitted>, Denied> {
    let row = rules_of(method).ok_or(Denied::UnknownMethod)?;
    if row.access == Access::Anyone {
        return Ok(None);
    }
    let (uri, not_after) = presented.certificate.as_ref().ok_or(Denied::NoCertificate)?;
    let identity: SpiffeId = uri.parse().map_err(Denied::NotAnIdentity)?;
    if identity.cluster != registry.cluster() {
        return Err(Denied::OtherCluster { cluster: identity.cluster });
    }
    if (*not_after <= now || presented.valid_from > now)
        && !(row.accepts_expired && may_renew(&identity, presented.valid_from, *not_after, now))
    {
        return Err(Denied::Expired { identity });
    }
    let person = if row.access.includes(identity.role) {
        None
    } else if identity.role == Role::Console {
        // This comes first, so that a token that is revoked in between is refused below.
        let is_taxii_only = secret.is_some_and(|secret| registry.is_taxii_only(secret));
        let person = secret.and_then(|secret| registry.signed_in(secret, now)).ok_or(Denied::NotSignedIn)?;
        if is_taxii_only && method != netguard_proto::methods::named::ListSharedBlocks.method {
            return Err(Denied::TaxiiOnly { person });
        }
        if !row.access.includes_person(person.role) {
            return Err(Denied::WrongRoleOfPerson { person });
        }
        Some(person)
    } else {
        return Err(Denied::WrongRole { identity });
    };
    match registry.enrolment_status(identity.role, &identity.id) {
        status if status.may_act(identity.role) => {
            if !registry.accepts_certificate(&identity, &presented.details) {
                return Err(Denied::RefusedCertificate { identity });
            }
            Ok(Some(Admitted { identity, not_after: *not_after, person }))
        }
        EnrolmentStatus::Revoked => Err(Denied::Revoked { identity }),
        _ => Err(Denied::NotEnrolled { identity }),
    }
}

/// Checks whether a caller that was admitted for one method may use another one, too.
///
/// Errors: its role does not include that.
pub fn check_role(caller: &Caller, method: &str) -> Result<(), Denied> {
    let access = rules_of(method).ok_or(Denied::UnknownMethod)?.access;
    match &caller.person {
        Some(person) if !access.includes_person(person.role) => {
            Err(Denied::WrongRoleOfPerson { person: person.clone() })
        }
        None if !access.includes(caller.spiffe.role) => {
            Err(Denied::WrongRole { identity: caller.spiffe.clone() })
        }
        _ => Ok(()),
    }
}

/// Whether a certificate that is not valid now may still be renewed, so that a host that was off for some time
/// reconnects without help. Admins' certificates may not: they are valid for a working day, which limits the use of a
/// stolen one.
fn may_renew(identity: &SpiffeId, valid_from: Timestamp, not_after: Timestamp, now: Timestamp) -> bool {
    let is_agent = identity.role.is_agent();
    is_agent
        && now <= not_after.saturating_add(RENEWAL_GRACE)
        && valid_from <= now.saturating_add(RENEWAL_GRACE)
}

/// The reason why a call is refused. The text is for the log; the caller only gets [`Denied::status`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Denied {
    #[error("no row in the role table")]
    UnknownMethod,
    #[error("no client certificate")]
    NoCertificate,
    #[error("the certificate's URI is not an identity: {0}")]
    NotAnIdentity(IdentityError),
    #[error("the identity belongs to another cluster ({cluster})")]
    OtherCluster { cluster: String },
    #[error("the certificate of {identity} has expired, or is not valid yet")]
    Expired { identity: SpiffeId },
    #[error("the role of {identity} does not include this call")]
    WrongRole { identity: SpiffeId },
    #[error("{identity} is not enrolled")]
    NotEnrolled { identity: SpiffeId },
    #[error("{identity} is revoked")]
    Revoked { identity: SpiffeId },
    #[error("the certificate of {identity} is unknown, or of a machine or an authority that was replaced")]
    RefusedCertificate { identity: SpiffeId },
    #[error("a console called without a valid session or API token")]
    NotSignedIn,
    #[error("the role of {person} does not include this call")]
    WrongRoleOfPerson { person: SignedIn },
    #[error("the token of {person} only reads TAXII")]
    TaxiiOnly { person: SignedIn },
}

impl Denied {
    /// Returns the reason as a label for the metric and the log.
    #[must_use]
    pub const fn reason(&self) -> &'static str {
        match self {
            Self::UnknownMethod => "unknown_method",
            Self::NoCertificate => "no_certificate",
            Self::NotAnIdentity(_) => "not_an_identity",
            Self::OtherCluster { .. } => "other_cluster",
            Self::Expired { .. } => "expired",
            Self::WrongRole { .. } => "wrong_role",
            Self::NotEnrolled { .. } => "not_enrolled",
            Self::Revoked { .. } => "revoked",
            Self::RefusedCertificate { .. } => "refused_certificate",
            Self::NotSignedIn => "not_signed_in",
            Self::WrongRoleOfPerson { .. } | Self::TaxiiOnly { .. } => "wrong_role_of_person",
        }
    }

    /// Returns the kind of the error, which has a code in every protocol.
    #[must_use]
    pub const fn kind(&self) -> ErrorKind {
        match self {
            Self::UnknownMethod
            | Self::WrongRole { .. }
            | Self::WrongRoleOfPerson { .. }
            | Self::TaxiiOnly { .. } => ErrorKind::Forbidden,
            Self::NoCertificate
            | Self::NotAnIdentity(_)
            | Self::OtherCluster { .. }
            | Self::Expired { .. }
            | Self::NotEnrolled { .. }
            | Self::Revoked { .. }
            | Self::RefusedCertificate { .. }
            | Self::NotSignedIn => ErrorKind::Unauthenticated,
        }
    }

    /// Returns what the caller may know about the reason.
    #[must_use]
    pub fn status(&self) -> Status {
        let text = match self {
            Self::WrongRole { identity } => {
                let why = "its role does not include this call";
                format!("{} may not do this: {why}", role_in_words(identity.role))
            }
            Self::WrongRoleOfPerson { person } => {
                format!("{person} may not do this: the role {} does not include this call", person.role)
            }
            Self::NotSignedIn => "nobody is signed in: the session or API token is unknown or has ended".to_owned(),
            Self::TaxiiOnly { .. } => "this token only reads TAXII, below /taxii2/".to_owned(),
Self::UnknownMethod => "not allowed".to_owned(),
            Self::NoCertificate
            | Self::NotAnIdentity(_)
            | Self::OtherCluster { .. }
            | Self::Expired { .. }
            | Self::NotEnrolled { .. }
            | Self::Revoked { .. }
            | Self::RefusedCertificate { .. } => {
                "a valid certificate of this cluster is required; the coordinator's log says what is wrong with this one"
                    .to_owned()
            }
        };
        let mut status = Status::new(self.kind().grpc_code(), text);
        // The host of an agent needs the reason to choose its remedy.
        let mark = match self {
            Self::Revoked { identity } if identity.role.is_agent() => REVOKED_METADATA,
            Self::RefusedCertificate { identity } if identity.role.is_agent() => REPLACED_METADATA,
            _ => return status,
        };
        status.metadata_mut().insert(mark, 1.into());
        status
    }
}

const fn role_in_words(role: Role) -> &'static str {
    match role {
        Role::Sensor => "a sensor",
        Role::Responder => "a responder",
        Role::Coordinator => "a coordinator",
        Role::AdminViewer => "an admin with role admin:viewer",
        Role::AdminOperator => "an admin with role admin:operator",
        Role::AdminOwner => "an admin with role admin:owner",
        Role::Bouncer => "a bouncer",
        Role::Relay => "a relay",
        Role::Console => "a console",
        Role::Decoy => "a decoy",
    }
}

#[cfg(test)]
mod tests {
    use super::{super::ROLE_TABLE, *};
    use std::{future::Future, pin::Pin, time::Duration};
    use tonic::Code;

    const RENEW: &str = "/netguard.v1.EnrollService/Renew";

    struct Fixed(EnrolmentStatus);

    impl Registry for Fixed {
        fn cluster(&self) -> String {
            "prod".into()
        }
        fn enrolment_status(&self, _: Role, _: &str) -> EnrolmentStatus {
            self.0
        }
        /// Knows one session for each role of a person, whose secret is the role's name.
        fn signed_in(&self, secret: &SecretHash, _: Timestamp) -> Option<SignedIn> {
            let role = PEOPLE.into_iter().find(|role| SecretHash::of(role.name()) == *secret)?;
            Some(SignedIn { name: "alice".into(), role, token: None, secret: *secret })
        }
        fn catch_up(&self) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
            Box::pin(async {})
        }
    }

    const NOW: Timestamp = Timestamp::from_secs(1_000);
    /// The roles that people can have.
    const PEOPLE: [Role; 3] = [Role::AdminViewer, Role::AdminOperator, Role::AdminOwner];

    fn presenting(uri: &str) -> PresentedCertificate {
        let certificate = Some((uri.to_owned(), Timestamp::from_secs(2_000)));
        PresentedCertificate { certificate, valid_from: Timestamp::from_secs(500), ..Default::default() }
    }

    fn call(
        method: &str,
        presented: &PresentedCertificate,
        status: EnrolmentStatus,
    ) -> Result<(), &'static str> {
        let admitted = check_access(method, presented, None, &Fixed(status), NOW);
        admitted.map(|_| ()).map_err(|denied| denied.reason())
    }

    /// Repeats the authorisation matrix of the threat model, grouped by method.
    fn may(role: Role, method: &str) -> bool {
        use Role::{
            AdminOperator, AdminOwner, AdminViewer, Bouncer, Console, Coordinator, Relay, Responder, Sensor,
        };
        let (service, name) = method[1..].split_once('/').unwrap();
        match service {
            "netguard.v1.SensorService" => matches!(role, Sensor | Role::Decoy),
            "netguard.v1.ContentService" | "netguard.v1.DecisionService" => role == Sensor,
            "netguard.v1.ResponderService" => role == Responder,
            "netguard.v1.RelayService" | "netguard.v1.AlertService" => role == Relay,
            "netguard.v1.SessionService" => role == Console && !PERSONAL.contains(&name),
            "netguard.v1.EnrollService" if matches!(name, "SetDecoy" | "GetOwnProblems") => role == Responder,
            "netguard.v1.EnrollService" => {
                matches!(name, "Enroll" | "DescribeToken") || !matches!(role, Coordinator | Bouncer)
            }
            "netguard.v1.AdminService" => match name {
                "Block" | "Unblock" | "Prolong" | "Undo" | "AddAllowlist" | "RemoveAllowlist" | "Import"
                | "ImportAllowlist" | "AcknowledgeAlert" | "ResolveAlert" | "SilenceAlerts"
                | "EndSilence" | "TestChannel" | "PromoteRollout" | "RevertRollout" | "AddContent"
                | "PromoteContent" | "RollBackContent" | "RemoveContent" | "TestOutput" | "RetryOutput"
                | "ReplayOutput" | "SetDecoyPort" | "CreateHoneytoken" | "RevokeHoneytoken"
                | "TrainModel" | "ActivateModel" | "SwitchModels" | "ImportQuality" | "Forget"
                | "ExpectPeer" | "CheckContent" => {
                    matches!(role, AdminOperator | AdminOwner)
                }
                "AcceptRanges" | "ApplyPolicy" | "RevokeAgent" | "CreateToken" | "ListTokens"
                | "RevokeToken" | "AddCoordinator" | "RemoveCoordinator" | "ReplaceCoordinator"
                | "AddBouncer" | "RemoveBouncer" | "PruneAgents" | "AcceptNetworks" | "UpgradeCluster"
                | "SaveSnapshot" | "SetPerson" | "RemovePerson" | "ChangeAdmins" | "RotateAuthorities"
                | "SetFeed" | "UploadFeed" | "ChangeFeed" | "SetCapture" | "SavePackets" | "RemoveHost"
                | "RenameHost" | "ReplaceHost" | "LabelHost" | "SetChannel" | "RemoveChannel"
                | "ExportContent" => role == AdminOwner,
                _ => matches!(role, AdminViewer | AdminOperator | AdminOwner),
            },
            "grpc.health.v1.Health"
            | "grpc.reflection.v1.ServerReflection"
            | "grpc.reflection.v1alpha.ServerReflection" => true,
            "netguard.peer.v1.RaftService"
            | "netguard.peer.v1.ClusterService"
            | "netguard.peer.v1.AuthorityService" => role == Coordinator,
            other => panic!("no rule for the service {other}"),
        }
    }

    #[test]
    fn checks_every_rpc_with_every_role_and_certificate_state() {
        let mut cells = 0;
        for row in ROLE_TABLE {
            let anyone = row.access == Access::Anyone;
            let or = |reason: &'static str| if anyone { Ok(()) } else { Err(reason) };
            assert_eq!(
                call(row.method, &PresentedCertificate::default(), EnrolmentStatus::Unknown),
                or("no_certificate")
            );
            for &role in Role::ALL {
                let own = presenting(&format!("spiffe://prod/{role}/a"));
                let allowed = may(role, row.method);
                let wrong = if role == Role::Console { "not_signed_in" } else { "wrong_role" };
                let expected = |reason: &'static str| match (anyone, allowed) {
                    (true, _) => Ok(()),
                    (_, false) => Err(wrong),
                    (_, true) => Err(reason),
                };
                let right = if allowed { Ok(()) } else { Err(wrong) };
                assert_eq!(
                    call(row.method, &own, EnrolmentStatus::Enrolled),
                    right,
                    "{} as {role}",
                    row.method
                );
                assert_eq!(
                    call(row.method, &own, EnrolmentStatus::Revoked),
                    expected("revoked"),
                    "{}",
                    row.method
                );
                let unknown = match role {
                    Role::Sensor
                    | Role::Responder
                    | Role::Bouncer
                    | Role::Relay
                    | Role::Console
                    | Role::Decoy => expected("not_enrolled"),
                    _ => right,
                };
                assert_eq!(
                    call(row.method, &own, EnrolmentStatus::Unknown),
                    unknown,
                    "{} as {role}",
                    row.method
                );
                let mut old = own.clone();
                old.certificate.as_mut().unwrap().1 = NOW;
                let is_agent = matches!(
                    role,
                    Role::Sensor | Role::Responder | Role::Relay | Role::Console | Role::Decoy
                );
                let renews = row.method == RENEW && is_agent;
                let late = if renews { Ok(()) } else { or("expired") };
                assert_eq!(
                    call(row.method, &old, EnrolmentStatus::Enrolled),
                    late,
                    "{} as {role}",
                    row.method
                );
                let early = PresentedCertificate { valid_from: Timestamp::from_secs(1_001), ..own.clone() };
                assert_eq!(
                    call(row.method, &early, EnrolmentStatus::Enrolled),
                    late,
                    "{} as {role}",
                    row.method
                );
                let foreign = presenting(&format!("spiffe://other/{role}/a"));
                assert_eq!(call(row.method, &foreign, EnrolmentStatus::Enrolled), or("other_cluster"));
                cells += 6;
            }
        }
        assert_eq!(cells, ROLE_TABLE.len() * Role::ALL.len() * 6);
    }

    /// The calls of `SessionService` that need the session of a person.
    const PERSONAL: [&str; 7] = [
        "GetSession",
        "SetPassword",
        "SignOut",
        "BeginSecondFactor",
        "ConfirmSecondFactor",
        "RenewRecoveryCodes",
        "RemoveSecondFactor",
    ];

    #[test]
    fn a_console_may_do_what_the_role_of_its_person_includes_and_nothing_else() {
        for row in ROLE_TABLE.iter().filter(|row| row.access != Access::Anyone) {
            for person in PEOPLE {
                let secret = SecretHash::of(person.name());
                let admitted = |certificate: Role, secret: &SecretHash| {
                    let presented = presenting(&format!("spiffe://prod/{certificate}/a"));
                    check_access(row.method, &presented, Some(secret), &Fixed(EnrolmentStatus::Enrolled), NOW)
                        .map(|admitted| admitted.unwrap().person.map(|person| person.role))
                        .map_err(|denied| denied.reason())
                };
                let is_personal = PERSONAL.iter().any(|name| row.method.ends_with(name));
                let expected = match may(Role::Console, row.method) {
                    true => Ok(None),
                    false if is_personal || may(person, row.method) => Ok(Some(person)),
                    false => Err("wrong_role_of_person"),
                };
                assert_eq!(admitted(Role::Console, &secret), expected, "{} as {person}", row.method);
                let ended = admitted(Role::Console, &SecretHash::of("ended"));
                let expected = expected.and_then(|person| person.map_or(Ok(None), |_| Err("not_signed_in")));
                assert_eq!(ended, expected.map_err(|_| "not_signed_in"), "{}", row.method);
                // A stolen session is of no use to other programs.
                for other in Role::ALL.iter().filter(|role| **role != Role::Console) {
                    let expected = if may(*other, row.method) { Ok(None) } else { Err("wrong_role") };
                    assert_eq!(admitted(*other, &secret), expected, "{} as {other}", row.method);
                }
            }
        }
    }

    #[test]
    fn an_agent_that_was_off_for_two_weeks_may_renew_unless_it_was_revoked() {
        let day = Duration::from_secs(86_400);
        let after = |days: u32, status| {
            let now = Timestamp::from_secs(2_000).saturating_add(day * days);
            let presented = presenting("spiffe://prod/responder/a");
            check_access(RENEW, &presented, None, &Fixed(status), now)
                .map(|_| ())
                .map_err(|denied| denied.reason())
        };
        assert_eq!(after(13, EnrolmentStatus::Enrolled), Ok(()));
        assert_eq!(after(15, EnrolmentStatus::Enrolled), Err("expired"));
        assert_eq!(after(13, EnrolmentStatus::Revoked), Err("revoked"));
        assert_eq!(after(13, EnrolmentStatus::Unknown), Err("not_enrolled"));
    }

    #[test]
    fn unknown_methods_and_invalid_identities_are_refused() {
        let owner = presenting("spiffe://prod/admin:owner/a");
        for method in ["", "/", "/netguard.v1.AdminService/Reboot", "/netguard.v1.AdminService/block", "//x"]
        {
            assert_eq!(call(method, &owner, EnrolmentStatus::Enrolled), Err("unknown_method"), "{method:?}");
        }
        for uri in
            ["", "CN=admin", "spiffe://prod/*/a", "spiffe://prod/admin/a", "spiffe://prod/admin:owner/a/b"]
        {
            let method = "/netguard.v1.AdminService/GetStatus";
            assert_eq!(
                call(method, &presenting(uri), EnrolmentStatus::Enrolled),
                Err("not_an_identity"),
                "{uri:?}"
            );
        }
    }

    #[test]
    fn refused_callers_get_the_same_status_for_every_reason() {
        let identity: SpiffeId = "spiffe://prod/sensor/a".parse().unwrap();
        let statuses: Vec<_> = [
            Denied::NoCertificate,
            Denied::OtherCluster { cluster: "x".into() },
            Denied::Expired { identity: identity.clone() },
            Denied::NotEnrolled { identity: identity.clone() },
            Denied::Revoked { identity },
        ]
        .iter()
        .map(|denied| (denied.status().code(), denied.status().message().to_owned()))
        .collect();
        assert!(statuses.iter().all(|answer| *answer == statuses[0]), "{statuses:?}");
        assert_eq!(statuses[0].0, Code::Unauthenticated);
    }
}
