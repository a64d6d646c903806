//! Subscribes to the decisions that any reachable coordinator pushes.
//!
//! Invariants: there is one subscription at a time, and its messages carry its number. After a loss, the next
//! subscription continues at the responder's position. Reconnections are spread over time, so that ten
//! thousand responders do not return at the same moment.

mod paced_reports;

use crate::enforcer::Position;
use netguard_client::endpoints::Endpoints;
use netguard_daemon::{BoxFuture, backoff::Backoff, clock, identity::Identity};
use netguard_proto::{
    MAX_MESSAGE_BYTES, PUSH_FORMAT, SLOW_FROM_REPORT_AFTER_MS, SLOW_INTERVAL,
    v1::{self, responder_service_client::ResponderServiceClient},
};
use paced_reports::{Pace, PacedReports};
use std::{
    sync::{Arc, atomic::Ordering},
    time::Duration,
};
use tokio::{
    sync::{mpsc, watch},
    time::Instant,
};

/// Capacity of the queue to the event loop. It collects pushes while a transaction is running.
pub(crate) const PUSH_QUEUE: usize = 256;
/// Capacity of the queue of outgoing reports. Each report has the complete state, so a later one replaces one
/// that does not fit.
const REPORT_QUEUE: usize = 16;
/// A coordinator sends a digest every 10 s, so a stream without messages for three of them is dead.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(35);
/// After a subscription of this duration, the next one starts without a delay.
const STABLE_AFTER: Duration = Duration::from_secs(10);

/// Distinguishes this process from that of another machine with the same identity.
static PROCESS: std::sync::LazyLock<u64> = std::sync::LazyLock::new(rand::random);

/// Messages to the event loop.
#[derive(Debug)]
pub enum FromCluster {
    /// A subscription was established. Reports go to `reports`, and all its pushes carry `number`.
    Connected { number: u64, reports: mpsc::Sender<Box<v1::EnforcementReport>> },
    Push {
        number: u64,
        push: Box<v1::Push>,
        /// When the push arrived, by the steady clock.
        came_at: i64,
    },
    /// The subscription ended or could not be established.
    Lost { why: String },
}

/// Where the next subscription starts.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ResumePoint {
    /// The position of the current decisions; `None` if there are none from the cluster.
    pub position: Option<Position>,
    /// Whether the next subscription has to start with a snapshot, which must not be older than `position`.
    pub needs_snapshot: bool,
    /// Incremented to end the current subscription.
    pub restart: u64,
    /// Whether `position` is that of stored decisions, which are not enforced yet.
    pub restarted: bool,
}

/// Maintains a subscription until it is dropped.
#[derive(Debug)]
pub struct Subscription {
    pub endpoints: Endpoints,
    pub identity: watch::Receiver<Arc<Identity>>,
    pub backend: &'static str,
    /// `None` on a host that answers no proxies.
    pub challenge: Option<crate::forward_auth::ChallengeBlocked>,
    pub resume: watch::Receiver<ResumePoint>,
    pub to_enforcer: mpsc::Sender<FromCluster>,
    pub callers: Option<crate::callers::Link>,
}

