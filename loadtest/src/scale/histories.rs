//! Compares the histories of the coordinators with each other and with the decisions that were made.

use super::{decisions::Block, figures::Figures, site::Site};
use crate::{
    figures::round,
    fleet::{admin_client::AdminClient, coordinators::agents_address},
};
use anyhow::{Context, ensure};
use netguard_proto::v1;
use serde_json::Value;
use std::collections::{HashMap, HashSet};

/// What was read of the history of one coordinator.
#[derive(Debug, Default, Clone)]
struct History {
    cursor: String,
    ids: HashSet<String>,
    /// The number of events that `lost` events stand for.
    reported_lost: u64,
    targets: HashMap<String, TargetEvents>,
}

#[derive(Debug, Default, Clone, Copy)]
struct TargetEvents {
    count: u32,
    is_decided: bool,
    enforced_by: u64,
}

impl History {
    async fn read_on(&mut self, admin: &AdminClient) -> anyhow::Result<()> {
        let request = &v1::WatchRequest { after: self.cursor.clone(), until_now: true, ..Default::default() };
        let mut events =
            admin.call("watch", |mut client| async move { client.watch(request.clone()).await }).await?;
        while let Some(event) = events.message().await? {
            self.add(event)?;
        }
        Ok(())
    }

    fn add(&mut self, event: v1::Event) -> anyhow::Result<()> {
        let json: Value = serde_json::from_str(&event.json)?;
        let (kind, fields) = (&json["event_type"], &json["netguard"]);
        self.cursor = event.cursor;
        if kind == "lost" {
            self.reported_lost += fields["count"].as_u64().unwrap_or(1);
        } else if self.ids.insert(event.id)
            && let Some(target) = fields["target"].as_str()
        {
            let events = self.targets.entry(target.to_owned()).or_default();
            events.count += 1;
            events.is_decided |= kind == "decision";
            if kind == "enforced" {
                events.enforced_by += fields["responders"].as_u64().unwrap_or(1);
            }
        }
        Ok(())
    }

    /// Counts the events that are missing. Each address needs a `decision`, and `enforced` events for `responders`.
    fn lost(&self, expected: &HashSet<String>, addresses: &[&str], responders: u64) -> u64 {
        let missing = addresses.iter().map(|address| {
            let events = self.targets.get(*address).copied().unwrap_or_default();
            u64::from(!events.is_decided) + responders.saturating_sub(events.enforced_by)
        });
        // The three counts may be about the same events.
        self.reported_lost.max(expected.difference(&self.ids).count() as u64).max(missing.sum())
    }
}

/// Returns the cursor of the newest event.
pub(super) async fn position(admin: &AdminClient) -> anyhow::Result<String> {
    let newest = admin.call("events", async |mut client| {
        client.list_events(v1::ListEventsRequest { limit: 1, ..Default::default() }).await
    });
    newest.await?.events.pop().map(|event| event.cursor).context("the history is empty")
}

/// Waits until each history has all events after `cursor`, and fills in the figures about them.
pub(super) async fn check(
    site: &mut Site<'_>,
    cursor: String,
    blocks: &[Block],
    figures: &mut Figures,
) -> anyhow::Result<f64> {
    let mut histories = Vec::new();
    for namespace in &site.world.coordinators {
        let admin = AdminClient::new(&site.world.scratch().join("owner"), &[agents_address(namespace)])?;
        histories.push((admin, History { cursor: cursor.clone(), ..History::default() }));
    }
    let addresses: Vec<_> = blocks.iter().map(|block| block.address.as_str()).collect();
    let mut expected = HashSet::new();
    site.wait("no event lost", async |site, _| {
        for (admin, history) in &mut histories {
            tokio::time::timeout(site.patience, history.read_on(admin)).await??;
        }
        // Later events may still be on their way at any time.
        if expected.is_empty() {
            expected.extend(histories.iter().flat_map(|(_, history)| history.ids.iter().cloned()));
        }
        // The report of a responder that changes its coordinator may reach neither.
        let responders = u64::from(site.args.hosts).saturating_sub(figures.resubscriptions.into());
        let lost: Vec<_> =
            histories.iter().map(|(_, history)| history.lost(&expected, &addresses, responders)).collect();
        figures.events_lost = lost.iter().copied().max();
        if let Some((_, history)) = histories.first() {
            let counts = addresses.iter().filter_map(|address| Some(history.targets.get(*address)?.count));
            figures.events = history.ids.len();
            figures.events_per_decision = round(f64::from(counts.sum::<u32>()) / addresses.len() as f64);
        }
        ensure!(figures.events_lost == Some(0), "the histories lack {lost:?}");
        Ok(())
    })
    .await
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn each_way_of_losing_an_event_is_counted() {
        let event = |id: &str, kind: &str, fields: Value| v1::Event {
            id: id.to_owned(),
            json: json!({"event_type": kind, "netguard": fields}).to_string(),
            ..Default::default()
        };
        let (mut history, none) = (History::default(), HashSet::new());
        history.add(event("1", "decision", json!({"target": "a"}))).unwrap();
        history.add(event("2", "enforced", json!({"target": "a", "responders": 9}))).unwrap();
        assert_eq!(history.lost(&none, &["a"], 9), 0);
        assert_eq!(history.lost(&none, &["a"], 12), 3);
        assert_eq!(history.lost(&none, &["b"], 0), 1);
        assert_eq!(history.lost(&["2".to_owned(), "3".to_owned()].into(), &[], 0), 1);
        history.add(event("", "lost", json!({"count": 17}))).unwrap();
        assert_eq!(history.lost(&none, &["a"], 9), 17);
    }
}
