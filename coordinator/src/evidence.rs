//! Turns the evidence of sensors into proposed decisions, in this order:
//!
//! * [`evidence_pipeline`] connects the following modules
//! * [`ingest`] receives evidence from sensors
//! * [`routing`] forwards it to the coordinator that owns the subject
//! * [`judge_worker`] runs the judge and proposes its decisions
//! * `second_owner` copies what the judge knows to the coordinator that takes over after a failure
//! * [`archive`] keeps evidence on disk, to test policies on it

pub mod archive;
mod decision_lookup;
pub(crate) mod decoys;
pub mod evidence_pipeline;
pub mod flow_summaries;
pub mod ingest;
pub mod judge_worker;
mod pod_blocks;
pub(crate) mod policy_preview;
pub(crate) mod preview_threads;
pub mod routing;
mod rule_packs;
pub(crate) mod second_owner;
mod sensor_count;
mod standing;
mod sub_batch;
mod trace_feedback;

pub use decision_lookup::DecisionLookup;
