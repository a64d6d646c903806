//! Answers the responder's [queries](netguard_core::screening) about suspicious requests.

use netguard_core::screening::{MAX_QUERY_BYTES, Query};
use netguard_detect::{logins::SharedLogins, web::HttpRequest};
use std::{io, time::Duration};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{UnixListener, UnixStream},
    time::{sleep, timeout},
};

/// The responder sends its query at once.
const QUERY_WITHIN: Duration = Duration::from_millis(100);
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// Answers at the abstract socket with this name. The previous sensor of a pod may still hold it for a while.
pub(super) async fn serve(name: String, logins: SharedLogins) {
    let mut is_reported = false;
    let listener = loop {
        match UnixListener::bind(&name) {
            Ok(listener) => break listener,
            Err(error) if !std::mem::replace(&mut is_reported, true) => {
                tracing::warn!(%error, "web servers refuse no probes while another process holds the sensor's socket");
            }
            Err(_) => {}
        }
        sleep(RETRY_AFTER).await;
    };
    loop {
        match listener.accept().await {
            Ok((stream, _)) => {
                if let Ok(Err(error)) = timeout(QUERY_WITHIN, answer(stream, &logins)).await {
                    tracing::debug!(%error, "cannot answer a query about a request");
                }
            }
            // The process has no free file.
            Err(_) => sleep(RETRY_AFTER).await,
        }
    }
}

async fn answer(mut stream: UnixStream, logins: &SharedLogins) -> io::Result<()> {
    // Any local user can connect, and could make an attacker's probes free.
    if ![0, rustix::process::geteuid().as_raw()].contains(&stream.peer_cred()?.uid()) {
        return Err(io::ErrorKind::PermissionDenied.into());
    }
    let mut bytes = Vec::new();
    (&mut stream).take(MAX_QUERY_BYTES).read_to_end(&mut bytes).await?;
    let query: Query = serde_json::from_slice(&bytes)?;
    let request = HttpRequest {
        method: query.method.as_bytes(),
        target: query.target.as_bytes(),
        host: &[],
        user_agent: query.agent.as_bytes(),
    };
    let now = netguard_evidence::now();
    let is_refused = logins.lock().standings.screen(query.client, &request, query.is_from_foreign_page, now);
    stream.write_all(&serde_json::to_vec(&is_refused)?).await
}
