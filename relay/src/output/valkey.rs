//! Valkey and Redis: the list of decisions as keys that expire with them.

use super::{Batch, BatchLimits, Outcome, Output, Sink, in_order, reason};
use crate::{
    format::{Encode, SharedValkeyCommand, ValkeyCommand, push_command},
    secret::{CurrentSecret, Secret, SecretSource},
    stream::{AWAY_PAUSE, Connection, Connector, Schemes, connector_for, outcome_of_error},
    tls::TlsConfig,
};
use anyhow::Context as _;
use schemars::JsonSchema;
use serde::Deserialize;
use std::{io, path::PathBuf, time::Duration};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader},
    time::timeout,
};

const SCHEMES: Schemes =
    &[("valkey", 6379, false), ("valkeys", 6379, true), ("redis", 6379, false), ("rediss", 6379, true)];
/// Time limit for the server to answer a batch.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(30);
/// The longest answer to a command. Answers are `OK`, a number or an error.
const MAX_ANSWER: u64 = 4_096;
/// Time after which the marker of an output that was removed expires, in milliseconds.
const MARKER_LIFETIME: &[u8] = b"86400000";

/// The settings of Valkey and Redis.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct ValkeyConfig {
    /// The address of the server: `valkey://localhost:6379/0`, or `valkeys://` with TLS. `redis://` and `rediss://` are the same.
    pub url: String,
    /// The user, if it is not the default one.
    pub user: Option<String>,
    /// File with the password.
    pub password_file: Option<PathBuf>,
    /// Environment variable with the password.
    pub password_env: Option<String>,
    /// The beginning of all keys, which are `PREFIX:blocked:ADDRESS`.
    pub prefix: String,
    /// Certificates for the connection.
    pub tls: TlsConfig,
}

impl Default for ValkeyConfig {
    fn default() -> Self {
        Self {
            url: String::new(),
            user: None,
            password_file: None,
            password_env: None,
            prefix: "netguard".to_owned(),
            tls: TlsConfig::default(),
        }
    }
}

impl ValkeyConfig {
    fn sink(&self) -> anyhow::Result<Valkey> {
        let (connector, url) = connector_for(&self.url, SCHEMES, &self.tls)?;
        let database = match url.path().trim_matches('/') {
            "" => 0,
            number => number.parse().context("the path of `url` is the number of a database")?,
        };
        let password = SecretSource::from_settings(
            "password",
            self.password_file.as_deref(),
            self.password_env.as_deref(),
        )?;
        anyhow::ensure!(
            self.user.is_none() || password.is_some(),
            "`user` needs `password_file` or `password_env`"
        );
        let password = password.map(CurrentSecret::new);
        let shared = SharedValkeyCommand { prefix: self.prefix.clone() };
        Ok(Valkey {
            connector,
            database,
            user: self.user.clone(),
            password,
            connection: None,
            shared,
            runs_scripts: None,
        })
    }
}

impl Output for ValkeyConfig {
    fn validate(&self) -> anyhow::Result<()> {
        self.sink()?.password().map(drop)
    }

    fn format(&self) -> Box<dyn Encode> {
        Box::new(ValkeyCommand { prefix: self.prefix.clone() })
    }

    /// With one request in flight, a decision never begins after its end.
    fn limits(&self) -> BatchLimits {
        BatchLimits { in_flight: 1, ..BatchLimits::default() }
    }

    fn is_cache(&self) -> bool {
        true
    }

    fn connect(&self) -> anyhow::Result<Box<dyn Sink>> {
        Ok(Box::new(self.sink()?))
    }
}

type Stream = BufReader<Box<dyn Connection>>;

struct Valkey {
    connector: Connector,
    database: u32,
    user: Option<String>,
    password: Option<CurrentSecret>,
    connection: Option<Stream>,
    shared: SharedValkeyCommand,
    /// Whether the server lets this user run the script for shared keys. `None`: that has to be found out.
    runs_scripts: Option<bool>,
}

