//! A client of the admin service over mTLS. It tries all coordinators until one answers.

use anyhow::{Context, bail, ensure};
use netguard_client::{connection::connect_lazy_within, identity::Identity};
use netguard_core::{
    policy::{Mode, Policy},
    time::Timestamp,
};
use netguard_proto::{
    COORDINATOR_SERVER_NAME, MAX_MESSAGE_BYTES, v1, v1::admin_service_client::AdminServiceClient,
};
use netguard_testkit::waiting::Wait;
use std::{
    future::Future,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::{Duration, Instant},
};
use tonic::{Code, Response, Status};

/// Time limit of one call to one coordinator: long enough for a commit, short enough to try another one.
const CALL_TIMEOUT: Duration = Duration::from_secs(3);
/// Time limit for adding a coordinator, which first loads everything that the cluster knows.
const JOIN_TIMEOUT: Duration = Duration::from_secs(60);
const CONNECT_TIMEOUT: Duration = Duration::from_millis(500);
/// Time limit of all attempts of one call.
const DEADLINE: Duration = Duration::from_secs(60);
/// Pause between two attempts, so that a cluster without a leader is not flooded with calls.
const RETRY_INTERVAL: Duration = Duration::from_millis(5);

type Client = AdminServiceClient;

/// A connection to the cluster with the rights of an owner.
#[derive(Debug, Clone)]
pub struct AdminClient {
    clients: Vec<Client>,
    preferred: Arc<AtomicUsize>,
}

impl AdminClient {
    /// Creates a client with the identity in `directory` (key.pem, cert.pem, ca.pem). `addresses` are the
    /// coordinators' listeners for agents.
    ///
    /// Connects at the first call, and again whenever the connection is lost.
    pub fn new(directory: &Path, addresses: &[String]) -> anyhow::Result<Self> {
        let identity = Identity::load(directory)?;
        let clients = addresses
            .iter()
            .map(|address| {
                let channel =
                    connect_lazy_within(CONNECT_TIMEOUT, &identity, address, COORDINATOR_SERVER_NAME)?;
                Ok(AdminServiceClient::new(channel).max_decoding_message_size(MAX_MESSAGE_BYTES))
            })
            .collect::<anyhow::Result<_>>()?;
        Ok(Self { clients, preferred: Arc::default() })
    }

    /// Calls one coordinator after the other until one answers. A refusal is an answer. `call_name` is in error
    /// messages.
    pub async fn call<T, F>(&self, call_name: &str, call: impl Fn(Client) -> F) -> anyhow::Result<T>
    where
        F: Future<Output = Result<Response<T>, Status>>,
    {
        self.call_within(CALL_TIMEOUT, call_name, call).await
    }

