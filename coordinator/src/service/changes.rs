//! Reports what has changed, without its content, so that open pages know when to read again.

use super::{Service, error::ServiceError};
use crate::events::EventStream;
use netguard_cluster::raft::Consensus;
use netguard_core::event::{Event, EventId};
use netguard_ledger::{Command, Outcome};
use std::{collections::BTreeSet, time::Duration};
use tokio::{
    sync::{OwnedSemaphorePermit, mpsc},
    time::{Instant, sleep_until},
};
use tokio_stream::wrappers::ReceiverStream;

/// Shortest time between two reports. The first change after a pause is reported at once.
const PAUSE: Duration = Duration::from_millis(250);
/// How often there is a report without changes, so that a lost connection is noticed.
const IDLE_INTERVAL: Duration = Duration::from_secs(5);
/// Reports that may wait for the connection.
const MAX_QUEUED: usize = 2;
/// Most events that are read at once.
const MAX_EVENTS: usize = 256;

/// Something that a page shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Topic {
    Decisions,
    Alerts,
    Allowlist,
    Hosts,
    Rollouts,
    Policy,
    Content,
    Outputs,
    People,
    Audit,
    Decoys,
    Models,
}

impl Topic {
    pub(crate) const ALL: [Self; 12] = [
        Self::Decisions,
        Self::Alerts,
        Self::Allowlist,
        Self::Hosts,
        Self::Rollouts,
        Self::Policy,
        Self::Content,
        Self::Outputs,
        Self::People,
        Self::Audit,
        Self::Decoys,
        Self::Models,
    ];

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Decisions => "decisions",
            Self::Alerts => "alerts",
            Self::Allowlist => "allowlist",
            Self::Hosts => "hosts",
            Self::Rollouts => "rollouts",
            Self::Policy => "policy",
            Self::Content => "content",
            Self::Outputs => "outputs",
            Self::People => "people",
            Self::Audit => "audit",
            Self::Decoys => "decoys",
            Self::Models => "models",
        }
    }
}

/// What has changed since the last report.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ChangeReport {
    pub(crate) topics: BTreeSet<Topic>,
    pub(crate) revision: u64,
    pub(crate) log_index: u64,
    /// Whether this coordinator follows a leader.
    pub(crate) is_current: bool,
}

impl Service {
    /// Reports changes until the receiver is dropped. The first report has all topics.
    ///
    /// Errors: too many clients watch this coordinator.
    pub(crate) fn watch_changes(&self) -> Result<ReceiverStream<ChangeReport>, ServiceError> {
        let watch = ChangeWatch {
            consensus: self.shared.consensus.clone(),
            events: self.shared.pipeline.events().subscribe(None),
            read_to: self.ledger().log_index(),
            changed: Topic::ALL.into(),
            _permit: self.component_permit()?,
        };
        let (sender, reports) = mpsc::channel(MAX_QUEUED);
        tokio::spawn(async move {
            tokio::select! {
                () = sender.closed() => {}
                () = watch.run(&sender) => {}
            }
        });
        Ok(ReceiverStream::new(reports))
    }
}

/// Gathers changes for one client.
struct ChangeWatch {
    consensus: Consensus,
    events: EventStream,
    /// The log index up to which commands are in `changed`.
    read_to: u64,
    changed: BTreeSet<Topic>,
    _permit: OwnedSemaphorePermit,
}

impl ChangeWatch {
    async fn run(mut self, sender: &mpsc::Sender<ChangeReport>) {
        let mut applied = self.consensus.applied();
        loop {
            applied.mark_unchanged();
            self.read_log();
            if sender.send(self.report()).await.is_err() {
                return;
            }
            let sent_at = Instant::now();
            while self.changed.is_empty() && sent_at.elapsed() < IDLE_INTERVAL {
                tokio::select! {
                    () = sleep_until(sent_at + IDLE_INTERVAL) => {}
                    changed = applied.changed() => match changed {
                        Ok(()) => self.read_log(),
                        Err(_) => return,
                    },
                    events = self.events.next_many(MAX_EVENTS) => {
                        if events.is_empty() {
                            return;
                        }
                        let local = events.iter().filter(|it| matches!(it.event.id(), Some(EventId::Local { .. })));
                        self.changed.extend(local.flat_map(|it| topics_of_event(&it.event.event)));
                    }
                }
            }
            sleep_until(sent_at + PAUSE).await;
        }
    }

    /// Adds the topics of the commands that were applied since the last time.
    fn read_log(&mut self) {
        let Some(entries) = self.consensus.log_events_after(self.read_to) else {
            self.read_to = self.consensus.ledger().log_index();
            self.changed.extend(Topic::ALL);
            return;
        };
        for entry in entries {
            self.read_to = entry.log_index;
            let has_effect = !matches!(entry.applied.outcome, Ok(Outcome::Unchanged) | Err(_));
            self.changed.extend(topics_of(&entry.request.command).iter().filter(|_| has_effect));
            self.changed.extend(entry.request.command.is_audited().then_some(Topic::Audit));
        }
    }

