//! OpenTelemetry: log records for a Collector or a backend, by OTLP over HTTP.

use super::{
    Batch, Outcome, Output, Sink,
    endpoint::{Credential, Endpoint},
};
use crate::{
    format::{Encode, OtlpRecord, export_request},
    http::Answer,
    secret::{CurrentSecret, SecretSource},
    tls::TlsConfig,
};
use anyhow::Context as _;
use netguard_daemon::config::HumanDuration;
use opentelemetry_proto::tonic::collector::logs::v1::ExportLogsServiceResponse;
use prost::Message as _;
use reqwest::header::{AUTHORIZATION, CONTENT_TYPE, HeaderName};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value};
use std::{path::PathBuf, time::Duration};

/// The target in messages.
const TARGET: &str = "an OTLP receiver";

/// The settings of OTLP.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct OtlpConfig {
    /// The address of the receiver without `/v1/logs`, such as `http://localhost:4318`.
    pub url: String,
    /// File with a token.
    pub token_file: Option<PathBuf>,
    /// Environment variable with that token.
    pub token_env: Option<String>,
    /// The header for the token, by default `Authorization: Bearer`.
    pub token_header: Option<String>,
    /// How long to wait for an answer.
    pub timeout: HumanDuration,
    /// Certificates for the connection.
    pub tls: TlsConfig,
}

impl Default for OtlpConfig {
    fn default() -> Self {
        Self {
            url: String::new(),
            token_file: None,
            token_env: None,
            token_header: None,
            timeout: HumanDuration(Duration::from_secs(30)),
            tls: TlsConfig::default(),
        }
    }
}

impl OtlpConfig {
    fn sink(&self) -> anyhow::Result<Otlp> {
        let token =
            SecretSource::from_settings("token", self.token_file.as_deref(), self.token_env.as_deref())?;
        let (name, scheme) = match &self.token_header {
            Some(name) => {
                (HeaderName::try_from(name).context("`token_header` is not the name of a header")?, "")
            }
            None => (AUTHORIZATION, "Bearer"),
        };
        let credential = token.map_or(Credential::None, |source| Credential::Header {
            name,
            scheme,
            secret: CurrentSecret::new(source),
        });
        Ok(Otlp { endpoint: Endpoint::new(&self.url, credential, &self.tls, self.timeout.0)? })
    }
}

impl Output for OtlpConfig {
    fn validate(&self) -> anyhow::Result<()> {
        self.sink()?.endpoint.check_credential()
    }

    fn format(&self) -> Box<dyn Encode> {
        Box::new(OtlpRecord)
    }

    fn connect(&self) -> anyhow::Result<Box<dyn Sink>> {
        Ok(Box::new(self.sink()?))
    }
}

#[derive(Debug)]
struct Otlp {
    endpoint: Endpoint,
}

impl Otlp {
    async fn export(&self, records: &[u8]) -> Result<Answer, Outcome> {
        let request = self.endpoint.http.post(self.endpoint.url("v1/logs", &[]));
        let request = request.header(CONTENT_TYPE, "application/x-protobuf");
        self.endpoint.send(request.body(export_request(records))).await
    }
}

#[tonic::async_trait]
impl Sink for Otlp {
    async fn send(&mut self, batch: &Batch) -> Vec<Outcome> {
        let outcome = match self.export(batch.text()).await {
            Ok(answer) => outcome(&answer, batch.len()),
            Err(outcome) => outcome,
        };
        batch.answer_all(&outcome)
    }

    /// Sends a request without records.
    async fn check(&mut self) -> Result<(), String> {
        match self.export(&[]).await {
            Ok(answer) => match answer.failure() {
                None if response(&answer).is_none() => Err(super::reason(answer.unexpected(TARGET))),
                None | Some(Outcome::BatchRefused(_)) => Ok(()),
                Some(failure) => Err(super::reason(failure)),
            },
            Err(failure) => Err(super::reason(failure)),
        }
    }
}

