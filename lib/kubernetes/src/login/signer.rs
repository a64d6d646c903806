//! The coordinators' side of a login: finds out who made a request and which role they have, and records the answer.

use super::{
    Release, Secret,
    release::{GROUP, RESOURCE},
    secret::request_pem,
    user_name::admin_name,
};
use crate::request::{ApiError, answer};
use futures_util::future::BoxFuture;
use k8s_openapi::{
    ByteString,
    api::{
        authorization::v1::{ResourceAttributes, SubjectAccessReview, SubjectAccessReviewSpec},
        certificates::v1::{CertificateSigningRequest, CertificateSigningRequestSpec},
    },
};
use kube::{
    Api, Client,
    api::{Patch, PatchParams, PostParams},
};
use netguard_core::{identity::Role, time::Timestamp};
use serde_json::{Value, json};
use std::time::Duration;

/// Lifetime of a user's certificate, and so the longest time for which a removed binding still has an effect.
pub const CERTIFICATE_LIFETIME: Duration = Duration::from_secs(10 * 60);
/// Greatest age of a request in seconds, since it keeps the groups that its user had then. It allows for an API server
/// whose clock is behind.
const MAX_REQUEST_AGE_SECONDS: u64 = 5 * 60;
/// The verb that grants each role, the highest first. A role that may read everything has none of these verbs.
const VERBS: [(&str, Role); 3] =
    [("own", Role::AdminOwner), ("operate", Role::AdminOperator), ("view", Role::AdminViewer)];

/// Answers the CertificateSigningRequests that name one release.
#[derive(Debug, Clone)]
pub struct Signer {
    release: Release,
    requests: Api<CertificateSigningRequest>,
    reviews: Api<SubjectAccessReview>,
}

/// A user with a role from RBAC.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Login {
    /// The name in Kubernetes.
    pub user: String,
    /// The name in NetGuard.
    pub name: String,
    pub role: Role,
}

/// Why a user gets no certificate.
#[derive(Debug, thiserror::Error)]
pub enum LoginError {
    #[error(transparent)]
    Api(#[from] ApiError),
    #[error("Kubernetes has no open CertificateSigningRequest of this caller for this key and this release")]
    NoRequest,
    #[error(
        "the CertificateSigningRequest is too old: check the clocks of the API server and of the coordinators"
    )]
    TooOld,
    #[error("{0}")]
    NoRole(String),
}

impl Signer {
    /// Creates the signer of the coordinators in `stateful_set`, which run in the default namespace of `client`.
    #[must_use]
    pub fn new(client: Client, stateful_set: &str) -> Self {
        let release =
            Release { namespace: client.default_namespace().to_owned(), name: stateful_set.to_owned() };
        Self { release, requests: Api::all(client.clone()), reviews: Api::all(client) }
    }

    /// Returns the user who has requested a certificate for `csr` (PKCS#10, DER). The request of a user without a role
    /// is marked as denied.
    ///
    /// Errors: see [`LoginError`].
    pub fn review<'a>(
        &'a self,
        secret: &'a Secret,
        csr: &'a [u8],
        now: Timestamp,
    ) -> BoxFuture<'a, Result<Login, LoginError>> {
        Box::pin(async move {
            let request = answer(self.requests.get_opt(&secret.request_name())).await?;
            let request =
                request.filter(|request| self.is_open(request, csr)).ok_or(LoginError::NoRequest)?;
            let created = request.metadata.creation_timestamp.map_or(0, |time| time.0.as_second());
            if now.as_secs().saturating_sub(u64::try_from(created).unwrap_or(0)) > MAX_REQUEST_AGE_SECONDS {
                return Err(LoginError::TooOld);
            }

            let user = request.spec.username.clone().ok_or(LoginError::NoRequest)?;
            for (verb, role) in VERBS {
                if self.is_allowed(&request.spec, verb).await? {
                    return Ok(Login { name: admin_name(&user), user, role });
                }
            }
            self.set_status(secret, "approval", condition("Denied", "NoRole")).await;
            Err(LoginError::NoRole(self.release.describe_missing_binding(&user)))
        })
    }

    /// Adds the certificate to its request. The request cannot be used again then, and Kubernetes deletes it.
    pub fn record_certificate<'a>(&'a self, secret: &'a Secret, pem: &'a str) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            self.set_status(secret, "approval", condition("Approved", "RoleGranted")).await;
            self.set_status(secret, "status", json!({ "certificate": ByteString(pem.into()) })).await;
        })
    }

    fn is_open(&self, request: &CertificateSigningRequest, csr: &[u8]) -> bool {
        let is_answered = request.status.as_ref().is_some_and(|status| {
            let is_refused =
                status.conditions.iter().flatten().any(|condition| condition.type_ != "Approved");
            is_refused || status.certificate.is_some()
        });
        !is_answered
            && request.spec.signer_name == self.release.signer_name()
            && request.spec.request == request_pem(csr)
    }

    async fn is_allowed(&self, user: &CertificateSigningRequestSpec, verb: &str) -> Result<bool, ApiError> {
        let attributes = ResourceAttributes {
            group: Some(GROUP.to_owned()),
            resource: Some(RESOURCE.to_owned()),
            name: Some(self.release.fleet()),
            verb: Some(verb.to_owned()),
            ..ResourceAttributes::default()
        };
        let spec = SubjectAccessReviewSpec {
            user: user.username.clone(),
            uid: user.uid.clone(),
            groups: user.groups.clone(),
            extra: user.extra.clone(),
            resource_attributes: Some(attributes),
            non_resource_attributes: None,
        };
        let review = SubjectAccessReview { spec, ..SubjectAccessReview::default() };
        let review = answer(self.reviews.create(&PostParams::default(), &review)).await?;
        Ok(review.status.is_some_and(|status| status.allowed))
    }

    /// A failure does not end the login: the request then becomes too old, and Kubernetes deletes it after a day.
    async fn set_status(&self, secret: &Secret, subresource: &str, status: Value) {
        let (name, patch) = (secret.request_name(), Patch::Merge(json!({ "status": status })));
        let parameters = PatchParams::default();
        if let Err(error) =
            answer(self.requests.patch_subresource(subresource, &name, &parameters, &patch)).await
        {
            tracing::warn!(
                "the answer to the CertificateSigningRequest {name} could not be recorded: {error}"
            );
        }
    }
}

fn condition(kind: &str, reason: &str) -> Value {
    json!({ "conditions": [{ "type": kind, "status": "True", "reason": reason }] })
}
