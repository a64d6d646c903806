//! The task that moves received samples into the files.

use super::{
    Queued, STAGE, Samples,
    files::{Files, current_hour},
    share::Share,
};
use crate::{enforcement::agents::Components, history::Volume};
use netguard_cluster::store::run_blocking;
use netguard_learn::Batch;
use netguard_proto::convert::Condition;
use std::time::Duration;
use tokio::{sync::mpsc, task::JoinError, time::timeout};

/// A condition ends unless it is repeated this often.
const REPORT_INTERVAL: Duration = Duration::from_secs(5);
const MESSAGES_AT_ONCE: usize = 1_024;

struct Writer {
    samples: Samples,
    files: Files,
    share: Share,
    /// Why the last samples were not stored.
    problem: Option<String>,
}

impl Samples {
    /// Ends only with the runtime.
    pub(super) async fn write(
        self,
        mut received: mpsc::Receiver<Queued>,
        max_bytes: u64,
        components: Components,
    ) -> Result<(), JoinError> {
        let (directory, name) =
            (self.directory.clone(), format!("samples of coordinator-{}", self.consensus.node_id()));
        let files = run_blocking(move || Files::open(&directory).within(max_bytes)).await?;
        let mut writer = Writer { samples: self, files, share: Share::default(), problem: None };
        let (mut queued, mut last_hour) = (Vec::new(), 0);
        loop {
            let hour = current_hour();
            if !queued.is_empty() || hour != last_hour {
                let messages = std::mem::take(&mut queued);
                (writer, last_hour) = (run_blocking(move || writer.store(&messages, hour)).await?, hour);
            }
            // A failure is no problem while models are off.
            writer.problem.take_if(|_| writer.samples.instruction.borrow().key.is_empty());
            let condition =
                writer.problem.clone().map(|what| Condition { name: "models.failing".to_owned(), what });
            components
                .report(STAGE, condition.map(|condition| (name.clone(), condition)).into_iter().collect());
            let _ = timeout(REPORT_INTERVAL, received.recv_many(&mut queued, MESSAGES_AT_ONCE)).await;
        }
    }
}

impl Writer {
    fn store(mut self, messages: &[Queued], hour: u32) -> Self {
        let Samples { consensus, directory, instruction, counts, metrics, .. } = &self.samples;
        let mut all = Batch::default();
        for (message, _) in messages {
            let Ok(batch) = Batch::from_bytes(&message.batch) else {
                metrics.count_dropped(STAGE, "malformed", 1);
                continue;
            };
            self.share.add(hour, batch.windows_seen);
            all.samples.extend(batch.samples);
            all.hours.extend(batch.hours);
        }
        self.files.expire(hour);
        if all != Batch::default() {
            let is_disk_full = Volume::of(directory).is_ok_and(Volume::is_nearly_full);
            let added = self
                .files
                .add(all, hour, is_disk_full, |reason, count| metrics.count_dropped(STAGE, reason, count));
            self.problem = added
                .err()
                .map(|error| format!("models learn nothing new: check {} ({error})", directory.display()));
        }
        counts.send_replace(self.files.counts());
        let one_in = self.share.one_in(consensus.cluster().borrow().live.len());
        instruction.send_if_modified(|sent| std::mem::replace(&mut sent.one_in, one_in) != one_in);
        self
    }
}
