//! The user's side of a login: the requests to the API server with which a workstation reaches one release.

use super::{Context, Release, Secret, discovery, secret::request_pem};
use crate::request::{ApiError, answer};
use futures_util::future::{BoxFuture, join_all};
use k8s_openapi::{
    api::{
        apps::v1::StatefulSet,
        authentication::v1::SelfSubjectReview,
        certificates::v1::{CertificateSigningRequest, CertificateSigningRequestSpec},
        core::v1::{ConfigMap, Pod},
    },
    jiff::Timestamp,
};
use kube::{
    Api, Client,
    api::{ApiResource, DynamicObject, ObjectMeta, PostParams},
};
use std::fmt;
use tokio::{io::DuplexStream, sync::Mutex};

/// Most pods that are tried: more than a cluster has coordinators.
const MAX_PODS: u64 = 16;

/// A user's access to the coordinators of a release.
pub struct Session {
    context: Context,
    release: Release,
    client: Mutex<Client>,
}

/// Why a release cannot be used. Each text says what to check.
#[derive(Debug, thiserror::Error)]
pub enum SessionError {
    /// The kubeconfig cannot be used, or does not lead to exactly one release.
    #[error("{0}")]
    Usage(String),
    #[error("{0}")]
    Refused(String),
    #[error("{0}")]
    Unreachable(String),
}

impl From<ApiError> for SessionError {
    fn from(error: ApiError) -> Self {
        match &error {
            ApiError::Refused(status) if matches!(status.code, 401 | 403) => {
                Self::Refused(format!("{error}; check that kubectl works with this context"))
            }
            _ => Self::Unreachable(error.to_string()),
        }
    }
}

