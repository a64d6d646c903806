//! Pauses the capture of sensors, and fetches packets from them.

use super::{
    Service,
    error::ServiceError,
    text::escape_input,
    writer::{ChangeContext, Written},
};
use crate::{caller::Caller, capture::Packets, single_host};
use netguard_cluster::{peer_client::peer_client, wall_clock::now};
use netguard_core::{identity::Role, time::format_duration};
use netguard_ledger::{CaptureCommand, Command, Outcome};
use netguard_proto::v1;
use tonic::Status;

const DEFAULT_PAUSE_SECONDS: u64 = 3_600;
const DEFAULT_SAVE_SECONDS: u32 = 30;
const MAX_SAVE_SECONDS: u32 = 300;
const DEFAULT_SAVE_BYTES: u32 = 16 << 20;
const MIN_SAVE_BYTES: u32 = 1 << 10;
const MAX_SAVE_BYTES: u32 = 64 << 20;

impl Service {
    pub(crate) async fn list_pauses(
        &self,
        _: &Caller,
        _: v1::ListPausesRequest,
    ) -> Result<v1::ListPausesResponse, ServiceError> {
        let ledger = self.ledger();
        let pauses = ledger.pauses(now()).map(|(sensor, pause)| v1::CapturePause {
            sensor: sensor.clone(),
            until: pause.until.as_micros(),
            by: pause.by.clone(),
            reason: pause.reason.clone(),
        });
        Ok(v1::ListPausesResponse { pauses: pauses.collect() })
    }

    /// Errors: the sensor is unknown, or the pause is too long.
    pub(crate) async fn set_capture(
        &self,
        by: ChangeContext,
        request: v1::SetCaptureRequest,
    ) -> Result<Written, ServiceError> {
        let v1::SetCaptureRequest { sensor, paused, seconds, reason } = request;
        let sensor = (!sensor.is_empty()).then(|| self.enrolled_sensor(sensor)).transpose()?;
        let which = sensor.clone().unwrap_or_else(|| "all sensors".to_owned());
        if !paused {
            let describe = |outcome: &Outcome| match outcome {
                Outcome::Unchanged => "there is no such pause, so nothing has changed".to_owned(),
                _ => format!("capture is resumed on {which}"),
            };
            let command = Command::Capture(CaptureCommand::Resume { sensor });
            return self.writer("capture.start", by).commit_and_describe(command, describe).await;
        }
        let seconds = if seconds == 0 { DEFAULT_PAUSE_SECONDS } else { seconds };
        let describe = |_: &Outcome| {
            let time = format_duration(seconds);
            format!(
                "capture is paused on {which} for {time}, and attacks in packets go unseen: `netguard capture start` ends that earlier"
            )
        };
        let command = Command::Capture(CaptureCommand::Pause { sensor, seconds, reason });
        self.writer("capture.stop", by).commit_and_describe(command, describe).await
    }

    /// Audits the request, and passes it to the coordinator to which the sensor is connected.
    pub(crate) async fn save_packets(
        &self,
        by: ChangeContext,
        request: v1::SavePacketsRequest,
    ) -> Result<Packets, Status> {
        let request = v1::SavePacketsRequest {
            sensor: self.enrolled_sensor(request.sensor)?,
            filter: request.filter,
            seconds: if request.seconds == 0 { DEFAULT_SAVE_SECONDS } else { request.seconds },
            max_bytes: if request.max_bytes == 0 { DEFAULT_SAVE_BYTES } else { request.max_bytes },
        };
        let v1::SavePacketsRequest { sensor, filter, seconds, max_bytes } = request.clone();
        if seconds > MAX_SAVE_SECONDS || !(MIN_SAVE_BYTES..=MAX_SAVE_BYTES).contains(&max_bytes) {
            let (time, least, most) =
                (format_duration(MAX_SAVE_SECONDS.into()), MIN_SAVE_BYTES >> 10, MAX_SAVE_BYTES >> 20);
            return Err(Status::invalid_argument(format!(
                "packets are saved for at most {time}, into a file of {least} KiB to {most} MiB"
            )));
        }
        let absent = format!("{sensor} is not connected: see `netguard sensors`");
        let connected =
            self.fleet().await.get(Role::Sensor, &sensor).filter(|agent| agent.connected).cloned();
        let agent = connected.ok_or_else(|| Status::failed_precondition(&absent))?;
        // A repeated request fetches other packets, so it needs its own audit entry.
        let writer = self.writer("capture.save", ChangeContext { request_id: None, ..by });
        writer.commit(Command::Capture(CaptureCommand::Save { sensor, filter, seconds })).await?;
        if agent.coordinator == self.shared.consensus.node_id() {
            return self.shared.pipeline.capture.fetch(request).await;
        }
        let mut peer = peer_client(&self.shared.consensus, agent.coordinator)
            .ok_or_else(|| Status::failed_precondition(absent))?;
        Ok(Box::pin(peer.fetch_packets(request).await?.into_inner()))
    }

    fn enrolled_sensor(&self, name: String) -> Result<String, ServiceError> {
        let ledger = self.ledger();
        let name = single_host::resolve(&ledger, name);
        if ledger.agent(Role::Sensor, &name).is_none_or(|agent| agent.revoked.is_some()) {
            let name = escape_input(&name);
            return Err(ServiceError::not_found(format!(
                "there is no sensor `{name}`: `netguard sensors` lists them"
            )));
        }
        Ok(name)
    }
}
