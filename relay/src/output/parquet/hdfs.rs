//! Files in HDFS, by WebHDFS. Each is written under a hidden name, and renamed when it is complete.

use super::{ParquetConfig, finished_file::FinishedFile};
use crate::{
    http::{Answer, HttpClient},
    output::Outcome,
    secret::{Secret, SecretSource},
    stream::AWAY_PAUSE,
};
use anyhow::Context as _;
use netguard_core::escape;
use reqwest::{
    Body, Method, Url,
    header::{CONTENT_LENGTH, CONTENT_TYPE},
};
use serde_json::Value;
use std::{io::Seek as _, time::Duration};
use uuid::Uuid;

const TARGET: &str = "WebHDFS";
const TIMEOUT: Duration = Duration::from_secs(60);
/// A file of the default size needs 2 Mbit/s.
const UPLOAD_TIMEOUT: Duration = Duration::from_secs(600);

#[derive(Debug)]
pub(super) struct Hdfs {
    http: HttpClient,
    /// One of them is active.
    name_nodes: Vec<Url>,
    root: String,
    user: Option<String>,
    token: Option<SecretSource>,
}

fn retry(why: impl ToString) -> Outcome {
    Outcome::Retry { after: Some(AWAY_PAUSE), why: why.to_string() }
}

/// Returns the body of a successful answer. Hadoop answers 403 to most failures, also to those that pass.
fn body(answer: &Answer) -> Result<Value, Outcome> {
    let body = Value::from(answer.object());
    let [name, message] =
        ["exception", "message"].map(|field| body["RemoteException"][field].as_str().unwrap_or_default());
    let why = escape::one_line(escape::beginning(&format!("{name}: {message}"), 300)).into_owned();
    match name {
        "" => answer.failure().map_or(Ok(body), |failure| match failure {
            // No event is at fault.
            Outcome::BatchRefused(_) | Outcome::TooLarge => Err(answer.unexpected(TARGET)),
            failure => Err(failure.map_text(|why| why.replace("`url`", "`path`"))),
        }),
        "AccessControlException"
        | "InvalidToken"
        | "IllegalArgumentException"
        | "ParentNotDirectoryException" => {
            Err(Outcome::Pause(format!("{why}: check `path`, and the rights of `user` or of the token")))
        }
        _ => Err(retry(why)),
    }
}

impl Hdfs {
    pub(super) fn new(config: &ParquetConfig) -> anyhow::Result<Self> {
        const FORM: &str =
            "write `path` like webhdfs://HOST:9870/DIRECTORY, with commas between several name nodes";
        let (scheme, rest) = config.path.split_once("://").context(FORM)?;
        let (hosts, root) = rest.split_once('/').filter(|(hosts, _)| !hosts.contains('@')).context(FORM)?;
        let (scheme, port) = if scheme == "swebhdfs" { ("https", ":9871") } else { ("http", ":9870") };
        let url = |host: &str| {
            Url::parse(&format!("{scheme}://{host}{port}"))
                .or_else(|_| Url::parse(&format!("{scheme}://{host}")))
        };
        Ok(Self {
            http: HttpClient::new(&config.tls, TIMEOUT)?,
            name_nodes: hosts.split(',').map(url).collect::<Result<_, _>>().context(FORM)?,
            root: format!("/{root}").trim_end_matches('/').to_owned(),
            user: config.user.clone(),
            token: SecretSource::from_settings(
                "delegation_token",
                config.delegation_token_file.as_deref(),
                None,
            )?,
        })
    }

    fn token(&self) -> Result<Option<Secret>, Outcome> {
        self.token
            .as_ref()
            .map(SecretSource::read)
            .transpose()
            .map_err(|error| Outcome::Pause(format!("{error:#}")))
    }

