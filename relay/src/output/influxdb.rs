//! InfluxDB: points in the line protocol, for version 1 (`database`) and for version 2 and later (`bucket`).

use super::{
    Batch, Outcome, Output, Sink,
    endpoint::{Credential, Endpoint},
    reason,
};
use crate::{
    format::{Encode, LineProtocol},
    tls::TlsConfig,
};
use netguard_daemon::config::HumanDuration;
use reqwest::{
    Url,
    header::{CONTENT_LENGTH, CONTENT_TYPE},
};
use schemars::JsonSchema;
use serde::Deserialize;
use std::{path::PathBuf, time::Duration};

/// The answers of InfluxDB 2.0 and 3 to a permitted write without points. They have no code for this.
const NO_POINTS: [&str; 2] = ["writing requires points", "incoming write was empty"];

/// The settings of InfluxDB.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct InfluxdbConfig {
    /// The address of the server, such as `http://localhost:8086`.
    pub url: String,
    /// The database, for version 1.
    pub database: Option<String>,
    /// The user, for version 1 if it requires one.
    pub user: Option<String>,
    /// File with the user's password.
    pub password_file: Option<PathBuf>,
    /// Environment variable with that password.
    pub password_env: Option<String>,
    /// The bucket, for version 2 and later.
    pub bucket: Option<String>,
    /// The organisation that the bucket belongs to.
    pub org: Option<String>,
    /// File with a token that may write to the bucket.
    pub token_file: Option<PathBuf>,
    /// Environment variable with that token.
    pub token_env: Option<String>,
    /// How long to wait for an answer.
    pub timeout: HumanDuration,
    /// Certificates for the connection.
    pub tls: TlsConfig,
}

impl Default for InfluxdbConfig {
    fn default() -> Self {
        Self {
            url: String::new(),
            database: None,
            user: None,
            password_file: None,
            password_env: None,
            bucket: None,
            org: None,
            token_file: None,
            token_env: None,
            timeout: HumanDuration(Duration::from_secs(30)),
            tls: TlsConfig::default(),
        }
    }
}

impl InfluxdbConfig {
    fn sink(&self) -> anyhow::Result<Influxdb> {
        let (password_file, password_env) = (self.password_file.as_deref(), self.password_env.as_deref());
        let (token_file, token_env) = (self.token_file.as_deref(), self.token_env.as_deref());
        let credential = Credential::user(self.user.as_deref(), password_file, password_env)?
            .or(Credential::authorization("Token", "token", token_file, token_env)?)?;
        let endpoint = Endpoint::new(&self.url, credential, &self.tls, self.timeout.0)?;
        let write = match (self.database.as_deref(), self.bucket.as_deref()) {
            (Some(database), None) => endpoint.url("write", &[("db", database), ("precision", "ns")]),
            (None, Some(bucket)) => {
                let org = self.org.as_deref().unwrap_or_default();
                endpoint.url("api/v2/write", &[("org", org), ("bucket", bucket), ("precision", "ns")])
            }
            _ => anyhow::bail!("give `database` for InfluxDB 1, or `bucket` for later versions"),
        };
        Ok(Influxdb { endpoint, write })
    }
}

impl Output for InfluxdbConfig {
    fn validate(&self) -> anyhow::Result<()> {
        self.sink()?.endpoint.check_credential()
    }

    fn format(&self) -> Box<dyn Encode> {
        Box::new(LineProtocol)
    }

    fn connect(&self) -> anyhow::Result<Box<dyn Sink>> {
        Ok(Box::new(self.sink()?))
    }
}

#[derive(Debug)]
struct Influxdb {
    endpoint: Endpoint,
    write: Url,
}

