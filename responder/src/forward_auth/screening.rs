//! [Queries](netguard_core::screening) the sensor of this host about the few requests that match its patterns.

use netguard_attacks::{AttackDetector, HttpRequest, SoughtPath, path_of};
use netguard_challenge::Request;
use netguard_core::screening::Query;
use netguard_daemon::host::name_of_user;
use std::{cell::RefCell, io, net::IpAddr, time::Duration};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::UnixStream,
    time::timeout,
};

/// Hooks wait a second for the whole answer.
const ANSWER_WITHIN: Duration = Duration::from_millis(250);
/// The user of `netguard-sensor.service`.
const SENSOR_USER: &str = "netguard-sensor";
/// Most characters of a target and of a user agent that are passed on, as in the hooks.
const MAX_TARGET: usize = 8_192;
const MAX_AGENT: usize = 512;

thread_local! {
    static DETECTOR: RefCell<AttackDetector> = RefCell::default();
}

/// Returns the query for a request that is an attack, or that a foreign page has sent to a path that scanners seek.
/// `fetch_site` is the header `Sec-Fetch-Site`.
pub(super) fn query_about(client: IpAddr, request: &Request<'_>, fetch_site: &str) -> Option<Query> {
    let inspected = HttpRequest {
        method: request.method.as_bytes(),
        target: request.target.as_bytes(),
        host: &[],
        user_agent: request.agent.as_bytes(),
    };
    let is_from_foreign_page = matches!(fetch_site, "cross-site" | "same-site");
    let is_suspicious = DETECTOR.with_borrow_mut(|detector| {
        if is_from_foreign_page {
            !SoughtPath::of(path_of(inspected.target)).is_ordinary()
                || !detector.inspect(&inspected).is_empty()
        } else {
            detector.probe(&inspected).is_some()
        }
    });
    is_suspicious.then(|| Query {
        client,
        method: request.method.chars().take(MAX_AGENT).collect(),
        target: request.target.chars().take(MAX_TARGET).collect(),
        agent: request.agent.chars().take(MAX_AGENT).collect(),
        is_from_foreign_page,
    })
}

/// Returns whether the sensor at this socket refuses a request. Without a sensor, nobody knows what the site serves.
pub(super) async fn is_refused(socket: &str, query: &Query) -> bool {
    let answer = timeout(ANSWER_WITHIN, exchange(socket, query)).await;
    answer.map_err(io::Error::from).flatten().unwrap_or_else(|error| {
        tracing::debug!(%error, "a suspicious request passes, since no sensor has answered");
        false
    })
}

async fn exchange(socket: &str, query: &Query) -> io::Result<bool> {
    let mut stream = UnixStream::connect(socket).await?;
    // Any local user can take the name while no sensor runs.
    let user = stream.peer_cred()?.uid();
    if ![0, rustix::process::geteuid().as_raw()].contains(&user) && name_of_user(user) != SENSOR_USER {
        return Err(io::ErrorKind::PermissionDenied.into());
    }
    stream.write_all(&serde_json::to_vec(query)?).await?;
    stream.shutdown().await?;
    let mut answer = Vec::new();
    stream.take(16).read_to_end(&mut answer).await?;
    Ok(serde_json::from_slice(&answer)?)
}