    /// Sends a request to each name node until one is active, and returns a field of its answer.
    async fn request(
        &self,
        method: Method,
        path: &str,
        query: &[(&str, &str)],
        field: &str,
    ) -> Result<Value, Outcome> {
        let (token, mut result) = (self.token()?, Ok(Value::Null));
        let identity = token
            .as_ref()
            .map(|it| ("delegation", it.expose()))
            .or(self.user.as_deref().map(|it| ("user.name", it)));
        for mut url in self.name_nodes.iter().cloned() {
            url.set_path(&format!("/webhdfs/v1{}", path.replace('%', "%25")));
            url.query_pairs_mut().extend_pairs(query).extend_pairs(identity);
            let answer =
                self.http.send(self.http.client(&url).request(method.clone(), url), token.as_slice()).await;
            result = answer.and_then(|answer| {
                body(&answer)?.get(field).cloned().ok_or_else(|| answer.unexpected(TARGET))
            });
            if !matches!(result, Err(Outcome::Retry { .. })) {
                break;
            }
        }
        result
    }

    async fn create(&self, path: &str, content: Body, size: u64) -> Result<(), Outcome> {
        let query = [("op", "CREATE"), ("noredirect", "true"), ("overwrite", "true")];
        let location = self.request(Method::PUT, path, &query, "Location").await?;
        let is_as_safe = |url: &Url| {
            url.scheme() == "https" || self.name_nodes.iter().all(|it| it.scheme() == url.scheme())
        };
        let url = location.as_str().and_then(|url| Url::parse(url).ok()).filter(is_as_safe);
        let url = url.ok_or_else(|| {
            Outcome::Pause("the name node leads to a data node without TLS: check dfs.http.policy".into())
        })?;
        let data_node = url.origin().ascii_serialization();
        let request =
            self.http.put(url).header(CONTENT_TYPE, "application/octet-stream").timeout(UPLOAD_TIMEOUT);
        let answer = self
            .http
            .send(request.header(CONTENT_LENGTH, size).body(content), self.token()?.as_slice())
            .await;
        answer
            .and_then(|answer| body(&answer))
            .map(drop)
            .map_err(|it| it.map_text(|why| format!("data node {data_node}: {why}")))
    }

    async fn delete(&self, path: &str) -> Result<(), Outcome> {
        self.request(Method::DELETE, path, &[("op", "DELETE")], "boolean").await.map(drop)
    }

    /// Checks whether files can be written, which takes a data node too.
    pub(super) async fn check(&self) -> Result<(), Outcome> {
        let path = format!("{}/events/.check-{}", self.root, Uuid::new_v4());
        self.create(&path, "x".into(), 1).await?;
        self.delete(&path).await
    }

    /// Uploads a file, and removes what earlier attempts with the same events have left.
    pub(super) async fn upload(&self, mut finished: FinishedFile) -> Result<(), Outcome> {
        let path = format!("{}/{}", self.root, finished.path);
        let (directory, name) = path.rsplit_once('/').unwrap_or_default();
        let hidden = format!(".{}-", finished.first);
        let draft = format!("{hidden}{}.unfinished", Uuid::new_v4());
        let size = finished.file.metadata().map_err(retry)?.len();
        let content = finished.file.rewind().and_then(|()| finished.file.try_clone()).map_err(retry)?;
        self.create(&format!("{directory}/{draft}"), tokio::fs::File::from_std(content).into(), size).await?;

        let listing = self.request(Method::GET, directory, &[("op", "LISTSTATUS")], "FileStatuses").await?;
        let files = listing["FileStatus"].as_array().into_iter().flatten();
        let files: Vec<_> =
            files.filter_map(|file| file["pathSuffix"].as_str().zip(file["length"].as_u64())).collect();
        if !files.contains(&(&draft, size)) {
            return Err(retry("the uploaded file is incomplete"));
        }
        // An earlier file is larger if more types of events were selected at that time.
        if !files.iter().any(|(other, length)| *other == name && *length >= size) {
            self.delete(&path).await?;
            let query = [("op", "RENAME"), ("destination", &path)];
            if self.request(Method::PUT, &format!("{directory}/{draft}"), &query, "boolean").await? != true {
                return Err(retry("the uploaded file was not renamed"));
            }
        }
        for (other, length) in files {
            if other.starts_with(&hidden) || other != name && length <= size && finished.repeats(other) {
                self.delete(&format!("{directory}/{other}")).await?;
            }
        }
        Ok(())
    }
}
