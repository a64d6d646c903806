//! A server of the lab that implements the protocols of several outputs, and the wrong answers of each.

use super::{Target, Trouble};
use crate::outputs::{
    counterpart::{Arrivals, Kind, Place},
    events::Happened,
};
use netguard_testkit::servers::{
    Listener, syslog, valkey,
    web::{self, Request, Response},
};
use opentelemetry_proto::tonic::{
    collector::logs::v1::ExportLogsServiceRequest, common::v1::any_value::Value as Any,
};
use prost::Message as _;
use serde_json::{Value, json};
use std::{
    collections::BTreeSet,
    fs,
    net::SocketAddr,
    os::unix::fs::PermissionsExt as _,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

/// Delay of a slow target's answers.
const SLOW: Duration = Duration::from_millis(700);
/// Maximum number of events that a target accepts while it refuses large batches.
const FEW: usize = 3;

#[derive(Debug, Default)]
struct State {
    trouble: Trouble,
    /// The number of times that each event was accepted.
    accepted: Arrivals,
    /// The keys in Valkey.
    keys: BTreeSet<String>,
    /// The value by which the relay notices that Valkey has lost keys.
    marker: Option<String>,
    requests: usize,
}

#[derive(Debug)]
pub(super) struct Server {
    kind: Kind,
    address: SocketAddr,
    /// File with the token for Splunk.
    token: String,
    state: Arc<Mutex<State>>,
    /// The listener. `None` while the target is unreachable.
    listener: Option<Listener>,
}

impl Server {
    pub(super) async fn start(address: SocketAddr, kind: Kind, place: &Place) -> anyhow::Result<Self> {
        let token = place.write("token", "lab")?;
        fs::set_permissions(&token, fs::Permissions::from_mode(0o600))?;
        let mut server = Self { kind, address, token, state: Arc::default(), listener: None };
        server.listen().await?;
        Ok(server)
    }

    async fn listen(&mut self) -> anyhow::Result<()> {
        let (kind, state) = (self.kind, Arc::clone(&self.state));
        let listener = match kind {
            Kind::Syslog => {
                let receive = move |message: &str| lock(&state).receive(message);
                syslog::start(self.address, receive).await?
            }
            Kind::Valkey => {
                let execute = move |command: &[String]| lock(&state).answer_command(command);
                valkey::start(self.address, execute).await?
            }
            _ => {
                let answer = move |request| lock(&state).answer(kind, &request);
                web::start(self.address, answer).await?
            }
        };
        self.listener = Some(listener);
        Ok(())
    }
}

#[tonic::async_trait(?Send)]
impl Target for Server {
    fn kind(&self) -> Kind {
        self.kind
    }

    fn settings(&self) -> Value {
        let scheme = match self.kind {
            Kind::Syslog => "tcp",
            Kind::Valkey => "valkey",
            _ => "http",
        };
        let mut settings = json!({ "to": self.kind.name(), "url": format!("{scheme}://{}", self.address) });
        let further = match self.kind {
            Kind::Influxdb => Some(("database", "netguard")),
            Kind::Splunk => Some(("token_file", self.token.as_str())),
            _ => None,
        };
        if let (Some((key, value)), Some(settings)) = (further, settings.as_object_mut()) {
            settings.insert(key.to_owned(), value.into());
        }
        settings
    }

    async fn set(&mut self, trouble: Trouble) -> anyhow::Result<()> {
        lock(&self.state).trouble = trouble;
        if trouble == Trouble::Away {
            self.listener = None;
        } else if self.listener.is_none() {
            self.listen().await?;
        }
        Ok(())
    }

    /// For Valkey, counts the addresses whose key is missing, or is there although the address is not blocked any more.
    fn count_missing(&mut self, happened: &Happened) -> anyhow::Result<usize> {
        let state = lock(&self.state);
        if self.kind == Kind::Valkey {
            let has_key = |target: &str| state.keys.contains(&format!("netguard:blocked:{target}"));
            let is_wrong = |(target, is_blocked): &(&String, &bool)| has_key(target) != **is_blocked;
            return Ok(happened.blocked.iter().filter(is_wrong).count());
        }
        Ok(happened.ids.iter().filter(|id| !state.accepted.contains_key(*id)).count())
    }

    fn repeated(&self) -> usize {
        lock(&self.state).accepted.values().map(|count| count - 1).sum()
    }
}

fn lock(state: &Mutex<State>) -> MutexGuard<'_, State> {
    state.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns the ids of the events in a request, in their order.
fn ids(kind: Kind, body: &[u8]) -> Vec<String> {
    let before = match kind {
        Kind::Elasticsearch => "\"event\":{\"id\":\"",
        Kind::Influxdb => " id=\"",
        Kind::Otlp => return ids_of_records(body),
        Kind::Syslog => " event_id=\"",
        _ => "\"event_id\":\"",
    };
    let id = |rest: &str| rest.split('"').next().unwrap_or_default().to_owned();
    String::from_utf8_lossy(body).split(before).skip(1).map(id).collect()
}

/// Returns the ids in a request with log records.
fn ids_of_records(body: &[u8]) -> Vec<String> {
    let request = ExportLogsServiceRequest::decode(body).unwrap_or_default();
    let scopes = request.resource_logs.into_iter().flat_map(|resource| resource.scope_logs);
    let records = scopes.flat_map(|scope| scope.log_records);
    let id = records.flat_map(|record| record.attributes).filter(|attribute| attribute.key == "event.id");
    let text = id.filter_map(|attribute| attribute.value?.value);
    text.filter_map(|value| if let Any::StringValue(id) = value { Some(id) } else { None }).collect()
}

impl State {
    /// Records that the target has accepted an event.
    fn accept(&mut self, id: String) {
        *self.accepted.entry(id).or_default() += 1;
    }

    fn delay(&self) -> Duration {
        if self.trouble == Trouble::Slow { SLOW } else { Duration::ZERO }
    }

    /// Stores a syslog message, and returns the pause before the next one. `None`: the message is lost, since the server
    /// fails. It cannot answer, so it closes the connection.
    fn receive(&mut self, message: &str) -> Option<Duration> {
        if !matches!(self.trouble, Trouble::None | Trouble::Slow) {
            return None;
        }
        ids(Kind::Syslog, message.as_bytes()).into_iter().for_each(|id| self.accept(id));
        Some(self.delay())
    }

    /// Answers a command of a user who may only set and delete keys in Valkey. Also returns the pause before the answer.
    fn answer_command(&mut self, command: &[String]) -> (String, Duration) {
        let answer = match command {
            [name, ..] if name == "EVAL" => {
                "-NOPERM this user has no permissions to run the 'eval' command".to_owned()
            }
            [_, _, value, .., option] if option == "GET" => match self.marker.replace(value.clone()) {
                Some(previous) => format!("${}\r\n{previous}", previous.len()),
                None => "$-1".to_owned(),
            },
            _ => {
                let (answer, pause) = self.execute(command);
                return (answer.to_owned(), pause);
            }
        };
        (answer, Duration::ZERO)
    }

    /// Carries out a command for Valkey. Returns the answer, and the pause before it.
    fn execute(&mut self, command: &[String]) -> (&'static str, Duration) {
        let [name, key, values @ ..] = command else { return ("+PONG", Duration::ZERO) };
        self.requests += 1;
        let failure = match self.trouble {
            Trouble::TooLarge => Some("-OOM command not allowed when used memory > 'maxmemory'."),
            Trouble::TooMany => Some("-BUSY Valkey is busy running a script."),
            Trouble::Unavailable => Some("-LOADING Valkey is loading the dataset in memory"),
            Trouble::Partial if self.requests.is_multiple_of(3) => {
                Some("-TRYAGAIN Multiple keys request during rehashing of slot")
            }
            _ => None,
        };
        if let Some(failure) = failure {
            return (failure, Duration::ZERO);
        }
        if name == "SET" {
            self.keys.insert(key.clone());
        } else {
            self.keys.remove(key);
        }
        let value = values.first().map(String::as_bytes).unwrap_or_default();
        // The decisions with which a new relay fills the cache are no events of the history.
        ids(Kind::Valkey, value)
            .into_iter()
            .filter(|id| !id.starts_with("decision."))
            .for_each(|id| self.accept(id));
        ("+OK", self.delay())
    }

    fn answer(&mut self, kind: Kind, request: &Request) -> Response {
        if !request.line.starts_with("POST ") {
            match kind {
                Kind::Splunk => return Response::new(200, r#"{"text":"HEC is healthy","code":17}"#),
                Kind::Influxdb => return Response::new(204, ""),
                _ => {}
            }
            // The version of this index template is higher than that of the relay's own, so the relay does not
            // replace it.
            let template = json!({ "index_templates": [{ "name": "netguard", "index_template": { "version": 1_000_000 } }] });
            return Response::new(200, template.to_string());
        }
        self.requests += 1;
        let ids = ids(kind, &request.body);
        let is_partial = self.trouble == Trouble::Partial;
        let status = match self.trouble {
            Trouble::TooLarge if ids.len() > FEW => 413,
            Trouble::TooMany => 429,
            Trouble::Unavailable => 503,
            // Other protocols have no partial answers, or only final ones.
            Trouble::Partial if kind != Kind::Elasticsearch && self.requests.is_multiple_of(2) => 503,
            _ => 200,
        };
        if status != 200 {
            let headers = if status == 429 { "retry-after: 1\r\n" } else { "" };
            return Response { headers, ..Response::new(status, "") };
        }
        let mut items = Vec::new();
        for (number, id) in ids.into_iter().enumerate() {
            if kind == Kind::Elasticsearch && is_partial && number % 3 == 1 {
                items.push(
                    json!({ "create": { "status": 429, "error": { "type": "busy", "reason": "busy" } } }),
                );
                continue;
            }
            items.push(json!({ "create": { "status": 201 } }));
            self.accept(id);
        }
        let body = match kind {
            Kind::Elasticsearch => json!({ "items": items }).to_string(),
            Kind::Splunk => json!({ "text": "Success", "code": 0 }).to_string(),
            _ => String::new(),
        };
        let status = if kind == Kind::Influxdb { 204 } else { 200 };
        let headers = if kind == Kind::Otlp { "content-type: application/x-protobuf\r\n" } else { "" };
        Response { delay: self.delay(), headers, ..Response::new(status, body) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_partial_failure_names_the_events_that_were_not_taken() {
        let mut state = State { trouble: Trouble::Partial, ..State::default() };
        let document = |id: u32| {
            format!(
                "{{\"create\":{{\"_index\":\"a\",\"_id\":\"a.1.{id}\"}}}}\n{{\"event\":{{\"id\":\"1.{id}\"}}}}\n"
            )
        };
        let body = (0..3).map(document).collect::<String>().into_bytes();
        let response = state
            .answer(Kind::Elasticsearch, &Request { line: "POST /_bulk".into(), body, ..Request::default() });
        let answer: Value = serde_json::from_slice(&response.body).unwrap();
        let status = |item: usize| answer["items"][item]["create"]["status"].as_u64();
        assert_eq!([0, 1, 2].map(status), [Some(201), Some(429), Some(201)]);
        assert_eq!(state.accepted.keys().collect::<Vec<_>>(), ["1.0", "1.2"]);
    }

    #[test]
    fn valkey_has_the_keys_that_it_accepted_and_each_of_three_commands_may_fail() {
        let mut state = State { trouble: Trouble::Partial, ..State::default() };
        let mut run = |command: &str| {
            let command: Vec<_> = command.split(' ').map(str::to_owned).collect();
            state.execute(&command).0.starts_with('+')
        };
        assert!(run("PING") && run("SET a {\"event_id\":\"1.1\"}") && run("DEL a"));
        assert!(!run("SET b {\"event_id\":\"1.2\"}"));
        assert!(run("SET b {\"event_id\":\"1.2\"}"));
        assert_eq!(state.keys.iter().collect::<Vec<_>>(), ["b"]);
        assert_eq!(state.accepted.len(), 2);
    }

    #[test]
    fn events_are_found_in_log_records() {
        use opentelemetry_proto::tonic::{
            common::v1::{AnyValue, KeyValue},
            logs::v1::{LogRecord, ResourceLogs, ScopeLogs},
        };
        let value = Some(AnyValue { value: Some(Any::StringValue("1.7".to_owned())) });
        let attribute = KeyValue { key: "event.id".to_owned(), value, ..KeyValue::default() };
        let record = LogRecord { attributes: vec![attribute], ..LogRecord::default() };
        let scope = ScopeLogs { log_records: vec![record], ..ScopeLogs::default() };
        let resource = ResourceLogs { scope_logs: vec![scope], ..ResourceLogs::default() };
        let body = ExportLogsServiceRequest { resource_logs: vec![resource] }.encode_to_vec();
        assert_eq!(ids(Kind::Otlp, &body), ["1.7"]);
    }
}
