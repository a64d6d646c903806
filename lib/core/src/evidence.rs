//! Evidence for each subject, in records that can be merged.
//!
//! Merging two records is associative and commutative, and the judge recognises repeated records by sensor, epoch and
//! sequence number. So neither the order nor the repetition of arrival changes the result.

mod addresses;
mod distinct;
mod fact;
mod fact_counters;
mod log_summary;
mod pattern;
mod record;
mod rule_matches;
mod shares;

pub use addresses::MonitoredAddresses;
pub use distinct::{Distinct, DistinctError, DistinctValues, LG_K, coupon, estimate};
pub use fact::Fact;
pub use fact_counters::FactCounters;
pub use log_summary::LogSummary;
pub use pattern::PacketPattern;
pub use record::{EvidenceRecord, LoginShape};
pub use rule_matches::{MatchCell, RuleMatches};
pub use shares::{LoadShare, MAX_STREAMS, add_pattern};