#[tonic::async_trait]
impl Sink for Influxdb {
    async fn send(&mut self, batch: &Batch) -> Vec<Outcome> {
        let request =
            self.endpoint.http.post(self.write.clone()).header(CONTENT_TYPE, "text/plain; charset=utf-8");
        let outcome = match self.endpoint.send(request.body(batch.body())).await {
            // After `partial write`, the server has stored the valid lines, but its number of dropped lines is not
            // reliable. Smaller requests find the invalid lines; valid ones only replace themselves.
            Ok(answer) => answer.confirmation("InfluxDB", answer.status.as_u16() == 204),
            Err(outcome) => outcome,
        };
        batch.answer_all(&outcome)
    }

    async fn check(&mut self) -> Result<(), String> {
        let request = self.endpoint.http.post(self.write.clone()).header(CONTENT_LENGTH, 0);
        let answer = self.endpoint.send(request).await.map_err(reason)?;
        let text = String::from_utf8_lossy(&answer.body);
        match answer.confirmation("InfluxDB", answer.status.as_u16() == 204) {
            Outcome::Delivered => Ok(()),
            Outcome::BatchRefused(_) if NO_POINTS.iter().any(|refusal| text.contains(refusal)) => Ok(()),
            failure if answer.status.as_u16() == 404 => {
                Err(format!("{}, and that its database or bucket exists", reason(failure)))
            }
            failure => Err(reason(failure)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Response, Server, send_once, write_secret};

    fn to(server: &Server) -> InfluxdbConfig {
        InfluxdbConfig { url: server.url(""), database: Some("netguard".into()), ..InfluxdbConfig::default() }
    }

    async fn answered(status: u16, text: &str) -> Outcome {
        let body = text.to_owned();
        let server = Server::start(move |_| Some(Response(status, "", body.clone()))).await;
        send_once(&to(&server), 3).await.remove(0)
    }

    #[tokio::test]
    async fn each_version_has_its_own_address_and_credential() {
        let directory = tempfile::tempdir().unwrap();
        let server = Server::start(|_| Some(Response::status(204))).await;
        let secret = Some(write_secret(directory.path(), "secret", "s3cret"));
        let first =
            InfluxdbConfig { user: Some("netguard".into()), password_file: secret.clone(), ..to(&server) };
        let second = InfluxdbConfig {
            database: None,
            bucket: Some("events".into()),
            org: Some("ops".into()),
            token_file: secret,
            ..to(&server)
        };
        for config in [first, second] {
            assert_eq!(send_once(&config, 2).await, vec![Outcome::Delivered; 2]);
        }
        let requests = server.received();
        let sent: Vec<_> =
            requests.iter().map(|request| (request.line.as_str(), request.header("authorization"))).collect();
        let expected = [
            ("POST /write?db=netguard&precision=ns", "Basic bmV0Z3VhcmQ6czNjcmV0"),
            ("POST /api/v2/write?org=ops&bucket=events&precision=ns", "Token s3cret"),
        ];
        assert_eq!(sent, expected);
        assert_eq!(String::from_utf8_lossy(&requests[0].body).lines().count(), 2);
    }

    #[tokio::test]
    async fn bad_lines_are_searched_for_and_the_rest_is_retried_or_paused() {
        let partial = r#"{"error":"partial write: points beyond retention policy dropped=1"}"#;
        assert!(
            matches!(answered(400, partial).await, Outcome::BatchRefused(why) if why.contains("partial write"))
        );
        assert!(matches!(answered(422, "").await, Outcome::BatchRefused(_)));
        assert!(matches!(answered(404, "database not found").await, Outcome::Pause(_)));
        assert!(matches!(answered(401, "").await, Outcome::Pause(_)));
        assert!(matches!(answered(503, "").await, Outcome::Retry { .. }));
        assert_eq!(answered(413, "").await, Outcome::TooLarge);
    }

    #[test]
    fn a_database_or_a_bucket_is_required() {
        let config = InfluxdbConfig { url: "http://localhost:8086".into(), ..InfluxdbConfig::default() };
        assert!(config.validate().unwrap_err().to_string().contains("`bucket`"));
        assert!(InfluxdbConfig { database: Some("a".into()), ..config }.validate().is_ok());
    }
}
