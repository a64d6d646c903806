//! Files in a bucket of Amazon S3 or of a compatible server. An upload is visible once it is complete.

use super::finished_file::FinishedFile;
use crate::{
    http::{HttpClient, MAX_ANSWER_BYTES, is_page, proxy_for, with_proxy},
    secret::SecretSource,
    tls::{TlsConfig, certificate_problem},
};
use anyhow::Context as _;
use object_store::{
    ClientOptions, ObjectStore, PutMultipartOptions, WriteMultipart,
    aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey},
    client::{
        self, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpResponseBody,
        HttpService,
    },
    path::Path,
};
use reqwest::Url;
use std::{
    env,
    io::{self, Read as _, Seek as _},
    sync::Arc,
    time::Duration,
};
use tokio_stream::StreamExt as _;

/// Number of parts of an upload that are sent at the same time, 5 MiB each.
const PARTS_IN_FLIGHT: usize = 4;
const READ_BYTES: usize = 1 << 20;
/// Time limit of a request. The largest ones contain a part of a file.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The settings with which Amazon gives a container a role of its own. They are environment variables of these names.
const ROLE_SETTINGS: [AmazonS3ConfigKey; 6] = [
    AmazonS3ConfigKey::RoleArn,
    AmazonS3ConfigKey::RoleSessionName,
    AmazonS3ConfigKey::WebIdentityTokenFile,
    AmazonS3ConfigKey::ContainerCredentialsRelativeUri,
    AmazonS3ConfigKey::ContainerCredentialsFullUri,
    AmazonS3ConfigKey::ContainerAuthorizationTokenFile,
];

/// A bucket and its key.
#[derive(Debug)]
pub(super) struct Bucket {
    pub(super) name: String,
    pub(super) prefix: String,
    pub(super) region: Option<String>,
    pub(super) endpoint: Option<String>,
    pub(super) tls: TlsConfig,
    /// The id and the secret. `None`: the role of this container or host.
    pub(super) key: Option<(String, SecretSource)>,
}

/// Makes the library use the HTTP client of all outputs.
#[derive(Debug)]
struct Connector(HttpClient);

impl HttpConnector for Connector {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<client::HttpClient> {
        Ok(client::HttpClient::new(LimitedAnswers(self.0.clone())))
    }
}

/// Limits the length of answers, which the library reads completely.
#[derive(Debug)]
struct LimitedAnswers(HttpClient);

#[tonic::async_trait]
impl HttpService for LimitedAnswers {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let url = Url::parse(&request.uri().to_string()).map_err(|error| final_error(error.to_string()))?;
        let proxy = proxy_for(&url);
        let response =
            HttpService::call(self.0.client(&url), request).await.map_err(|error| match certificate_problem(
                &error,
            ) {
                Some(problem) => final_error(with_proxy(&problem, proxy.as_deref())),
                None if proxy.is_some() => HttpError::new(
                    error.kind(),
                    io::Error::other(with_proxy(&error.to_string(), proxy.as_deref())),
                ),
                None => error,
            });
        let (head, body) = response?.into_parts();
        let (mut chunks, mut answer) = (body.bytes_stream(), Vec::new());
        while let Some(chunk) = chunks.next().await {
            answer.extend_from_slice(&chunk?);
            if answer.len() > MAX_ANSWER_BYTES {
                return Err(final_error("the answer of the server is too long".to_owned()));
            }
        }
        if head.status.is_success() && is_page(&answer) {
            return Err(final_error(
                "the answer is a web page, not that of S3: check the `endpoint`".to_owned(),
            ));
        }
        if proxy.is_some() && matches!(head.status.as_u16(), 403 | 407) {
            // The library shows the body of a refusal.
            answer = with_proxy(&String::from_utf8_lossy(&answer), proxy.as_deref()).into_bytes();
        }
        Ok(HttpResponse::from_parts(head, HttpResponseBody::from(answer)))
    }
}

/// Returns an error after which the library does not repeat the request.
fn final_error(why: String) -> HttpError {
    HttpError::new(HttpErrorKind::Decode, io::Error::other(why))
}