    /// Does the same with another time limit for each coordinator.
    async fn call_within<T, F>(
        &self,
        time_limit: Duration,
        call_name: &str,
        call: impl Fn(Client) -> F,
    ) -> anyhow::Result<T>
    where
        F: Future<Output = Result<Response<T>, Status>>,
    {
        let deadline = Instant::now() + DEADLINE;
        loop {
            let preferred = self.preferred.load(Ordering::Relaxed);
            let client = self
                .clients
                .get(preferred % self.clients.len())
                .context("the client has no coordinator addresses")?;
            let error = match tokio::time::timeout(time_limit, call(client.clone())).await {
                Ok(Ok(response)) => return Ok(response.into_inner()),
                Ok(Err(status)) if is_refusal(status.code()) => bail!("{call_name}: {}", status.message()),
                Ok(Err(status)) => format!("{:?}: {}", status.code(), status.message()),
                Err(_) => format!("no answer in {time_limit:?}"),
            };
            if Instant::now() >= deadline {
                bail!(
                    "{call_name}: no coordinator answered within {DEADLINE:?}; the last error was: {error}"
                );
            }
            self.preferred.store(preferred.wrapping_add(1), Ordering::Relaxed);
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }

    pub async fn status(&self) -> anyhow::Result<v1::Status> {
        self.call("status", |mut client| async move { client.get_status(v1::GetStatusRequest {}).await })
            .await
    }

    /// Creates a join token for one agent with this role and name.
    pub async fn token(&self, role: &str, name: &str) -> anyhow::Result<String> {
        let request = v1::CreateTokenRequest {
            role: role.into(),
            name: name.into(),
            ttl_seconds: 600,
            ..Default::default()
        };
        let created = self
            .call("token", |mut client| {
                let request = request.clone();
                async move { client.create_token(request).await }
            })
            .await?;
        Ok(created.token)
    }

    pub async fn add_coordinator(
        &self,
        request: v1::AddCoordinatorRequest,
    ) -> anyhow::Result<v1::WriteResponse> {
        self.call_within(JOIN_TIMEOUT, "add coordinator", |mut client| {
            let request = request.clone();
            async move { client.add_coordinator(request).await }
        })
        .await
    }

    /// Returns what the cluster knows about an address, a service or a decision.
    pub async fn explain(&self, subject: &str) -> anyhow::Result<v1::Explanation> {
        let request = v1::ExplainRequest { what: subject.into(), brief: false };
        self.call("explain", |mut client| {
            let request = request.clone();
            async move { client.explain(request).await }
        })
        .await
    }

    /// Waits until a decision about the subject is in force on this number of hosts. Returns the decision and the
    /// time at which the last host had it.
    pub async fn wait_until_effective(
        &self,
        subject: &str,
        hosts: usize,
        limit: Duration,
    ) -> anyhow::Result<(v1::Decision, Timestamp)> {
        let wait = Wait::at_most(limit);
        loop {
            let explained = self.explain(subject).await?;
            for found in &explained.decisions {
                let effective = found.hosts.iter().filter(|host| host.effective).count();
                if let Some(decision) = &found.decision
                    && effective >= hosts
                {
                    let last = found.hosts.iter().map(|host| host.effective_at).max().unwrap_or_default();
                    return Ok((decision.clone(), Timestamp::from_micros(last)));
                }
            }
            ensure!(
                wait.pause().await,
                "{subject} is not in force on {hosts} hosts after {limit:?}: {explained:?}"
            );
        }
    }

    /// Returns all decisions, including simulated ones. The read is linearizable, so that no acknowledged
    /// decision is missing.
    pub async fn decisions(&self) -> anyhow::Result<Vec<v1::Decision>> {
        let mut decisions = Vec::new();
        let mut page = String::new();
        loop {
            let request = v1::ListDecisionsRequest {
                limit: 10_000,
                page: page.clone(),
                linearizable: true,
                ..v1::ListDecisionsRequest::default()
            };
            let response = self
                .call("list decisions", |mut client| {
                    let request = request.clone();
                    async move { client.list_decisions(request).await }
                })
                .await?;
            decisions.extend(response.decisions);
            if response.next_page.is_empty() {
                return Ok(decisions);
            }
            page = response.next_page;
        }
    }

    pub async fn block(&self, request: &v1::BlockRequest) -> anyhow::Result<v1::WriteResponse> {
        self.call("block", |mut client| {
            let request = request.clone();
            async move { client.block(request).await }
        })
        .await
    }

    pub async fn unblock(&self, subject: &str) -> anyhow::Result<v1::WriteResponse> {
        let request = v1::UnblockRequest {
            what: subject.into(),
            reason: "lab".into(),
            request_id: request_id(),
            ..Default::default()
        };
        self.call("unblock", |mut client| {
            let request = request.clone();
            async move { client.unblock(request).await }
        })
        .await
    }

    /// Enforces decisions, and lets the private addresses of the lab stand for clients in the Internet.
    pub async fn enforce_as_public(&self) -> anyhow::Result<()> {
        let lab = "10.0.0.0/8".parse()?;
        self.change_policy(|policy| {
            policy.mode = Mode::Enforce;
            policy.block_inside = vec![lab];
        })
        .await
    }

    /// Enforces all decisions at once, however many there are. What the policy does about many decisions protects against mistakes, and
    /// would only distort a measurement.
    pub async fn enforce_without_limits(&self) -> anyhow::Result<()> {
        self.enforce_as_public().await?;
        self.change_policy(|policy| {
            policy.max_new_decisions_per_minute = 1_000_000;
            policy.canary.enabled = false;
        })
        .await
    }

    /// Changes the cluster's policy.
    pub async fn change_policy(&self, change: impl FnOnce(&mut Policy)) -> anyhow::Result<()> {
        let current = self
            .call("policy show", |mut client| async move {
                client.get_policy(v1::GetPolicyRequest { version: 0 }).await
            })
            .await?;
        let mut policy =
            serde_norway::from_str(&current.yaml).context("the cluster's policy cannot be parsed")?;
        change(&mut policy);
        let request = v1::ApplyPolicyRequest {
            yaml: serde_norway::to_string(&policy)?,
            base_version: current.version,
            dry_run: false,
        };
        self.call("policy apply", |mut client| {
            let request = request.clone();
            async move { client.apply_policy(request).await }
        })
        .await?;
        Ok(())
    }
}

/// Returns a random id, so that a write that was sent to two coordinators is applied once.
#[must_use]
pub fn request_id() -> Vec<u8> {
    uuid::Uuid::new_v4().as_bytes().to_vec()
}

/// Returns whether every coordinator would refuse the call in the same way.
fn is_refusal(code: Code) -> bool {
    matches!(
        code,
        Code::InvalidArgument
            | Code::NotFound
            | Code::AlreadyExists
            | Code::PermissionDenied
            | Code::FailedPrecondition
            | Code::Unimplemented
            | Code::OutOfRange
    )
}
