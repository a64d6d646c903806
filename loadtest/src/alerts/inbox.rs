//! A webhook that receives messages about alerts, and can fail for a while.

use crate::world::tap;
use anyhow::bail;
use netguard_core::time::Timestamp;
use netguard_testkit::servers::{
    Listener,
    web::{self, Request, Response},
};
use serde_json::Value;
use std::{
    collections::BTreeMap,
    net::Ipv4Addr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

/// Interval at which arrivals are checked.
const INTERVAL: Duration = Duration::from_millis(1);

/// The sender of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Sender {
    NetGuard,
    Alertmanager,
}

impl Sender {
    const fn path(self) -> &'static str {
        match self {
            Self::NetGuard => "/netguard",
            Self::Alertmanager => "/alertmanager",
        }
    }
}

#[derive(Debug, Default)]
struct State {
    is_failing: bool,
    /// The time at which the first message of each sender was refused.
    refused: BTreeMap<Sender, Instant>,
    /// The times at which messages with open alerts of each kind were accepted.
    accepted: BTreeMap<(Sender, String), Vec<Timestamp>>,
}

/// The webhook.
#[derive(Debug)]
pub(super) struct Inbox {
    state: Arc<Mutex<State>>,
    server: Listener,
}

impl Inbox {
    pub(super) async fn start() -> anyhow::Result<Self> {
        let state: Arc<Mutex<State>> = Arc::default();
        let received = Arc::clone(&state);
        let server =
            web::start((Ipv4Addr::LOCALHOST, 0), move |request| lock(&received).answer(&request)).await?;
        Ok(Self { state, server })
    }

    pub(super) fn url(&self, sender: Sender) -> String {
        format!("{}{}", self.server.url(), sender.path())
    }

    /// Lets the webhook answer 503, or accept messages again.
    pub(super) fn fail(&self, is_failing: bool) {
        let mut state = lock(&self.state);
        state.is_failing = is_failing;
        state.refused.clear();
    }

    /// Returns the time for which messages of a sender have been refused.
    pub(super) fn refused_for(&self, sender: Sender) -> Duration {
        lock(&self.state).refused.get(&sender).map(Instant::elapsed).unwrap_or_default()
    }

    /// Returns the number of accepted messages about open alerts of this kind.
    pub(super) fn count(&self, sender: Sender, kind: &str) -> usize {
        lock(&self.state).accepted.get(&(sender, kind.to_owned())).map_or(0, Vec::len)
    }

    /// Waits for the first message about this kind. Returns the time of its arrival.
    pub(super) async fn first(
        &self,
        sender: Sender,
        kind: &str,
        limit: Duration,
    ) -> anyhow::Result<Timestamp> {
        let (key, deadline) = ((sender, kind.to_owned()), Instant::now() + limit);
        loop {
            let first = lock(&self.state).accepted.get(&key).and_then(|arrived| arrived.first().copied());
            if let Some(first) = first {
                return Ok(first);
            }
            if Instant::now() >= deadline {
                bail!("{sender:?} has sent no message about {kind} within {limit:?}");
            }
            tokio::time::sleep(INTERVAL).await;
        }
    }
}

fn lock(state: &Mutex<State>) -> MutexGuard<'_, State> {
    state.lock().unwrap_or_else(PoisonError::into_inner)
}

impl State {
    fn answer(&mut self, request: &Request) -> Response {
        let sender = if request.line.ends_with(Sender::Alertmanager.path()) {
            Sender::Alertmanager
        } else {
            Sender::NetGuard
        };
        if self.is_failing {
            self.refused.entry(sender).or_insert_with(Instant::now);
            return Response::new(503, "");
        }
        let message: Value = serde_json::from_slice(&request.body).unwrap_or_default();
        for kind in open_kinds(sender, &message) {
            self.accepted.entry((sender, kind)).or_default().push(tap::now());
        }
        Response::new(200, "")
    }
}

/// Returns the kinds of the open alerts in a message.
fn open_kinds(sender: Sender, message: &Value) -> Vec<String> {
    let alerts = message.get("alerts").and_then(Value::as_array).map(Vec::as_slice).unwrap_or_default();
    let text = |value: Option<&Value>| value.and_then(Value::as_str).map(str::to_owned);
    match sender {
        Sender::NetGuard => {
            let is_open = alerts.iter().any(|alert| alert.get("over") == Some(&Value::Bool(false)));
            text(message.get("kind")).filter(|_| is_open).into_iter().collect()
        }
        Sender::Alertmanager => {
            alerts.iter().filter_map(|alert| text(alert.pointer("/labels/alertname"))).collect()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn messages_about_the_end_of_an_alert_do_not_count() {
        let ours = |is_over: bool| json!({ "kind": "port_scan", "alerts": [{ "over": is_over }] });
        assert_eq!(open_kinds(Sender::NetGuard, &ours(false)), ["port_scan"]);
        assert!(open_kinds(Sender::NetGuard, &ours(true)).is_empty());
        let theirs = json!({ "alerts": [{ "labels": { "alertname": "a" } }] });
        assert_eq!(open_kinds(Sender::Alertmanager, &theirs), ["a"]);
    }
}
