//! Events of the commands about feeds. Their blocks are reported like those of imports.

use super::decisions::{self, ListPart};
use netguard_cluster::raft::AppliedEvent;
use netguard_core::{
    decision::Origin,
    event::{Event, FeedEvent},
};
use netguard_ledger::{FeedCommand, FeedOutcome, Outcome};

pub(super) fn changed(command: &FeedCommand, outcome: &Outcome, entry: &AppliedEvent) -> Vec<Event> {
    let name = command.name().to_owned();
    match (command, outcome) {
        (FeedCommand::Block { first_id, prefixes, .. }, _) => {
            let reason = &format!("listed by the feed {name}");
            let part =
                ListPart { origin: Origin::Feed, reason, first_id: *first_id, entries: prefixes.len() };
            decisions::imported(part, outcome, entry)
        }
        (FeedCommand::Remove { .. }, _) => {
            vec![Event::Feed(FeedEvent {
                name,
                state: "removed".to_owned(),
                entries: 0,
                problem: String::new(),
            })]
        }
        (_, Outcome::Feed(outcome)) => {
            let FeedOutcome { state, entries, problem } = outcome.clone();
            vec![Event::Feed(FeedEvent { name, state, entries, problem })]
        }
        _ => Vec::new(),
    }
}