impl Valkey {
    /// Returns the commands with which a connection begins, and their number.
    fn greeting(&self, password: Option<&Secret>) -> (Vec<u8>, usize) {
        let (mut commands, mut count) = (Vec::new(), 1);
        if let Some(password) = password {
            let user = self.user.as_deref().unwrap_or("default");
            push_command(&mut commands, &[b"AUTH", user.as_bytes(), password.expose().as_bytes()]);
            count += 1;
        }
        if self.database != 0 {
            push_command(&mut commands, &[b"SELECT", self.database.to_string().as_bytes()]);
            count += 1;
        }
        push_command(&mut commands, &[b"PING"]);
        (commands, count)
    }

    fn password(&self) -> anyhow::Result<Option<Secret>> {
        self.password.as_ref().map(CurrentSecret::get).transpose()
    }

    async fn connect(&mut self) -> Result<Stream, Outcome> {
        let password = self.password().map_err(|error| Outcome::Pause(format!("{error:#}")))?;
        let (commands, count) = self.greeting(password.as_ref());
        let connection = self.connector.connect().await.map_err(|error| outcome_of_error(&error))?;
        let mut stream = BufReader::new(connection);
        let answers = exchange(&mut stream, &commands, count).await?;
        match answers.into_iter().find(|answer| *answer != Outcome::Delivered) {
            // The error for an unknown command repeats its arguments, such as the password.
            Some(refused) => Err(refused.map_text(|why| match &password {
                Some(password) => password.redact(why),
                None => why.to_owned(),
            })),
            None => Ok(stream),
        }
    }

    /// Sends commands, each of which has one answer.
    async fn run(&mut self, commands: &[u8], count: usize) -> Result<Vec<Outcome>, Outcome> {
        let mut stream = match self.connection.take() {
            Some(stream) => stream,
            None => self.connect().await?,
        };
        let answers = exchange(&mut stream, commands, count).await?;
        // After an error, the connection is closed, since another server may have this name by now.
        if answers.iter().all(|answer| *answer == Outcome::Delivered) {
            self.connection = Some(stream);
        }
        Ok(answers)
    }

    /// Returns the commands of a batch as calls of the script for shared keys, if the server runs that.
    async fn shared_commands(&mut self, batch: &Batch) -> Result<Option<Vec<u8>>, Outcome> {
        if batch.iter().any(|(event, _)| event.installation().is_none()) {
            return Ok(None);
        }
        if self.runs_scripts.is_none() {
            let probe = self.shared.probe();
            self.runs_scripts = match self.run(&probe, 1).await?.pop() {
                Some(failure @ Outcome::Retry { .. }) => return Err(failure),
                answer => Some(answer == Some(Outcome::Delivered)),
            };
        }
        if self.runs_scripts != Some(true) {
            return Ok(None);
        }
        let mut commands = Vec::new();
        for (event, _) in batch.iter() {
            self.shared.encode(event, &mut commands).map_err(|why| Outcome::BatchRefused(why.0))?;
        }
        Ok(Some(commands))
    }
}

#[tonic::async_trait]
impl Sink for Valkey {
    async fn send(&mut self, batch: &Batch) -> Vec<Outcome> {
        let count = batch.iter().filter(|(_, command)| !command.is_empty()).count();
        // An event without a command only opens a connection, so that a test shows whether the settings are
        // correct.
        let answered = match self.shared_commands(batch).await {
            Ok(shared) => self.run(shared.as_deref().unwrap_or(batch.text()), count).await,
            Err(outcome) => Err(outcome),
        };
        if self.connection.is_none() {
            // The next connection may reach another server, or have other rights.
            self.runs_scripts = None;
        }
        let answers = match answered {
            Ok(answers) => answers,
            Err(outcome) => return batch.answer_all(&outcome),
        };
        let mut answers = answers.into_iter();
        let outcomes = batch.iter().map_while(|(_, command)| {
            if command.is_empty() { Some(Outcome::Delivered) } else { answers.next() }
        });
        in_order(outcomes.collect())
    }

