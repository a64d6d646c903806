//! Queries the cluster for `top`: at regular intervals, and immediately when an event reports a change.
//!
//! Invariant: it runs until its receiver is dropped, whether or not coordinators answer.

use super::{
    fleet::{Answers, Update},
    latency::WINDOW,
};
use crate::{
    Failure,
    cluster::{Cluster, Retry},
    commands::{agents, explain},
    moment,
    output::View as _,
};
use netguard_core::event::EventRecord;
use netguard_proto::{
    hosts::SMALL_FLEET,
    json::Decision,
    v1::{GetStatusRequest, HostQuery, ListDecisionsRequest, WatchRequest},
};
use std::time::Duration;
use tokio::{
    sync::{
        mpsc::{self, Receiver, Sender},
        watch,
    },
    time::{Instant, sleep, sleep_until, timeout},
};

/// Interval between two rounds of queries.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Minimum pause between two rounds, however many changes there are.
const MIN_POLL_PAUSE: Duration = Duration::from_millis(250);
/// Interval at which the certificate is checked for renewal. It is valid for hours.
const IDENTITY_CHECK_INTERVAL: Duration = Duration::from_secs(600);
/// Maximum number of decisions shown: more than anybody scrolls through, and some 300 KiB.
const MAX_DECISIONS: u32 = 500;
/// Number of decisions for which the time until their enforcement is queried at the start.
const TIMED_DECISIONS: usize = 16;
/// Maximum number of updates that wait to be drawn.
const MAX_WAITING_UPDATES: usize = 256;

/// Updates about the cluster, and a way to request explanations.
#[derive(Debug)]
pub(super) struct Feed {
    pub(super) updates: Receiver<Update>,
    /// The last explanation that was requested.
    request: watch::Sender<Option<String>>,
}

impl Feed {
    /// Returns the feed, and the future that fills it for as long as it is polled.
    pub(super) fn new(cluster: &Cluster) -> (Self, impl Future<Output = ()> + use<>) {
        let (sender, updates) = mpsc::channel(MAX_WAITING_UPDATES);
        let (request, requests) = watch::channel(None);
        // Several changes that arrive during one round lead to a single further round.
        let (changed, changes) = mpsc::channel(1);
        let events = follow_events(cluster.clone(), sender.clone(), changed);
        let queries = poll(cluster.clone(), sender, requests, changes);
        let fill = async {
            tokio::join!(events, queries);
        };
        (Self { updates, request }, fill)
    }

    /// Requests an explanation, which arrives as an update. It replaces a request that is still waiting.
    pub(super) fn explain(&self, query: String) {
        self.request.send_replace(Some(query));
    }
}

/// Queries everything that is shown.
pub(super) async fn query_all(cluster: &mut Cluster) -> Result<Answers, Failure> {
    let status =
        cluster.call(Retry::Safe, async |mut client| client.get_status(GetStatusRequest {}).await).await?;
    let newest =
        ListDecisionsRequest { limit: MAX_DECISIONS, newest: true, ..ListDecisionsRequest::default() };
    let decisions =
        cluster.call(Retry::Safe, async |mut client| client.list_decisions(newest.clone()).await).await?;
    let first = HostQuery { limit: Some(SMALL_FLEET), without_revoked: true, ..HostQuery::default() };
    let agents = agents::fetch(None, first, cluster).await?;
    Ok(Answers { status, decisions, agents })
}

/// Queries how long the latest decisions took to reach each host. Events report this only for new ones.
pub(super) async fn recent_latencies(
    cluster: &mut Cluster,
    answers: &Answers,
) -> Result<Vec<Update>, Failure> {
    let now = moment::by(&cluster.clock());
    let recent = |created: u64| now.saturating_sub(created) < WINDOW.as_secs() * 1_000_000;
    let enforced = answers.decisions.decisions.iter().filter(|decision| !decision.simulated);
    let mut timings = Vec::new();
    for decision in enforced.filter(|decision| recent(decision.created_at)).take(TIMED_DECISIONS) {
        let id = Decision::from(decision.clone()).id;
        for explained in explain::fetch(id, None, true, cluster).await?.decisions {
            timings.extend(explained.hosts.iter().filter_map(|host| {
                Some(Update::Enforced { at: host.effective_at_us, delay: explained.effective_after(host)? })
            }));
        }
    }
    Ok(timings)
}