impl Session {
    /// Opens a session with the only release in `namespace` or in the cluster.
    ///
    /// Errors: see [`SessionError`].
    pub fn discover(context: Context, namespace: Option<&str>) -> BoxFuture<'_, Result<Self, SessionError>> {
        Box::pin(async move {
            let client = new_client(&context).await?;
            let releases = Vec::from_iter(discovery::releases(&client, namespace).await?);
            let place = format!("the context {}", context.name);
            match releases.as_slice() {
                [release] => Ok(Self { context, release: release.clone(), client: Mutex::new(client) }),
                [] => Err(SessionError::Usage(format!(
                    "NetGuard was not found with {place}: check --context and --namespace"
                ))),
                several => {
                    let namespaces: Vec<&str> = several.iter().map(|it| it.namespace.as_str()).collect();
                    Err(SessionError::Usage(format!(
                        "{place} has NetGuard in {}: choose one with --namespace",
                        namespaces.join(", ")
                    )))
                }
            }
        })
    }

    /// Opens a session with a release that was discovered earlier.
    ///
    /// Errors: the context cannot be used any more.
    pub fn open(context: Context, release: Release) -> BoxFuture<'static, Result<Self, SessionError>> {
        Box::pin(async move {
            let client = Mutex::new(new_client(&context).await?);
            Ok(Self { context, release, client })
        })
    }

    #[must_use]
    pub const fn release(&self) -> &Release {
        &self.release
    }

    /// Returns the user's name in Kubernetes.
    ///
    /// Errors: see [`SessionError`].
    pub fn user(&self) -> BoxFuture<'_, Result<String, SessionError>> {
        Box::pin(async move {
            let reviews = Api::<SelfSubjectReview>::all(self.client().await?);
            let review =
                answer(reviews.create(&PostParams::default(), &SelfSubjectReview::default())).await?;
            Ok(review.status.and_then(|status| status.user_info?.username).unwrap_or_default())
        })
    }

    /// Returns the names of the coordinators' pods, the ready ones first.
    ///
    /// Errors: see [`SessionError`].
    pub fn pods(&self) -> BoxFuture<'_, Result<Vec<String>, SessionError>> {
        Box::pin(async move {
            let Release { namespace, name } = &self.release;
            let client = self.client().await?;
            let api = |resource: ApiResource| {
                Api::<DynamicObject>::namespaced_with(client.clone(), namespace, &resource)
            };
            let (sets, pods) =
                (api(ApiResource::erase::<StatefulSet>(&())), api(ApiResource::erase::<Pod>(&())));
            let set = self.explain(answer(sets.get_opt(name)).await).await?.ok_or_else(|| {
                SessionError::Usage(format!(
                    "the namespace {namespace} has no StatefulSet {name}: run `netguard login` again, or `netguard logout`"
                ))
            })?;
            let replicas = set.data["spec"]["replicas"].as_u64().unwrap_or(1).clamp(1, MAX_PODS);
            let names: Vec<String> = (0..replicas).map(|ordinal| format!("{name}-{ordinal}")).collect();
            if set.data["status"]["readyReplicas"] == replicas {
                return Ok(names);
            }

            // A port forward to a node that is down fails only after its timeout.
            let mut requests = Vec::new();
            for name in &names {
                requests.push(answer(pods.get(name)));
            }
            let found = join_all(requests).await;
            let mut ranked: Vec<_> = names.into_iter().zip(found).collect();
            ranked.sort_by_key(|(_, pod)| !pod.as_ref().is_ok_and(is_ready));
            Ok(ranked.into_iter().map(|(name, _)| name).collect())
        })
    }

    /// Returns the CA certificates of the fleet that the coordinators have published, in PEM.
    ///
    /// Errors: see [`SessionError`].
    pub fn published_ca(&self) -> BoxFuture<'_, Result<String, SessionError>> {
        Box::pin(async move {
            let maps = Api::<ConfigMap>::namespaced(self.client().await?, &self.release.namespace);
            let name = self.release.published();
            let map = self.explain(answer(maps.get_opt(&name)).await).await?;
            map.and_then(|map| map.data?.remove("ca.pem")).ok_or_else(|| {
                SessionError::Unreachable(format!(
                    "the coordinators have not published their CA in the ConfigMap {name}: check that their pods run"
                ))
            })
        })
    }

    /// Creates a CertificateSigningRequest for `csr` (PKCS#10, DER). Returns the secret for the coordinator.
    ///
    /// Errors: see [`SessionError`].
    pub fn request_certificate<'a>(&'a self, csr: &'a [u8]) -> BoxFuture<'a, Result<Secret, SessionError>> {
        Box::pin(async move {
            let secret = Secret::generate();
            let request = CertificateSigningRequest {
                metadata: ObjectMeta { name: Some(secret.request_name()), ..ObjectMeta::default() },
                spec: CertificateSigningRequestSpec {
                    request: request_pem(csr),
                    signer_name: self.release.signer_name(),
                    usages: Some(vec!["digital signature".to_owned(), "client auth".to_owned()]),
                    ..CertificateSigningRequestSpec::default()
                },
                status: None,
            };
            let requests = Api::<CertificateSigningRequest>::all(self.client().await?);
            self.explain(answer(requests.create(&PostParams::default(), &request)).await).await?;
            Ok(secret)
        })
    }

    /// Opens a connection to a port of a coordinator's pod, through the API server.
    ///
    /// Errors: see [`SessionError`].
    pub fn forward<'a>(
        &'a self,
        pod: &'a str,
        port: u16,
    ) -> BoxFuture<'a, Result<DuplexStream, SessionError>> {
        Box::pin(async move {
            let pods = Api::<Pod>::namespaced(self.client().await?, &self.release.namespace);
            let forwarded = self.explain(answer(pods.portforward(pod, &[port])).await).await;
            let mut forwarder = forwarded.map_err(|error| match error {
                SessionError::Unreachable(why) => SessionError::Unreachable(format!("{pod}: {why}")),
                other => other,
            })?;
            // The task of the forwarder runs on until the stream is dropped.
            let stream = forwarder.take_stream(port);
            stream.ok_or_else(|| SessionError::Unreachable(format!("{pod}: port {port} was not forwarded")))
        })
    }

    /// Returns the client. kube renews tokens by itself, but not a client certificate from a plugin.
    async fn client(&self) -> Result<Client, SessionError> {
        let mut client = self.client.lock().await;
        if client.valid_until().is_some_and(|end| end <= Timestamp::now()) {
            *client = new_client(&self.context).await?;
        }
        Ok(client.clone())
    }

    /// Adds the remedy if RBAC has refused a request that each of the chart's roles allows.
    async fn explain<T>(&self, answered: Result<T, ApiError>) -> Result<T, SessionError> {
        match answered {
            Err(ApiError::Refused(status)) if status.is_forbidden() => {
                let remedy = self.release.describe_missing_binding(&self.user().await?);
                Err(SessionError::Refused(format!("{}. It seems that {remedy}", status.message)))
            }
            answered => Ok(answered?),
        }
    }
}

impl fmt::Debug for Session {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Session")
            .field("context", &self.context)
            .field("release", &self.release)
            .finish_non_exhaustive()
    }
}

async fn new_client(context: &Context) -> Result<Client, SessionError> {
    context.client().await.map_err(|error| {
        SessionError::Usage(format!("the context {} of the kubeconfig cannot be used: {error}", context.name))
    })
}

fn is_ready(pod: &DynamicObject) -> bool {
    let mut conditions = pod.data["status"]["conditions"].as_array().into_iter().flatten();
    conditions.any(|condition| condition["type"] == "Ready" && condition["status"] == "True")
}