/// Returns the response in a successful answer, or `None` if there is none.
fn response(answer: &Answer) -> Option<ExportLogsServiceResponse> {
    match answer.content_type.as_str() {
        // A response without rejected records has no bytes, and some receivers name no type for that.
        "application/x-protobuf" | "application/protobuf" | "" => {
            ExportLogsServiceResponse::decode(answer.body.as_slice()).ok()
        }
        // Some receivers confirm in JSON, whatever the request was.
        "application/json" => {
            let is_success = |value: &Value| value.is_null() || value.as_object().is_some_and(Map::is_empty);
            let is_confirmed =
                answer.object()?.iter().all(|(name, value)| name == "partialSuccess" && is_success(value));
            is_confirmed.then(ExportLogsServiceResponse::default)
        }
        _ => (answer.status.as_u16() == 204).then(ExportLogsServiceResponse::default),
    }
}

/// Returns the outcome for a request with `count` records.
fn outcome(answer: &Answer, count: usize) -> Outcome {
    match answer.failure() {
        // Only these statuses request another attempt (OTLP specification, "Failures"). The others are final for
        // these records.
        Some(Outcome::Retry { why, .. }) if !matches!(answer.status.as_u16(), 429 | 502 | 503 | 504) => {
            return Outcome::BatchRefused(why);
        }
        Some(failure) => return failure,
        None => {}
    }
    let Some(response) = response(answer) else { return answer.unexpected(TARGET) };
    let Some(partial) = response.partial_success.filter(|partial| partial.rejected_log_records > 0) else {
        return Outcome::Delivered;
    };
    let why = format!(
        "the receiver rejected {} of {count} records: {}",
        partial.rejected_log_records, partial.error_message
    );
    // The answer does not name the rejected records. If only some are rejected, smaller requests find them.
    if usize::try_from(partial.rejected_log_records).is_ok_and(|rejected| rejected >= count) {
        Outcome::Refused(why)
    } else {
        Outcome::BatchRefused(why)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Response, Server, send_once, write_secret};
    use opentelemetry_proto::tonic::collector::logs::v1::{
        ExportLogsPartialSuccess, ExportLogsServiceRequest,
    };

    fn to(server: &Server) -> OtlpConfig {
        OtlpConfig { url: server.url(""), ..OtlpConfig::default() }
    }

    async fn answered(answer: Response) -> Outcome {
        let server = Server::start(move |_| Some(answer.clone())).await;
        send_once(&to(&server), 4).await.remove(0)
    }

    #[tokio::test]
    async fn a_request_has_all_records_and_the_token() {
        let directory = tempfile::tempdir().unwrap();
        let server = Server::start(|_| Some(Response::status(200))).await;
        let config = OtlpConfig {
            token_file: Some(write_secret(directory.path(), "token", "t0ken")),
            token_header: Some("x-api-key".to_owned()),
            ..to(&server)
        };
        assert_eq!(send_once(&config, 4).await, vec![Outcome::Delivered; 4]);
        let request = server.received().remove(0);
        assert_eq!((request.line.as_str(), request.header("x-api-key")), ("POST /v1/logs", "t0ken"));
        let body = ExportLogsServiceRequest::decode(request.body.as_slice()).unwrap();
        assert_eq!(body.resource_logs[0].scope_logs[0].log_records.len(), 4);
    }

    #[tokio::test]
    async fn only_four_statuses_request_another_attempt() {
        for status in [429, 502, 503, 504] {
            assert!(matches!(answered(Response::status(status)).await, Outcome::Retry { .. }), "{status}");
        }
        for status in [400, 500] {
            assert!(matches!(answered(Response::status(status)).await, Outcome::BatchRefused(_)), "{status}");
        }
        assert!(matches!(answered(Response::status(401)).await, Outcome::Pause(_)));
    }

    #[tokio::test]
    async fn rejected_records_are_searched_for_unless_all_are_rejected() {
        let partial = |rejected_log_records| {
            let error_message = "too old".to_owned();
            let partial_success = Some(ExportLogsPartialSuccess { rejected_log_records, error_message });
            let body = ExportLogsServiceResponse { partial_success }.encode_to_vec();
            answered(Response(200, "", String::from_utf8(body).unwrap()))
        };
        assert_eq!(partial(0).await, Outcome::Delivered, "a warning");
        assert!(
            matches!(partial(1).await, Outcome::BatchRefused(why) if why.contains("1 of 4 records: too old"))
        );
        assert!(matches!(partial(4).await, Outcome::Refused(_)));
    }
}