impl Subscription {
    /// Runs until the event loop has ended.
    pub fn run(self) -> BoxFuture<'static, ()> {
        Box::pin(self.keep_subscribed())
    }

    async fn keep_subscribed(mut self) {
        let mut backoff = Backoff::new();
        let (mut number, mut left, pace) = (0, None, Arc::default());
        while !self.to_enforcer.is_closed() {
            number += 1;
            let (started, serial) = (Instant::now(), self.identity.borrow().serial.clone());
            let why = match self.subscribe(number, &mut left, &pace).await {
                Ok(why) => why,
                Err(error) => format!("{error:#}"),
            };
            if self.to_enforcer.send(FromCluster::Lost { why }).await.is_err() {
                return;
            }
            // A renewal is no failure, however short the lifetime of certificates is.
            if started.elapsed() >= STABLE_AFTER || self.identity.borrow().serial != serial {
                backoff.reset();
            }
            backoff.wait().await;
        }
    }

    /// Runs one subscription and returns why it ended. `left` is the coordinator that was lost or that sent
    /// this host away; the next subscription starts at another one.
    async fn subscribe(
        &mut self,
        number: u64,
        left: &mut Option<String>,
        pace: &Arc<Pace>,
    ) -> anyhow::Result<String> {
        let identity = self.identity.borrow_and_update().clone();
        let (address, channel) =
            Box::pin(self.endpoints.connect_avoiding(&identity, left.as_deref())).await?;
        *left = Some(address.clone());
        let mut client = ResponderServiceClient::new(channel)
            .max_decoding_message_size(MAX_MESSAGE_BYTES)
            .max_encoding_message_size(MAX_MESSAGE_BYTES);
        let ResumePoint { position, needs_snapshot, restart, restarted } =
            self.resume.borrow_and_update().clone();
        let position = position.unwrap_or_default();
        let request = v1::SubscribeRequest {
            from_revision: if needs_snapshot { 0 } else { position.revision },
            at_least: if needs_snapshot { position.revision } else { 0 },
            ledger_id: position.ledger_id,
            version: env!("CARGO_PKG_VERSION").to_owned(),
            backend: self.backend.to_owned(),
            reads: PUSH_FORMAT,
            restarted,
            process: *PROCESS,
            answers_proxies: self.challenge.is_some(),
            challenges_blocked: self.challenge == Some(crate::forward_auth::ChallengeBlocked::On),
        };
        let mut pushes = client
            .subscribe(request)
            .await
            .map_err(|status| anyhow::anyhow!("{address} refused the subscription: {}", status.message()))?
            .into_inner();
        let (reports, outgoing) = mpsc::channel(REPORT_QUEUE);
        let callers_client = client.clone();
        let mut reporting = std::pin::pin!(client.report(PacedReports::new(outgoing, pace.clone())));
        tracing::info!(coordinator = %address, "subscribed");
        self.to_enforcer.send(FromCluster::Connected { number, reports }).await?;
        let mut patience = SILENCE_TIMEOUT;
        loop {
            tokio::select! {
                message = tokio::time::timeout(patience, pushes.message()) => match message {
                    Ok(Ok(Some(push))) if push.waiting => {}
                    Ok(Ok(Some(push))) => {
                        pace.report_after_ms.store(push.report_after_ms, Ordering::Relaxed);
                        if push.report_after_ms >= SLOW_FROM_REPORT_AFTER_MS {
                            patience = SLOW_INTERVAL + SILENCE_TIMEOUT;
                        }
                        self.endpoints.known().remember(&push.coordinators);
                        if let (Some(callers), Some(v1::push::Of::Digest(_))) = (&self.callers, &push.of) {
                            callers.watch(&push.watches, &callers_client);
                        }
                        let came_at = clock::steady();
                        self.to_enforcer.send(FromCluster::Push { number, push: push.into(), came_at }).await?;
                    }
                    Ok(Ok(None)) => return Ok(format!("{address} ended the subscription")),
                    Ok(Err(status)) => return Ok(format!("{address}: {}", status.message())),
                    Err(_) => return Ok(format!("{address} sent nothing for {} s", patience.as_secs())),
                },
                ended = &mut reporting => {
                    let why = ended.err().map(|status| status.message().to_owned()).unwrap_or_default();
                    return Ok(format!("{address} accepts no more reports: {why}"));
                }
                renewed = self.identity.changed() => {
                    renewed?;
                    *left = None;
                    return Ok("the certificate was renewed".to_owned());
                }
                () = wait_for_restart(&mut self.resume, restart) => {
                    *left = None;
                    return Ok("a new snapshot is needed".to_owned());
                }
            }
        }
    }
}

/// Returns when the current subscription has to end. `restart` is the value with which it began, so that a request that
/// came at the same time as a push is not missed.
async fn wait_for_restart(resume: &mut watch::Receiver<ResumePoint>, restart: u64) {
    if resume.wait_for(|resume| resume.restart != restart).await.is_err() {
        // The event loop has ended, which the next message to it will show.
        std::future::pending::<()>().await;
    }
}
