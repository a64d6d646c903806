//! Identifies pods by the tokens of their service accounts, which the API server reviews.

use super::KubernetesConfig;
use k8s_openapi::api::authentication::v1::{TokenReview, TokenReviewSpec, TokenReviewStatus};
use kube::{Api, Client, api::PostParams};
use netguard_core::identity::Role;
use netguard_daemon::BoxFuture;
use netguard_kubernetes::{
    agent_name,
    request::{ApiError, answer},
};
use std::{collections::BTreeMap, sync::Arc};

/// Longest accepted token, in bytes. Those of Kubernetes have 1 to 2 KiB.
const MAX_TOKEN_BYTES: usize = 8 << 10;

/// Has the API server review tokens.
#[derive(Debug, Clone)]
pub struct Reviewer {
    reviews: Api<TokenReview>,
    audience: String,
    accounts: Arc<BTreeMap<String, Role>>,
}

/// The role and name of a pod, which Kubernetes has confirmed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PodIdentity {
    pub role: Role,
    /// The node's name for sensors and responders, the pod's name for other roles.
    pub name: String,
}

/// Why a token was not accepted.
#[derive(Debug, thiserror::Error)]
pub enum ReviewError {
    #[error(transparent)]
    Api(#[from] ApiError),
    #[error("the service account's token is not valid here: {0}")]
    NotAuthenticated(String),
    #[error(
        "the service account {0} has no role here: see `kubernetes.accounts` in the coordinators' configuration"
    )]
    NoRole(String),
    #[error(
        "Kubernetes does not report on which node or in which pod the token is used: this needs Kubernetes 1.30"
    )]
    NoLocation,
}

impl Reviewer {
    #[must_use]
    pub fn new(api: Client, config: &KubernetesConfig) -> Self {
        Self {
            reviews: Api::all(api),
            audience: config.audience.clone(),
            accounts: Arc::new(config.accounts.clone()),
        }
    }

    /// Returns whether `text` looks like a service account's token: three parts of base64url, the first an object (RFC
    /// 7515 section 7.1).
    #[must_use]
    pub fn looks_like_token(text: &str) -> bool {
        let part = |part: &str| {
            !part.is_empty() && part.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-' || b == b'_')
        };
        text.len() <= MAX_TOKEN_BYTES
            && text.starts_with("eyJ")
            && text.split('.').count() == 3
            && text.split('.').all(part)
    }

    /// Returns the role and name of the pod that a token belongs to.
    ///
    /// Errors: see [`ReviewError`].
    pub fn review<'a>(&'a self, token: &'a str) -> BoxFuture<'a, Result<PodIdentity, ReviewError>> {
        Box::pin(async move {
            let spec = TokenReviewSpec {
                token: Some(token.to_owned()),
                audiences: Some(vec![self.audience.clone()]),
            };
            let request = TokenReview { spec, ..TokenReview::default() };
            let review = answer(self.reviews.create(&PostParams::default(), &request)).await?;
            self.parse_review(review.status.unwrap_or_default())
        })
    }

    pub(super) fn parse_review(&self, status: TokenReviewStatus) -> Result<PodIdentity, ReviewError> {
        // A server that does not support audiences omits them. Its answer then only says that the token is valid for
        // the API server itself.
        let for_us = status.audiences.is_some_and(|audiences| audiences.contains(&self.audience));
        if status.authenticated != Some(true) || !for_us {
            let why = status.error.as_deref().unwrap_or("it is for another audience, or has expired");
            return Err(ReviewError::NotAuthenticated(why.to_owned()));
        }
        let user = status.user.unwrap_or_default();
        let username = user.username.unwrap_or_default();
        let account =
            username.strip_prefix("system:serviceaccount:").unwrap_or_default().replacen(':', "/", 1);
        let role = *self.accounts.get(&account).ok_or(ReviewError::NoRole(username))?;
        let field = if matches!(role, Role::Sensor | Role::Responder) { "node-name" } else { "pod-name" };
        let extra = user.extra.unwrap_or_default();
        let names = extra.get(&format!("authentication.kubernetes.io/{field}"));
        let name = names.and_then(|names| names.first()).filter(|name| !name.is_empty());
        let name = name.ok_or(ReviewError::NoLocation)?;
        Ok(PodIdentity { role, name: agent_name(name) })
    }
}