impl Bucket {
    /// Creates a client, with the secret as it is now.
    ///
    /// Errors: a setting is invalid, or the secret cannot be read.
    pub(super) fn connect(&self) -> anyhow::Result<AmazonS3> {
        let connector = Connector(HttpClient::new(&self.tls, TIMEOUT)?);
        let mut builder = AmazonS3Builder::new().with_bucket_name(&self.name).with_http_connector(connector);
        if let Some(region) =
            self.region.clone().or_else(|| region_of_environment(|name| env::var(name).ok()))
        {
            builder = builder.with_region(region);
        }
        if let Some(endpoint) = &self.endpoint {
            builder = builder.with_endpoint(endpoint);
        }
        builder = match &self.key {
            Some((id, secret)) => {
                builder.with_access_key_id(id).with_secret_access_key(secret.read()?.expose())
            }
            None => with_role_of_container(builder, |name| env::var(name).ok()),
        };
        builder.build().context("the settings of the bucket")
    }

    /// Checks whether the bucket takes files, by an upload that is aborted.
    ///
    /// Errors: what to correct.
    pub(super) async fn check(self: Arc<Self>) -> Result<(), String> {
        let path = Path::from(format!("{}/events/check", self.prefix));
        let store = self.connect().map_err(|error| format!("{error:#}"))?;
        let upload = store.put_multipart_opts(&path, PutMultipartOptions::default()).await;
        upload.map_err(|error| error.to_string())?.abort().await.map_err(|error| error.to_string())
    }

    /// Uploads a file.
    pub(super) async fn upload(self: Arc<Self>, mut finished: FinishedFile) -> anyhow::Result<()> {
        let path = Path::from(format!("{}/{}", self.prefix, finished.path).trim_start_matches('/'));
        let context = || format!("cannot upload {path}");
        let upload = self.connect()?.put_multipart_opts(&path, PutMultipartOptions::default()).await;
        let mut upload = WriteMultipart::new(upload.with_context(context)?);
        finished.file.rewind()?;
        let mut buffer = vec![0; READ_BYTES];
        loop {
            // These are reads of a file that was just written, so they do not wait for the disk.
            match finished.file.read(&mut buffer)? {
                0 => break,
                length => upload.write(buffer.get(..length).unwrap_or_default()),
            }
            if let Err(error) = upload.wait_for_capacity(PARTS_IN_FLIGHT).await {
                // Removes the uploaded parts. If that fails too, the server removes them later.
                let _ = upload.abort().await;
                return Err(error).with_context(context);
            }
        }
        upload.finish().await.with_context(context).map(drop)
    }
}

/// Returns the region that Amazon's tools would use. `variable` reads the environment.
fn region_of_environment(variable: impl Fn(&str) -> Option<String>) -> Option<String> {
    ["AWS_REGION", "AWS_DEFAULT_REGION"].into_iter().filter_map(variable).find(|region| !region.is_empty())
}

/// Adds the role of this container. Without one, the library uses the role of the host. `variable` reads the environment.
fn with_role_of_container(
    builder: AmazonS3Builder,
    variable: impl Fn(&str) -> Option<String>,
) -> AmazonS3Builder {
    ROLE_SETTINGS.into_iter().fold(builder, |builder, setting| {
        let name: &str = setting.as_ref();
        match variable(&name.to_ascii_uppercase()) {
            Some(value) => builder.with_config(setting, value),
            None => builder,
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_region_comes_from_the_first_variable_that_has_one() {
        let region = |first: &str| {
            region_of_environment(|name| {
                Some(if name == "AWS_REGION" { first } else { "eu-west-1" }.to_owned())
            })
        };
        assert_eq!(region("eu-central-1").as_deref(), Some("eu-central-1"));
        assert_eq!(region("").as_deref(), Some("eu-west-1"));
    }

    #[test]
    fn a_pod_uses_its_own_role() {
        let of_pod = |name: &str| match name {
            "AWS_ROLE_ARN" => Some("arn:aws:iam::123456789012:role/relay".to_owned()),
            "AWS_WEB_IDENTITY_TOKEN_FILE" => Some("/var/run/secrets/token".to_owned()),
            _ => None,
        };
        let builder = with_role_of_container(AmazonS3Builder::new(), of_pod);
        let found = ROLE_SETTINGS.map(|setting| builder.get_config_value(&setting));
        let expected = [Some("arn:aws:iam::123456789012:role/relay"), None, Some("/var/run/secrets/token")];
        assert_eq!(found.each_ref().map(Option::as_deref)[..3], expected);
        assert!(found[3..].iter().all(Option::is_none));
    }
}
