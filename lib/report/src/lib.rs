//! Counts and lists the decisions of the past, from an [`Index`] to which events are added.
//!
//! Invariants: counts are exact; an answer depends only on the events, not on the hash seed, nor on whether stopped packets
//! arrive before their decision; memory is bounded, since further rows go to a [`Storage`]. Times are microseconds since 1970.
//!
//! * `index` makes a `row` of each decision and of each count of stopped packets, and keeps them in a `table`
//! * `names` and `imports` have the texts that rows refer to; `coverage` knows for which times events are missing
//! * `count` makes a `report` with its `counters`, and `list` a page of decisions; `selection` and `search` choose the rows

mod best;
mod count;
mod counters;
mod coverage;
mod imports;
mod index;
mod list;
mod names;
mod report;
mod row;
mod search;
mod selection;
mod table;
#[cfg(test)]
mod tests;
mod words;

pub use coverage::{Coverage, Omission};
pub use imports::ImportedList;
pub use index::Index;
pub use list::{ListQuery, Listed, Order, Page, Position};
pub use report::{CountQuery, Ranked, Ranking, Report, Step, Tally};
pub use selection::Selection;
pub use table::Storage;
pub use words::{Search, Searched};
