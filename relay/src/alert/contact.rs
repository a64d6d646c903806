//! The connection to the cluster: receives updates about alerts, and detects whether the cluster can be reached.

use crate::coordinators::Coordinators;
use netguard_proto::{
    MAX_MESSAGE_BYTES,
    v1::{AlertUpdate, WatchAlertsRequest, alert_service_client::AlertServiceClient},
};
use std::time::Duration;
use tokio::{
    sync::{mpsc, watch},
    time::{Instant, sleep, timeout, timeout_at},
};
use tonic::Status;

/// Time without contact after which people are notified.
pub(super) const PATIENCE: Duration = Duration::from_secs(60);
/// Time after which a silent coordinator counts as lost. It sends an update every 5 s.
const SILENCE: Duration = Duration::from_secs(12);
/// Time for which a coordinator may have no leader before the relay uses another one.
const WITHOUT_LEADER: Duration = Duration::from_secs(5);
/// Pause between two attempts to connect.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Whether the relay reaches a coordinator that follows a leader.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Contact {
    #[default]
    Starting,
    Reached,
    /// There was no contact for the time in [`PATIENCE`].
    Lost,
}

/// Forwards updates, and keeps `contact` up to date. Runs until the receiver of updates is dropped.
pub(super) async fn follow(
    coordinators: &Coordinators,
    request: WatchAlertsRequest,
    updates: mpsc::Sender<AlertUpdate>,
    contact: watch::Sender<Contact>,
    patience: Duration,
) {
    let reached = watch::Sender::new(());
    tokio::select! {
        () = read(coordinators, &request, &updates, &reached) => {}
        () = monitor(reached.subscribe(), &contact, patience) => {}
    }
}

async fn monitor(mut reached: watch::Receiver<()>, contact: &watch::Sender<Contact>, patience: Duration) {
    let mut deadline = Instant::now() + patience;
    loop {
        let is_lost = timeout_at(deadline, reached.changed()).await.is_err();
        let state = if is_lost { Contact::Lost } else { Contact::Reached };
        contact.send_if_modified(|known| std::mem::replace(known, state) != state);
        if is_lost && reached.changed().await.is_ok() {
            reached.mark_changed();
        }
        deadline = Instant::now() + patience;
    }
}

async fn read(
    coordinators: &Coordinators,
    request: &WatchAlertsRequest,
    updates: &mpsc::Sender<AlertUpdate>,
    reached: &watch::Sender<()>,
) {
    while !updates.is_closed() {
        match coordinators.connect().await {
            Ok((address, channel)) => {
                let client = AlertServiceClient::new(channel).max_decoding_message_size(MAX_MESSAGE_BYTES);
                if let Err(status) = read_from(client, request.clone(), updates, reached).await {
                    tracing::debug!(coordinator = %address, why = status.message(), "no alerts from a coordinator");
                }
                coordinators.leave(&address).await;
            }
            Err(error) => tracing::debug!(%error, "no coordinator sends alerts"),
        }
        sleep(RETRY_PAUSE).await;
    }
}

/// Reads the updates of one coordinator until another one is needed.
async fn read_from(
    mut client: AlertServiceClient,
    request: WatchAlertsRequest,
    updates: &mpsc::Sender<AlertUpdate>,
    reached: &watch::Sender<()>,
) -> Result<(), Status> {
    let mut stream = timeout(SILENCE, client.watch_alerts(request))
        .await
        .map_err(|_| Status::unavailable("no answer"))??
        .into_inner();
    let mut current_at = Instant::now();
    while let Ok(update) = timeout(SILENCE, stream.message()).await {
        let Some(update) = update? else { break };
        if update.is_current {
            current_at = Instant::now();
            reached.send_replace(());
        }
        if updates.send(update).await.is_err() || current_at.elapsed() > WITHOUT_LEADER {
            break;
        }
    }
    Ok(())
}
