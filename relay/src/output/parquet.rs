//! Parquet files by day, in a directory, in a bucket (`s3://`) or in HDFS (`webhdfs://`).
//!
//! Events wait in open files, and count as delivered once their file is complete under its name. After a failure,
//! the relay reads them again from the history.

mod bucket;
mod directory;
mod file;
mod finished_file;
mod hdfs;
mod open_files;
#[cfg(test)]
mod snowflake;

use super::{Batch, BatchLimits, Outcome, Output, Sink};
use crate::{
    format::{Encode, TableRow, row::EventRow},
    secret::SecretSource,
    stream::AWAY_PAUSE,
    tls::TlsConfig,
};
use anyhow::Context as _;
use bucket::Bucket;
use directory::Directory;
use netguard_daemon::config::{HumanDuration, HumanSize};
use open_files::{OpenFiles, Place};
use reqwest::Url;
use schemars::JsonSchema;
use serde::Deserialize;
use std::{
    io, mem,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};
use tokio::{task::spawn_blocking, time::Instant};

/// Maximum number of days of which files are open at the same time. Events of other days come only while old ones are
/// sent again.
const MAX_OPEN_DAYS: usize = 3;

/// The settings of Parquet files.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct ParquetConfig {
    /// The directory, `s3://BUCKET/PREFIX`, or `webhdfs://NAMENODE:9870/DIRECTORY` (with TLS: `swebhdfs://`).
    /// Files are `events/date=2026-12-23/INSTALLATION.FIRST-LAST.parquet` below it, with the ids of
    /// their first and last event.
    pub path: String,
    /// Time until a file is closed. Its events cannot be read before.
    pub close_after: HumanDuration,
    /// The size at which a file is closed earlier.
    #[schemars(extend("x-default" = "128MiB"))]
    pub max_size: HumanSize,
    /// The region of the bucket. By default that in `AWS_REGION` or `AWS_DEFAULT_REGION`, or else `us-east-1`.
    pub region: Option<String>,
    /// The address of the bucket's server, if that is not Amazon S3.
    pub endpoint: Option<String>,
    /// The id of the key for the bucket.
    pub access_key_id: Option<String>,
    /// File with the secret of that key.
    pub secret_key_file: Option<PathBuf>,
    /// Environment variable with that secret.
    pub secret_key_env: Option<String>,
    /// Whether to use the role of the host or pod at Amazon instead of a key.
    pub use_role: bool,
    /// The user in HDFS.
    pub user: Option<String>,
    /// File with a delegation token, for HDFS with Kerberos.
    pub delegation_token_file: Option<PathBuf>,
    /// Certificates for the connection to the bucket or to HDFS.
    pub tls: TlsConfig,
}

impl Default for ParquetConfig {
    fn default() -> Self {
        Self {
            path: String::new(),
            close_after: HumanDuration(Duration::from_secs(15 * 60)),
            max_size: HumanSize(128 << 20),
            region: None,
            endpoint: None,
            access_key_id: None,
            secret_key_file: None,
            secret_key_env: None,
            use_role: false,
            user: None,
            delegation_token_file: None,
            tls: TlsConfig::default(),
        }
    }
}

impl ParquetConfig {
    fn place(&self) -> anyhow::Result<Place> {
        anyhow::ensure!(!self.path.is_empty(), "`path` is missing");
        if self.path.starts_with("webhdfs:") || self.path.starts_with("swebhdfs:") {
            return Ok(Place::Hdfs(Arc::new(hdfs::Hdfs::new(self)?)));
        }
        if !self.path.starts_with("s3:") {
            let path = Path::new(&self.path);
            anyhow::ensure!(path.is_absolute(), "`path` has to begin with / or s3://, or with webhdfs://");
            return Ok(Place::Directory(Directory::new(path)));
        }
        let url = Url::parse(&self.path)?;
        let bucket = url.host_str().filter(|bucket| !bucket.is_empty());
        let bucket = bucket
            .ok_or_else(|| anyhow::anyhow!("`path` has no bucket: write it like s3://BUCKET/PREFIX"))?;
        let secret = SecretSource::from_settings(
            "secret_key",
            self.secret_key_file.as_deref(),
            self.secret_key_env.as_deref(),
        )?;
        let key = match (&self.access_key_id, secret) {
            (Some(id), Some(secret)) if !self.use_role => Some((id.clone(), secret)),
            (None, None) if self.use_role => None,
            _ => anyhow::bail!(
                "a bucket needs `access_key_id` with `secret_key_file` or `secret_key_env`, or else `use_role: true`"
            ),
        };
        Ok(Place::Bucket(Arc::new(Bucket {
            name: bucket.to_owned(),
            prefix: url.path().trim_matches('/').to_owned(),
            region: self.region.clone(),
            endpoint: self.endpoint.clone(),
            tls: self.tls.clone(),
            key,
        })))
    }
}

impl Output for ParquetConfig {
    fn validate(&self) -> anyhow::Result<()> {
        anyhow::ensure!(!self.close_after.0.is_zero(), "`close_after` has to be longer");
        match self.place()? {
            Place::Directory(_) | Place::Hdfs(_) => Ok(()),
            Place::Bucket(bucket) => bucket.connect().map(drop),
        }
    }

