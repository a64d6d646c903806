//! Command-line options with which agents of every role join a cluster.

mod agent;
mod pod;
mod token_input;

pub use agent::EnrolOptions;
pub use pod::{PodOptions, Waiting};
pub use token_input::{TokenOptions, read_token};

use crate::remark;
use crate::{
    backoff::Backoff,
    config::parse_duration,
    identity::{EnrolmentCredential, Identity, IdentityDir},
};
use anyhow::Context as _;
use std::{
    fs,
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};
use tokio::time::Instant;

/// Shortest and longest pause between two attempts. A coordinator that is starting answers within seconds.
const RETRY_DELAYS: (Duration, Duration) = (Duration::from_millis(500), Duration::from_secs(5));

/// Options for the coordinator to join, and the credential to join with.
#[derive(Debug, clap::Args)]
pub struct JoinOptions {
    /// host:port on which a coordinator listens for agents, usually with port 7443 [default: those in the token]
    #[arg(long, env = "NETGUARD_SERVER")]
    server: Option<String>,
    #[command(flatten)]
    token: TokenOptions,
    /// For pods, instead of a join token: file with the token of the pod's service account for this cluster. A valid
    /// identity from an earlier start is kept
    #[arg(long, value_name = "FILE", requires = "ca", conflicts_with_all = ["token", "token_file"])]
    service_account_token: Option<PathBuf>,
    /// File with the cluster's CA certificate, for --service-account-token
    #[arg(long, value_name = "FILE", requires = "service_account_token", conflicts_with_all = ["token", "token_file"])]
    ca: Option<PathBuf>,
    /// How long to retry while no coordinator answers, such as 5m
    #[arg(long, value_name = "DURATION", value_parser = parse_duration, default_value = "0s")]
    wait: Duration,
}

impl JoinOptions {
    /// Enrols this host into `directory`: calls `enrol_at` with the server and the credential, and repeats that for as
    /// long as `--wait` allows.
    ///
    /// Errors: the error of the last attempt.
    pub async fn enrol(
        &self,
        directory: &Path,
        enrol_at: impl AsyncFn(&str, EnrolmentCredential) -> anyhow::Result<Identity>,
    ) -> anyhow::Result<Identity> {
        // Standard input has its token only once, while Kubernetes renews that of a pod.
        let typed = self.service_account_token.is_none().then(|| self.token.read()).transpose()?;
        let started = Instant::now();
        let mut backoff = Backoff::between(RETRY_DELAYS.0, RETRY_DELAYS.1);
        loop {
            match self.try_enrol(directory, typed.clone(), &enrol_at).await {
                Err(error) if started.elapsed() < self.wait => {
                    remark!("could not enrol this host, trying again: {error:#}");
                    backoff.wait().await;
                }
                result => return result,
            }
        }
    }

    /// Enrols this host once, unless it is a pod that has a valid identity.
    async fn try_enrol(
        &self,
        directory: &Path,
        typed: Option<EnrolmentCredential>,
        enrol_at: &impl AsyncFn(&str, EnrolmentCredential) -> anyhow::Result<Identity>,
    ) -> anyhow::Result<Identity> {
        let credential = typed.map_or_else(|| self.credential_of_pod(), Ok)?;
        match self.reusable_identity(directory, &credential)? {
            Some(identity) => Ok(identity),
            None => {
                let server = self.server.as_ref().or(credential.servers().first()).cloned();
                let server =
                    server.context("this token has no address of a coordinator: add --server HOST:7443")?;
                enrol_at(&server, credential).await
            }
        }
    }

    fn credential_of_pod(&self) -> anyhow::Result<EnrolmentCredential> {
        let files = self.service_account_token.as_ref().zip(self.ca.as_ref());
        let (token, ca) = files.context("a pod needs --service-account-token and --ca")?;
        let ca = fs::read_to_string(ca)
            .with_context(|| format!("cannot read the cluster's CA certificate in {}", ca.display()))?;
        EnrolmentCredential::from_service_account(token, &ca)
    }

    /// Returns a pod's identity from an earlier start if it is still valid. One that is not is deleted, since
    /// Kubernetes confirms the identity of the pod again.
    fn reusable_identity(
        &self,
        directory: &Path,
        credential: &EnrolmentCredential,
    ) -> anyhow::Result<Option<Identity>> {
        let known = IdentityDir::at(directory);
        if self.service_account_token.is_none() || !known.exists() {
            return Ok(None);
        }
        if let Ok(identity) = known.load()
            && !identity.is_expired(SystemTime::now())
            && identity.ca_spki_sha256()? == credential.ca_spki_sha256()
        {
            return Ok(Some(identity));
        }
        known
            .remove()
            .with_context(|| format!("cannot delete the invalid identity in {}", directory.display()))?;
        Ok(None)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser;
    use netguard_client::testing::Ca;

    #[derive(Debug, Parser)]
    struct Cli {
        #[command(flatten)]
        joining: JoinOptions,
    }

    fn read(arguments: &[&str]) -> Result<JoinOptions, clap::Error> {
        let server = ["enroll", "--server", "a:7443"];
        Cli::try_parse_from(server.iter().chain(arguments)).map(|cli| cli.joining)
    }

    #[test]
    fn a_join_token_and_a_service_account_token_exclude_each_other() {
        for good in [&[][..], &["--token", "-"], &["--token-file", "/t"]] {
            assert!(read(good).is_ok(), "{good:?}");
        }
        assert!(read(&["--service-account-token", "/t", "--ca", "/c", "--wait", "5m"]).is_ok());
        for bad in [
            &["--service-account-token", "/t"][..],
            &["--token", "x", "--ca", "/c"],
            &["--token-file", "/t", "--service-account-token", "/t", "--ca", "/c"],
        ] {
            assert!(read(bad).is_err(), "{bad:?}");
        }
    }

    #[tokio::test]
    async fn a_pod_keeps_a_valid_identity_and_replaces_an_invalid_one() {
        let (ours, other) = (Ca::new(), Ca::new());
        let root = tempfile::tempdir().unwrap();
        let [token, ca, directory] = ["token", "ca.pem", "identity"].map(|name| root.path().join(name));
        std::fs::write(&token, "a.b.c\n").unwrap();
        let identity = ours.agent("node-1");
        std::fs::write(&ca, &identity.ca_pem).unwrap();
        let flags = ["--service-account-token", token.to_str().unwrap(), "--ca", ca.to_str().unwrap()];
        let joining = read(&flags).unwrap();
        let enrol_at = async |server: &str, credential: EnrolmentCredential| {
            assert_eq!((server, credential.secret()), ("a:7443", "a.b.c"));
            identity.store(&directory)?;
            Ok(identity.clone())
        };
        let never = async |_: &str, _: EnrolmentCredential| anyhow::bail!("requested again");
        assert_eq!(joining.enrol(&directory, &enrol_at).await.unwrap().serial, identity.serial);
        assert_eq!(joining.enrol(&directory, never).await.unwrap().serial, identity.serial);
        other.agent("node-1").store(&directory).unwrap();
        assert!(
            joining.enrol(&directory, never).await.is_err(),
            "the identity of another cluster is invalid here"
        );
        assert_eq!(joining.enrol(&directory, &enrol_at).await.unwrap().serial, identity.serial);
    }
}