    async fn check(&mut self) -> Result<(), String> {
        let [first, second] = [1, 2].map(|number| format!("{}:check:{number}", self.shared.prefix));
        let mut commands = Vec::new();
        push_command(&mut commands, &[b"SET", first.as_bytes(), b"", b"PXAT", b"1"]);
        // Each node of a cluster refuses keys of two slots, even if it has both.
        push_command(&mut commands, &[b"DEL", first.as_bytes(), second.as_bytes()]);
        let answers = self.run(&commands, 2).await.map_err(reason)?;
        answers
            .into_iter()
            .find(|answer| *answer != Outcome::Delivered)
            .map_or(Ok(()), |failure| Err(reason(failure)))
    }

    /// Needs no other right than that to set keys.
    async fn replace_marker(&mut self, name: &str, value: &str) -> Result<Option<String>, Outcome> {
        let (key, mut command) = (format!("{}:marker:{name}", self.shared.prefix), Vec::new());
        push_command(
            &mut command,
            &[b"SET", key.as_bytes(), value.as_bytes(), b"PX", MARKER_LIFETIME, b"GET"],
        );
        let mut stream = match self.connection.take() {
            Some(stream) => stream,
            None => self.connect().await?,
        };
        let previous = in_time(async {
            write(&mut stream, &command).await?;
            Ok(match read_line(&mut stream).await?.as_str() {
                "$-1" => Ok(None),
                length if length.starts_with('$') => Ok(Some(read_line(&mut stream).await?)),
                other => Err(failure(other)),
            })
        });
        let previous = previous.await??;
        self.connection = Some(stream);
        Ok(previous)
    }
}

/// Writes commands and reads their answers.
async fn exchange(stream: &mut Stream, commands: &[u8], count: usize) -> Result<Vec<Outcome>, Outcome> {
    in_time(async {
        write(stream, commands).await?;
        let mut answers = Vec::with_capacity(count);
        for _ in 0..count {
            answers.push(outcome(&read_line(stream).await?));
        }
        Ok(answers)
    })
    .await
}

async fn in_time<T>(exchange: impl Future<Output = io::Result<T>>) -> Result<T, Outcome> {
    timeout(ANSWER_TIMEOUT, exchange)
        .await
        .unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
        .map_err(|error| outcome_of_error(&error))
}

async fn write(stream: &mut Stream, commands: &[u8]) -> io::Result<()> {
    stream.get_mut().write_all(commands).await?;
    stream.get_mut().flush().await
}

/// Reads a line of an answer, and returns it without its end.
async fn read_line(stream: &mut Stream) -> io::Result<String> {
    let mut line = Vec::new();
    (&mut *stream).take(MAX_ANSWER).read_until(b'\n', &mut line).await?;
    if !line.ends_with(b"\n") {
        // The rest of a longer line would be taken for the answer to the next command.
        let is_too_long = line.len() as u64 >= MAX_ANSWER;
        let too_long = || io::Error::other("an answer is too long");
        return Err(if is_too_long { too_long() } else { io::ErrorKind::UnexpectedEof.into() });
    }
    Ok(String::from_utf8_lossy(&line).trim_end().to_owned())
}

/// Returns the outcome according to the answer to a command.
fn outcome(answer: &str) -> Outcome {
    let answer = answer.trim_end();
    let is_count = answer.strip_prefix(':').is_some_and(|count| count.parse::<u64>().is_ok());
    if is_count || matches!(answer, "+OK" | "+PONG") { Outcome::Delivered } else { failure(answer) }
}

/// Returns the outcome according to an answer that is not the expected one.
fn failure(answer: &str) -> Outcome {
    let (why, code) =
        (format!("the server answered: {answer}"), answer.split(' ').next().unwrap_or_default());
    match code {
        // The credential, the database or the version of the server is wrong.
        "-NOAUTH" | "-WRONGPASS" | "-NOPERM" | "-ERR" => Outcome::Pause(why),
        "-MOVED" | "-CROSSSLOT" | "-CLUSTERDOWN" => {
            Outcome::Pause(format!("{why}: cluster mode is not supported, so use a server without it"))
        }
        // The server is starting, has no free memory, or has become a replica. That concerns all events.
        _ => Outcome::Retry { after: Some(AWAY_PAUSE), why },
    }
}

#[cfg(test)]
mod real_server;
#[cfg(test)]
mod tests;
