//! The orders of decisions in force.

use netguard_core::{
    decision::{Decision, DecisionId, Target},
    kind::kind_title,
    net::address_to_number,
};
use netguard_ledger::Recency;
use netguard_report::Order;
use std::collections::HashMap;

/// The value by which a decision is sorted. It has space for an address with its length, or for 32 bytes of a title.
pub(super) type Rank = [u128; 2];
/// The place of a decision in an order.
pub(super) type Position = (Rank, Recency);

/// Returns the place of a decision in an order. `packets` has what decisions have stopped.
pub(super) fn position(order: Order, decision: &Decision, packets: &HashMap<DecisionId, u64>) -> Position {
    let rank = match order {
        Order::Time => [0, 0],
        Order::Target => match &decision.target {
            Target::Source(source) | Target::SourceAt(_, source) => {
                [address_to_number(source.address()), source.prefix_len().into()]
            }
            target => target.service().map_or([0, 0], |it| [address_to_number(it.address), it.port.into()]),
        },
        Order::Kind => {
            let mut bytes = decision.kinds.first().map_or("", |kind| kind_title(kind.name())).bytes();
            let mut half =
                || (0..16).fold(0_u128, |rank, _| (rank << 8) | u128::from(bytes.next().unwrap_or(0)));
            [half(), half()]
        }
        Order::End => [decision.expires_at.as_micros().into(), 0],
        Order::Packets => [packets.get(&decision.id).copied().unwrap_or(0).into(), 0],
    };
    (rank, Recency::from(decision))
}

/// Returns the first `limit` positions behind `after`, and the number of all. It keeps at most twice as many, since the ledger may
/// contain thousands of times as many decisions as the response.
pub(super) fn first(
    positions: impl Iterator<Item = Position>,
    after: Option<Position>,
    is_ascending: bool,
    limit: usize,
) -> (Vec<Position>, usize) {
    let compare =
        |one: &Position, other: &Position| if is_ascending { one.cmp(other) } else { other.cmp(one) };
    let (mut kept, mut total) = (Vec::new(), 0);
    for position in positions {
        total += 1;
        if after.is_none_or(|after| compare(&position, &after).is_gt()) {
            kept.push(position);
        }
        if kept.len() > 2 * limit {
            kept.select_nth_unstable_by(limit, compare);
            kept.truncate(limit);
        }
    }
    kept.sort_unstable_by(compare);
    kept.truncate(limit);
    (kept, total)
}