async fn poll(
    mut cluster: Cluster,
    updates: Sender<Update>,
    mut requests: watch::Receiver<Option<String>>,
    mut changes: Receiver<()>,
) {
    let mut identity_checked = Instant::now();
    loop {
        if identity_checked.elapsed() > IDENTITY_CHECK_INTERVAL {
            identity_checked = Instant::now();
            // If this fails until the certificate has expired, the coordinators' refusal is shown.
            let _ = cluster.refresh_identity().await;
        }
        let update = match query_all(&mut cluster).await {
            Ok(answers) => Update::Answers(Box::new(answers)),
            Err(failure) => Update::Unreachable(failure.to_string()),
        };
        // Something changes all the time in a large fleet.
        let is_large = matches!(&update, Update::Answers(it) if it.status.responders > SMALL_FLEET);
        if updates.send(update).await.is_err() {
            return;
        }
        let earliest = Instant::now() + if is_large { POLL_INTERVAL } else { MIN_POLL_PAUSE };
        let change = async {
            sleep_until(earliest).await;
            changes.recv().await
        };
        let request = tokio::select! {
            () = updates.closed() => return,
            Ok(()) = requests.changed() => requests.borrow_and_update().clone(),
            // `None` means that the event listener has ended, which it only does together with this loop.
            Some(()) = change => None,
            () = sleep(POLL_INTERVAL) => None,
        };
        if let Some(query) = request {
            let explained = explain::fetch(query.clone(), None, true, &mut cluster).await;
            let text = match explained {
                Ok(explanation) => explanation.text(moment::by(&cluster.clock())),
                Err(failure) => failure.to_string(),
            };
            if updates.send(Update::Explained { what: query, text }).await.is_err() {
                return;
            }
        }
    }
}

async fn follow_events(mut cluster: Cluster, updates: Sender<Update>, changed: Sender<()>) {
    let mut request = WatchRequest::default();
    while !updates.is_closed() {
        let _ = cluster.refresh_identity().await;
        let opened = cluster.call(Retry::Safe, async |mut client| client.watch(request.clone()).await).await;
        // If no coordinator answers, the loop of queries reports it.
        if let Ok(mut stream) = opened {
            loop {
                let event = tokio::select! {
                    () = updates.closed() => return,
                    event = stream.message() => event,
                };
                let Ok(Some(event)) = event else { break };
                let _ = changed.try_send(());
                if let Ok(record) = EventRecord::try_from(&event)
                    && updates.send(Update::Event(Box::new(record))).await.is_err()
                {
                    return;
                }
                if !event.cursor.is_empty() {
                    request.after = event.cursor;
                }
            }
            cluster.use_next_server();
        }
        let _ = timeout(POLL_INTERVAL, updates.closed()).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_last_requested_explanation_replaces_one_that_still_waits() {
        // No coordinator is there. The failure is shown as the explanation.
        let free = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
        let (mut feed, fill) = Feed::new(&Cluster::without_tls(&[&free.to_string()]));
        feed.explain("closed".to_owned());
        feed.explain("open".to_owned());
        let explained = async {
            while let Some(update) = feed.updates.recv().await {
                if let Update::Explained { what, .. } = update {
                    return Some(what);
                }
            }
            None
        };
        let explained = tokio::select! {
            what = explained => what,
            () = fill => None,
        };
        assert_eq!(explained.as_deref(), Some("open"));
    }
}
