//! Events of changes to the content for sensors.

use netguard_core::event::{ContentAction, ContentEvent, Event};
use netguard_ledger::{ContentCommand, Outcome};

pub(super) fn changed(command: &ContentCommand, outcome: &Outcome) -> Event {
    let newest = match outcome {
        Outcome::Content(item) => item.versions.last().map(|version| version.number),
        _ => None,
    };
    let (action, version, canaries, why) = match command {
        ContentCommand::Add { .. } => (ContentAction::Added, newest, None, None),
        ContentCommand::Stage { version, canaries, .. } => {
            (ContentAction::Staged, Some(*version), Some(canaries.clone()), None)
        }
        ContentCommand::Promote { version, why, .. } => {
            (ContentAction::Promoted, Some(*version), None, Some(why.clone()))
        }
        ContentCommand::Withdraw { version, why, .. } => {
            (ContentAction::RolledBack, Some(*version), None, Some(why.clone()))
        }
        ContentCommand::Remove { .. } => (ContentAction::Removed, None, None, None),
    };
    let alarm = action == ContentAction::RolledBack;
    Event::Content(ContentEvent { action, content: command.name().to_owned(), alarm, version, canaries, why })
}
