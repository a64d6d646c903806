//! The id of an event, which is the same at every coordinator.

use crate::shard::NodeId;
use std::{fmt, str::FromStr};

/// Identifies an event, so that readers recognise one that they got twice.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum EventId {
    /// A change of the ledger: its entry in the log, and the number of the event within that entry, from 1.
    Replicated { log_index: u64, number: u32 },
    /// An event that only one coordinator observed.
    Local {
        node: NodeId,
        /// Grows with each start of the coordinator, which then counts from 1 again.
        epoch: u32,
        sequence: u64,
    },
}

impl fmt::Display for EventId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Replicated { log_index, number } => write!(f, "{log_index}.{number}"),
            Self::Local { node, epoch, sequence } => write!(f, "{node}.{epoch:x}.{sequence}"),
        }
    }
}

impl FromStr for EventId {
    type Err = InvalidEventId;

    fn from_str(text: &str) -> Result<Self, InvalidEventId> {
        let mut parts = text.split('.');
        let parts = (parts.next(), parts.next(), parts.next(), parts.next());
        let id = match parts {
            (Some(log_index), Some(number), None, _) => log_index
                .parse()
                .ok()
                .zip(number.parse().ok())
                .map(|(log_index, number)| Self::Replicated { log_index, number }),
            (Some(node), Some(epoch), Some(sequence), None) => {
                let numbers = node.parse().ok().zip(u32::from_str_radix(epoch, 16).ok());
                numbers.zip(sequence.parse().ok()).map(|((node, epoch), sequence)| Self::Local {
                    node,
                    epoch,
                    sequence,
                })
            }
            _ => None,
        };
        // Numbers with a sign or leading zeros are other texts for the same id.
        id.filter(|id: &Self| id.to_string() == text).ok_or(InvalidEventId)
    }
}

/// The text is not the id of an event.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("not the id of an event")]
pub struct InvalidEventId;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_is_parsed_from_its_display_form_only() {
        let replicated = EventId::Replicated { log_index: 41, number: 2 };
        let local = EventId::Local { node: 3, epoch: 0xf00d, sequence: u64::MAX };
        for (id, text) in [(replicated, "41.2"), (local, "3.f00d.18446744073709551615")] {
            assert_eq!((id.to_string().as_str(), text.parse()), (text, Ok(id)));
        }
        for bad in ["", "41", "41.", "+41.2", "041.2", "1.2.3.4", "1.F.2", "1.x.2", "1.-2"] {
            assert_eq!(bad.parse::<EventId>(), Err(InvalidEventId), "{bad}");
        }
    }
}