    fn format(&self) -> Box<dyn Encode> {
        Box::new(TableRow)
    }

    fn limits(&self) -> BatchLimits {
        BatchLimits { in_flight: 1, wait: Duration::from_secs(1), ..BatchLimits::default() }
    }

    fn connect(&self) -> anyhow::Result<Box<dyn Sink>> {
        let place = self.place()?;
        let files = Ok(OpenFiles::new(place.clone()));
        let (close_after, max_size) = (self.close_after.0, self.max_size.0);
        Ok(Box::new(ParquetFiles { place, files, opened_at: None, held: 0, close_after, max_size }))
    }
}

#[derive(Debug)]
struct ParquetFiles {
    place: Place,
    /// The open files, or why the events in them were lost. [`Sink::flush`] reports that, and the engine reads them again.
    files: Result<OpenFiles, String>,
    /// When the oldest open file was opened.
    opened_at: Option<Instant>,
    /// Number of events in the open files.
    held: usize,
    close_after: Duration,
    max_size: u64,
}

impl ParquetFiles {
    /// Runs `change` with the files on a thread that may wait for the disk. After an error, removes the files.
    async fn with_files<T: Send + 'static>(
        &mut self,
        change: impl FnOnce(&mut OpenFiles) -> anyhow::Result<T> + Send + 'static,
    ) -> anyhow::Result<T> {
        let mut files = match mem::replace(&mut self.files, Err("writing was interrupted".to_owned())) {
            Ok(files) => files,
            Err(why) => {
                self.files = Err(why.clone());
                return Err(anyhow::Error::msg(why));
            }
        };
        let changed = spawn_blocking(move || change(&mut files).map(|result| (files, result)));
        match changed.await.unwrap_or_else(|error| Err(error.into())) {
            Ok((files, result)) => {
                self.files = Ok(files);
                Ok(result)
            }
            Err(error) => {
                self.files = Err(format!("{error:#}"));
                Err(error)
            }
        }
    }
}

#[tonic::async_trait]
impl Sink for ParquetFiles {
    async fn send(&mut self, batch: &Batch) -> Vec<Outcome> {
        let rows: Vec<Vec<u8>> = batch.iter().map(|(_, row)| row.to_vec()).collect();
        let written = self.with_files(move |files| {
            for row in &rows {
                files.add(row, &EventRow::read(row).context("an event has no row")?)?;
            }
            Ok(())
        });
        match written.await {
            Ok(()) => {
                self.opened_at.get_or_insert_with(Instant::now);
                self.held += batch.len();
                batch.answer_all(&Outcome::Held)
            }
            Err(error) => {
                if self.opened_at.is_none() {
                    // There were no other events in the files.
                    self.files = Ok(OpenFiles::new(self.place.clone()));
                }
                batch.answer_all(&outcome_of_error(&error))
            }
        }
    }

    async fn check(&mut self) -> Result<(), String> {
        match &self.place {
            Place::Directory(directory) => directory.check(),
            Place::Bucket(bucket) => bucket.clone().check().await,
            Place::Hdfs(hdfs) => hdfs.check().await.map_err(super::reason),
        }
    }

    fn flush_at(&self) -> Option<Instant> {
        let opened_at = self.opened_at?;
        let is_due = match &self.files {
            Ok(files) => files.largest() >= self.max_size || files.days() > MAX_OPEN_DAYS,
            Err(_) => true,
        };
        Some(if is_due { opened_at } else { opened_at + self.close_after })
    }

    async fn flush(&mut self) -> Result<usize, Outcome> {
        let finished = self.with_files(OpenFiles::finish).await.map_err(|error| outcome_of_error(&error))?;
        for file in finished {
            match &self.place {
                Place::Bucket(bucket) => {
                    bucket.clone().upload(file).await.map_err(|error| outcome_of_error(&error))?
                }
                Place::Hdfs(hdfs) => hdfs.upload(file).await?,
                Place::Directory(_) => {}
            }
        }
        self.opened_at = None;
        Ok(mem::take(&mut self.held))
    }
}

/// Returns the outcome for the events that were to be written.
fn outcome_of_error(error: &anyhow::Error) -> Outcome {
    let is_denied = |error: &io::Error| {
        matches!(
            error.kind(),
            io::ErrorKind::PermissionDenied
                | io::ErrorKind::ReadOnlyFilesystem
                | io::ErrorKind::NotADirectory
        )
    };
    // The key or the name of the bucket is wrong, or the key may not write.
    let is_refused = |error: &object_store::Error| {
        matches!(
            error,
            object_store::Error::PermissionDenied { .. }
                | object_store::Error::Unauthenticated { .. }
                | object_store::Error::NotFound { .. }
        )
    };
    let why = format!("{error:#}");
    let needs_person = error.chain().any(|cause| {
        cause.downcast_ref().is_some_and(is_denied) || cause.downcast_ref().is_some_and(is_refused)
    });
    // A full disk concerns all events.
    if needs_person { Outcome::Pause(why) } else { Outcome::Retry { after: Some(AWAY_PAUSE), why } }
}

#[cfg(test)]
mod tests;
