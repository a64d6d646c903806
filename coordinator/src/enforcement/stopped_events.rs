//! Collects the packets that decisions stop on the responders of this coordinator, and emits them as `stopped` events.

use super::agents::Increase;
use crate::events::EventHub;
use netguard_core::{
    decision::{DecisionId, Origin, Ports, Target},
    event::{StoppedEntry, StoppedEvent},
};
use netguard_ledger::Ledger;
use netguard_proto::convert::Stopped;
use std::{
    cmp::Reverse,
    collections::HashMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};
use tokio::{sync::Notify, time::sleep};
use tokio_util::sync::CancellationToken;

/// The shortest time between two events.
const INTERVAL: Duration = Duration::from_secs(60);
/// How long the first packets after a quiet minute wait for the reports of further responders.
const GATHERING: Duration = Duration::from_secs(1);
/// The most entries of an event, which take about 15 KiB.
const MAX_ENTRIES: usize = 128;
/// The most pairs of a decision and a host that wait for the next event. Further ones are only in its total.
const MAX_PENDING: usize = 65_536;

/// Clones add to the same events.
#[derive(Debug, Clone, Default)]
pub(super) struct StoppedEvents {
    pending: Arc<Mutex<Pending>>,
    added: Arc<Notify>,
}

/// What was stopped since the last event.
#[derive(Debug, Default)]
struct Pending {
    total: Traffic,
    /// That of imported decisions for which `entries` had no room.
    imported: Traffic,
    entries: HashMap<(DecisionId, String), (Traffic, Class)>,
}

/// What an event has to know about a decision.
#[derive(Debug, Clone, Copy, Default)]
struct Class {
    /// `None` if the decision has ended.
    target: Option<Target>,
    is_imported: bool,
    /// Its packets are a sign that the host is compromised, however few they are.
    is_outgoing: bool,
}

#[derive(Debug, Clone, Copy, Default)]
struct Traffic {
    packets: u64,
    bytes: u64,
}

impl StoppedEvents {
    /// Emits events until `stop`, and then one with the rest.
    pub(super) fn start(events: EventHub, stop: CancellationToken) -> Self {
        let this = Self::default();
        let emitter = this.clone();
        tokio::spawn(async move {
            let emit = |event| events.emit_stopped(event);
            stop.run_until_cancelled(emitter.emit_regularly(&emit)).await;
            if let Some(rest) = emitter.take() {
                emit(rest);
            }
        });
        this
    }

    /// Adds what a responder has reported.
    pub(super) fn add(&self, host: &str, is_large: bool, increases: &[Increase], ledger: &Ledger) {
        for Increase { stopped, only_if_made_since } in increases {
            let decision = ledger.decision(stopped.decision);
            if only_if_made_since.is_none_or(|since| decision.is_some_and(|it| it.created_at >= since)) {
                let is_imported =
                    decision.is_some_and(|it| matches!(it.origin, Origin::Import | Origin::Feed));
                let is_outgoing = decision.is_some_and(|it| it.target.ports() == Some(Ports::Outgoing));
                // An event has no room for the pairs of thousands of hosts and their decisions.
                let host = if is_large && !is_outgoing { "" } else { host };
                let target = decision.map(|it| it.target);
                self.pending().add(host, stopped, Class { target, is_imported, is_outgoing });
                self.added.notify_one();
            }
        }
    }

    async fn emit_regularly(&self, emit: impl Fn(StoppedEvent)) {
        loop {
            self.added.notified().await;
            sleep(GATHERING).await;
            let Some(event) = self.take() else { continue };
            emit(event);
            sleep(INTERVAL.saturating_sub(GATHERING)).await;
        }
    }

    fn take(&self) -> Option<StoppedEvent> {
        let pending = std::mem::take(&mut *self.pending());
        (pending.total.packets > 0).then(|| pending.into_event())
    }

    fn pending(&self) -> MutexGuard<'_, Pending> {
        self.pending.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Traffic {
    fn add(&mut self, stopped: &Stopped) {
        self.packets = self.packets.saturating_add(stopped.packets);
        self.bytes = self.bytes.saturating_add(stopped.bytes);
    }
}

impl Pending {
    fn add(&mut self, host: &str, stopped: &Stopped, class: Class) {
        self.total.add(stopped);
        let key = (stopped.decision, host.to_owned());
        if self.entries.len() < MAX_PENDING || self.entries.contains_key(&key) {
            self.entries.entry(key).or_insert((Traffic::default(), class)).0.add(stopped);
        } else if class.is_imported {
            self.imported.add(stopped);
        }
    }

    fn into_event(self) -> StoppedEvent {
        let mut all: Vec<_> = self.entries.into_iter().collect();
        all.sort_unstable_by_key(|((id, _), (traffic, class))| {
            (Reverse((class.is_outgoing, traffic.packets)), *id)
        });
        let rest = all.split_off(all.len().min(MAX_ENTRIES));
        let imported = rest.iter().filter(|(_, (_, class))| class.is_imported);
        let imported_not_listed = imported
            .map(|(_, (traffic, _))| traffic.packets)
            .fold(self.imported.packets, u64::saturating_add);
        let entries = all.into_iter().map(|((id, host), (Traffic { packets, bytes }, class))| StoppedEntry {
            id,
            target: class.target.map(|target| target.to_string()).unwrap_or_default(),
            host,
            packets,
            bytes,
        });
        let Traffic { packets, bytes } = self.total;
        StoppedEvent { packets, bytes, entries: entries.collect(), imported_not_listed }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::time::Timestamp;
    use tokio::{sync::mpsc, time::Instant};

    fn stopped(decision: u64, packets: u64) -> Stopped {
        Stopped { decision: DecisionId(decision.into()), packets, bytes: packets * 60 }
    }

    #[tokio::test(start_paused = true)]
    async fn the_first_packets_are_emitted_at_once_and_further_ones_after_a_minute() {
        let (events, (sender, mut emitted)) = (StoppedEvents::default(), mpsc::unbounded_channel());
        let (emitter, began) = (events.clone(), Instant::now());
        let emit =
            move |event: StoppedEvent| sender.send((began.elapsed().as_secs(), event.packets)).unwrap();
        tokio::spawn(async move { emitter.emit_regularly(emit).await });
        let add = |packets, only_if_made_since| {
            events.add(
                "web-1",
                false,
                &[Increase { stopped: stopped(1, packets), only_if_made_since }],
                &Ledger::default(),
            );
        };
        add(5, None);
        assert_eq!(emitted.recv().await, Some((1, 5)));
        add(2, None);
        add(1_000, Some(Timestamp::from_secs(1)));
        add(4, None);
        assert_eq!(emitted.recv().await, Some((61, 6)));
    }

    #[test]
    fn a_single_outgoing_packet_is_listed_beside_many_attacks() {
        let mut pending = Pending::default();
        (2..=200).for_each(|number| pending.add("", &stopped(number, number), Class::default()));
        pending.add("web-1", &stopped(1, 1), Class { target: None, is_outgoing: true, is_imported: true });
        assert_eq!(pending.into_event().entries[0].host, "web-1");
    }

    #[test]
    fn an_event_lists_the_largest_entries_and_counts_all() {
        let mut pending = Pending::default();
        (1..=130).for_each(|number| {
            pending.add(
                "web-1",
                &stopped(number, number),
                Class { is_imported: number % 2 == 0, ..Class::default() },
            )
        });
        let event = pending.into_event();
        assert_eq!((event.packets, event.imported_not_listed), (130 * 131 / 2, 2));
        assert_eq!((event.entries.len(), event.entries[0].packets), (MAX_ENTRIES, 130));
    }
}
