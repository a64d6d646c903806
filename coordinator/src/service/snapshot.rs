//! Backs up the whole cluster.

use super::{Service, error::ServiceError, writer::ChangeContext};
use netguard_cluster::wall_clock::now;
use netguard_ledger::Command;
use netguard_proto::v1::{BackupPart, ChannelBackup, FleetChannels};
use prost::Message as _;
use std::{io, net::UdpSocket};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;

/// Size of one message of a backup: a quarter of the largest one allowed.
const PART_BYTES: usize = netguard_proto::MAX_MESSAGE_BYTES / 4;

const MAX_CHANNEL_BYTES: usize = 256 << 10;

type Part = Result<BackupPart, ServiceError>;

impl Service {
    /// Returns a file with everything that a cluster needs to serve again, including the authorities' private keys.
    /// The audit trail records who requested it, even if the file never arrives.
    pub(crate) async fn save_snapshot(
        &self,
        by: ChangeContext,
        with_history: bool,
    ) -> Result<ReceiverStream<Part>, ServiceError> {
        let internal = |error: anyhow::Error| ServiceError::internal(format!("{error:#}"));
        let what = "save a backup of everything, including the authorities' keys".to_owned();
        // A socket can only be bound to an address of this machine.
        let is_remote = UdpSocket::bind((by.caller.remote.ip().to_canonical(), 0)).is_err();
        let (writer, backups) = (self.writer("snapshot.save", by), self.shared.backups.clone());
        writer.commit_chunk(0, Command::MembershipChanged { what }).await?;
        let state = self.shared.consensus.cluster_state().await?;
        backups.gather_channels().await.map_err(internal)?;
        if with_history {
            self.shared.pipeline.events().flush().await;
        }
        let (sender, parts) = mpsc::channel(1);
        let mut out = Parts { sender: sender.clone(), bytes: 0 };
        let written = tokio::task::spawn_blocking(move || {
            backups.write_to(&mut out, &state, with_history).map(|()| out.bytes)
        });
        tokio::spawn(async move {
            let written = written.await.map_err(anyhow::Error::from).and_then(|written| written);
            if is_remote && written.is_ok() {
                // A cluster that awaits its upgrade cannot record this.
                let _ = writer.commit_chunk(1, Command::BackupFetched).await;
            }
            // The caller may have gone.
            let _ = sender
                .send(written.map(|file_bytes| BackupPart { data: Vec::new(), file_bytes }).map_err(internal))
                .await;
        });
        Ok(parts.into())
    }

    /// Keeps the alert channels of a relay for the next backup.
    pub(crate) fn store_channels(&self, channels: ChannelBackup) -> Result<(), ServiceError> {
        if channels.encoded_len() > MAX_CHANNEL_BYTES {
            return Err(ServiceError::invalid("the alert channels with their files have more than 256 KiB"));
        }
        let components = &self.shared.backups.components;
        // They replace the known ones also after the clock was set back.
        let received_at =
            now().as_micros().max(components.channels().map_or(0, |known| known.received_at + 1));
        components.set_channels(ChannelBackup { received_at, ..channels });
        Ok(())
    }

    pub(crate) async fn fleet_channels(&self) -> Result<FleetChannels, ServiceError> {
        self.shared
            .backups
            .gather_channels()
            .await
            .map_err(|error| ServiceError::internal(format!("{error:#}")))
    }
}

/// Sends the bytes of a backup as fast as the caller reads them.
struct Parts {
    sender: mpsc::Sender<Part>,
    bytes: u64,
}

impl io::Write for Parts {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let data = bytes.get(..PART_BYTES).unwrap_or(bytes);
        self.bytes += data.len() as u64;
        self.sender
            .blocking_send(Ok(BackupPart { data: data.to_vec(), file_bytes: self.bytes + 1 }))
            .map_err(|_| io::ErrorKind::BrokenPipe)?;
        Ok(data.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
