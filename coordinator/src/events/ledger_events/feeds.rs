//! Events of the commands about feeds. Their blocks are reported like those of imports.

use super::decisions;
use netguard_core::{
    decision::Origin,
    event::{Event, FeedEvent},
};
use netguard_ledger::{Change, FeedCommand, FeedOutcome, Outcome};

pub(super) fn changed(command: &FeedCommand, outcome: &Outcome, changes: &[Change]) -> Vec<Event> {
    let name = command.name().to_owned();
    match (command, outcome) {
        (FeedCommand::Block { .. }, _) => {
            decisions::imported(Origin::Feed, &format!("listed by the feed {name}"), outcome, changes)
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