    fn report(&mut self) -> ChangeReport {
        let (ledger, has_leader) =
            (self.consensus.ledger(), self.consensus.cluster().borrow().leader.is_some());
        ChangeReport {
            topics: std::mem::take(&mut self.changed),
            revision: ledger.revision(),
            log_index: ledger.log_index(),
            is_current: has_leader && !*self.consensus.isolated().borrow(),
        }
    }
}

/// Returns what a command changes, besides the audit trail.
fn topics_of(command: &Command) -> &'static [Topic] {
    match command {
        Command::Initialise { .. } => &Topic::ALL,
        Command::Propose { .. }
        | Command::Import(_)
        | Command::ImportAt { .. }
        | Command::UnblockPrefix { .. }
        | Command::UnblockDecision { .. }
        | Command::UnblockDecisions { .. }
        | Command::Prolong { .. }
        | Command::Release { .. } => &[Topic::Decisions],
        Command::AdminBlock { .. }
        | Command::AdminBlockAt { .. }
        | Command::RolloutStage { .. }
        | Command::RolloutPromote { .. }
        | Command::RolloutRevert { .. }
        | Command::BreakerTrip { .. }
        | Command::BreakerReset { .. } => &[Topic::Decisions, Topic::Rollouts],
        Command::Expire
        | Command::AllowlistAdd { .. }
        | Command::Allow(_)
        | Command::AllowlistRemove { .. }
        | Command::NeverBlockSet { .. } => &[Topic::Decisions, Topic::Allowlist],
        Command::Undo { .. } => &[Topic::Decisions, Topic::Allowlist, Topic::Rollouts],
        Command::PolicyApply { .. } => &[Topic::Decisions, Topic::Policy],
        Command::TokenCreate { .. }
        | Command::TokenRevoke { .. }
        | Command::Enrol { .. }
        | Command::CountedTokenCreate(_)
        | Command::Join(_)
        | Command::AgentRevoke { .. }
        | Command::AgentsPrune { .. }
        | Command::SensorNetworks { .. }
        | Command::NetworksAccept { .. }
        | Command::BouncerAdd { .. }
        | Command::BouncerAddFor { .. }
        | Command::Forget { .. }
        | Command::BackupFetched
        | Command::BouncerRemove { .. }
        | Command::MembershipChanged { .. }
        | Command::Capture(_)
        | Command::HostDeleted { .. }
        | Command::AgentLeft { .. }
        | Command::Identity(_)
        | Command::Authority(_)
        | Command::RaiseVersion { .. }
        | Command::SetClock { .. } => &[Topic::Hosts],
        Command::Host { .. } => &[Topic::Hosts, Topic::Policy],
        Command::Content(_) => &[Topic::Content],
        Command::Feed(_) => &[Topic::Content, Topic::Decisions, Topic::Rollouts],
        Command::Decoy(_) => &[Topic::Decoys],
        Command::Access(_) => &[Topic::Allowlist, Topic::Decisions, Topic::Policy],
        Command::Signs(_) | Command::Callers(_) | Command::Expect { .. } => &[Topic::Alerts],
        Command::Detect(_) => &[Topic::Decisions, Topic::Models],
        Command::Model(_) => &[Topic::Models],
        Command::Quality(_) => &[Topic::Alerts, Topic::Models],
        Command::Alert(_) | Command::ChannelSet(_) | Command::ChannelRemove { .. } => &[Topic::Alerts],
        Command::Relay(_) => &[Topic::Outputs],
        Command::People(command) if command.is_audited() => &[Topic::People],
        // Certificates are renewed all the time, and sessions used.
        Command::People(_)
        | Command::Renewed { .. }
        | Command::NotEnrolled(_)
        | Command::AuditHead { .. } => &[],
    }
}

/// Returns what an event of a coordinator means for pages.
fn topics_of_event(event: &Event) -> &'static [Topic] {
    match event {
        Event::Enforced(_) | Event::NotEffective(_) => &[Topic::Decisions, Topic::Hosts],
        Event::DecoySession(_) | Event::DecoyPort(_) | Event::Honeytoken(_) => &[Topic::Decoys],
        Event::Stopped(_) => &[Topic::Decisions],
        Event::Agent(_)
        | Event::Condition(_)
        | Event::LogSource(_)
        | Event::HostSummary(_)
        | Event::Loss(_)
        | Event::Drift(_)
        | Event::Probe(_)
        | Event::Membership(_) => &[Topic::Hosts],
        _ => &[],
    }
}
