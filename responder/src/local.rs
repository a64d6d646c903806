//! The socket on which root explains and lifts the blocks of this host, without a coordinator. One line of JSON goes each way.

use anyhow::Context as _;
use netguard_core::{
    escape,
    time::{Timestamp, format_rounded},
};
use netguard_daemon::say;
use serde::{Deserialize, Serialize};
use std::{
    fs,
    net::IpAddr,
    path::{Path, PathBuf},
    time::Duration,
};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{UnixListener, UnixStream},
    sync::{mpsc, oneshot},
    time::timeout,
};

pub(crate) const SOCKET_FILE: &str = "socket";
pub(crate) const NOTES_FILE: &str = "local.json";

/// Longer than a transaction with a million elements.
const TIMEOUT: Duration = Duration::from_secs(30);
const MAX_REQUEST_BYTES: u64 = 1_024;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Request {
    Explain(IpAddr),
    Lift(IpAddr),
    /// Enforces again what was lifted.
    Restore(IpAddr),
}

/// What is sent over the socket.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) enum Message {
    /// Blocks the clients of `netguard services --test` for [`TEST_BLOCK_TIME`].
    BlockTestClients,
    List,
    #[serde(untagged)]
    About(Request),
}

/// How long the clients of a test are blocked. New decisions wait meanwhile.
pub const TEST_BLOCK_TIME: Duration = Duration::from_millis(1_500);

/// Runs a check while the responder with this data directory blocks the clients of a test. Returns after the block.
///
/// Errors: the responder does not run, or cannot change the firewall.
pub async fn while_test_clients_are_blocked<T>(
    data_dir: &Path,
    check: impl FnOnce() -> T,
) -> anyhow::Result<T> {
    exchange(Message::BlockTestClients, data_dir).await?;
    let result = check();
    let [client, _] = netguard_core::net::test_clients::numbered(0);
    exchange(Message::About(Request::Explain(client)), data_dir).await?;
    Ok(result)
}

/// Returns what the firewall of the responder with this data directory holds.
///
/// Errors: the responder does not run.
pub async fn list(data_dir: &Path) -> anyhow::Result<Vec<Found>> {
    exchange(Message::List, data_dir).await
}

#[derive(Debug, clap::Args)]
pub struct Address {
    /// IP address
    address: IpAddr,
}

#[derive(Debug, clap::Args)]
#[group(skip)]
pub struct Unblock {
    /// IP address; the rest of a blocked network stays blocked
    address: IpAddr,
    /// Enforce them again
    #[arg(long)]
    undo: bool,
}

impl Address {
    #[must_use]
    pub const fn request(&self) -> Request {
        Request::Explain(self.address)
    }
}

impl Unblock {
    #[must_use]
    pub const fn request(&self) -> Request {
        if self.undo { Request::Restore(self.address) } else { Request::Lift(self.address) }
    }
}

/// A decision about the address, as this host knows it.
#[derive(Debug, Serialize, Deserialize)]
pub struct Found {
    pub rule: String,
    pub decision: Option<String>,
    pub reason: Option<String>,
    pub expires_at: Timestamp,
    pub why_not: Option<String>,
}

pub(crate) type Answer = Result<Vec<Found>, String>;
pub(crate) type Call = (Message, oneshot::Sender<Answer>);

/// Deletes the socket when the responder stops.
struct SocketFile(PathBuf);

impl Drop for SocketFile {
    fn drop(&mut self) {
        // The next start replaces one that remains.
        let _ = fs::remove_file(&self.0);
    }
}

pub(crate) async fn serve(data_dir: PathBuf, calls: mpsc::Sender<Call>) {
    drop(SocketFile(data_dir.join(SOCKET_FILE)));
    let file = SocketFile(data_dir.join(SOCKET_FILE));
    let listener = match UnixListener::bind(&file.0) {
        Ok(listener) => listener,
        Err(error) => {
            return tracing::warn!(%error, file = %file.0.display(), "`explain` and `unblock` do not work on this host");
        }
    };
    loop {
        match listener.accept().await {
            Ok((stream, _)) => drop(timeout(TIMEOUT, answer(stream, &calls)).await),
            // The process has no free file.
            Err(_) => tokio::time::sleep(Duration::from_secs(1)).await,
        }
    }
}

async fn answer(mut stream: UnixStream, calls: &mpsc::Sender<Call>) -> anyhow::Result<()> {
    anyhow::ensure!([0, rustix::process::geteuid().as_raw()].contains(&stream.peer_cred()?.uid()));
    let (mut request, (sender, answer)) = (Vec::new(), oneshot::channel());
    (&mut stream).take(MAX_REQUEST_BYTES).read_to_end(&mut request).await?;
    calls.send((serde_json::from_slice(&request)?, sender)).await?;
    Ok(stream.write_all(&serde_json::to_vec(&answer.await?)?).await?)
}

async fn exchange(message: Message, data_dir: &Path) -> anyhow::Result<Vec<Found>> {
    let mut stream = UnixStream::connect(data_dir.join(SOCKET_FILE)).await.context("nothing was done, since NetGuard does not run on this host or you are not root: start it and repeat this, or remove all blocks with `netguard panic`")?;
    stream.write_all(&serde_json::to_vec(&message)?).await?;
    stream.shutdown().await?;
    let mut answer = Vec::new();
    timeout(TIMEOUT, stream.read_to_end(&mut answer)).await.context("the responder does not answer")??;
    serde_json::from_slice::<Answer>(&answer)?.map_err(anyhow::Error::msg)
}

impl Request {
    pub(crate) const fn address(self) -> IpAddr {
        let (Self::Explain(address) | Self::Lift(address) | Self::Restore(address)) = self;
        address.to_canonical()
    }

    /// Sends the request to the responder with this data directory, and prints the answer.
    ///
    /// Errors: it does not run, or cannot change the firewall.
    pub async fn send(self, data_dir: &Path) -> anyhow::Result<()> {
        let found = exchange(Message::About(self), data_dir).await?;
        let address = self.address();
        if found.is_empty() {
            say!("{address} is not blocked on this host");
        } else if matches!(self, Self::Lift(_)) {
            say!("{address} is no longer blocked on this host.");
        }
        for Found { rule, decision, reason, expires_at, why_not } in &found {
            say!("{rule}, for another {}", format_rounded(expires_at.since(crate::clock::now())));
            say!(
                "  state     {}",
                why_not.as_ref().map_or("enforced".to_owned(), |why| format!(
                    "not enforced for {address}: {}",
                    escape::one_line(why)
                ))
            );
            say!(
                "  reason    {}",
                escape::one_line(
                    reason.as_deref().unwrap_or("unknown here: run `netguard explain` on a coordinator")
                )
            );
            decision.iter().for_each(|id| say!("  decision  {id}"));
        }
        if matches!(self, Self::Lift(_)) && !found.is_empty() {
            if found.iter().any(|it| it.rule.contains('/')) {
                say!(
                    "The rest of its network stays blocked. It passes on this host only, and --undo takes that back. To free it on all hosts, run \
                     `netguard allowlist add {address}` on a coordinator."
                );
            } else {
                say!(
                    "It is unblocked on this host only, and --undo takes that back. To unblock it on all hosts, run `netguard unblock {address}` on a coordinator."
                );
            }
        }
        Ok(())
    }
}
