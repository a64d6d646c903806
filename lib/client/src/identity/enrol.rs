//! Enrolment: a new host exchanges a join token for an identity.
use super::{EnrolmentCredential, Identity, IdentityDir, IdentityError, new_key, pinned_channel};
use crate::ownership;
use anyhow::Context as _;
use std::{fs, future::Future, path::Path, time::Duration};
use tonic::transport::Channel;

/// Longest wait for the coordinator's answer. It needs a commit on a majority, possibly after the election of a new
/// leader.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(20);

/// The request of a new host: a channel to a server that proved the pinned key, the token, and a CSR for a key
/// generated here.
#[derive(Debug)]
pub struct EnrolmentRequest {
    pub channel: Channel,
    pub token: String,
    /// PKCS#10, DER.
    pub csr: Vec<u8>,
}

/// The answer of the cluster, in PEM.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EnrolmentAnswer {
    pub cert_chain_pem: String,
    pub ca_pem: String,
}

/// Exchanges a credential for an identity, and stores it in `directory`. `request` makes the call. The secret is
/// only sent after the server proved that its chain leads to the pinned CA key, and after it was checked that the
/// identity can be stored.
///
/// Errors: what the operator has to check. The token is only used up if `request` succeeded.
pub async fn enrol<F, R>(
    server: &str,
    credential: EnrolmentCredential,
    server_name: &str,
    directory: &Path,
    request: F,
) -> anyhow::Result<Identity>
where
    F: FnOnce(EnrolmentRequest) -> R,
    R: Future<Output = anyhow::Result<EnrolmentAnswer>>,
{
    let store = IdentityDir::at(directory);
    anyhow::ensure!(
        !store.exists(),
        "{} already contains an identity: remove it to enrol this host again",
        directory.display()
    );
    check_writable(directory).with_context(|| format!("{} cannot be written", directory.display()))?;
    let key = new_key()?;
    let channel = pinned_channel(server, credential.ca_spki_sha256, server_name).await?;
    let joining = EnrolmentRequest { channel, token: credential.text, csr: key.csr_der };
    let certified = tokio::time::timeout(ANSWER_TIMEOUT, request(joining))
        .await
        .with_context(|| format!("{server} gave no answer within {} s", ANSWER_TIMEOUT.as_secs()))?
        .with_context(|| format!("{server} refused to enrol this host"))?;
    let identity = Identity::from_pem(&certified.cert_chain_pem, &key.key_pem, &certified.ca_pem)
        .context("the coordinator's answer contains no valid identity")?;
    if identity.ca_spki_sha256()? != credential.ca_spki_sha256 {
        return Err(IdentityError::NotIssuedByCa).context("the answer contains another CA than the token");
    }
    store.store(&identity)?;
    Ok(identity)
}

fn check_writable(directory: &Path) -> std::io::Result<()> {
    ownership::create_private_dir(directory)?;
    let probe = directory.join(".writable");
    ownership::create_anew(&probe, 0o600)?;
    fs::remove_file(probe)
}
