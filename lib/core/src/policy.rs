//! The table of detection kinds, and the operator's settings that override it.
//!
//! The policy is part of the cluster's state. `netguard policy` shows, applies and compares its
//! versions. The defaults are in [`KINDS`], from which docs/reference/detection.md is rendered.

mod access;
mod blind_spots;
mod error;
mod groups;
mod kind_settings;
mod limits;
mod look_alikes;
mod mode;
mod models;
mod reference;
mod rule;
mod settings;
mod sites;
mod source;
mod strictness;
mod suppression;
mod table;

pub use access::{AccessRule, MAX_ACCESS_RULES, PortRange, Risk, Unlocated};
pub use blind_spots::blind_spots;
pub use error::PolicyError;
pub use groups::{GroupMembers, HostGroup, Labels};
pub use kind_settings::KindSettings;
pub use limits::Limits;
pub use mode::Mode;
pub use models::{Activation, FalseAlarms, ModelSettings, TrainingInterval};
pub use reference::{detection_markdown, format_threshold, pack_markdown, policy_schema};
pub use rule::{Rule, RuleTraits};
pub use settings::{CanarySettings, Policy};
pub use sites::{MAX_SITES, Site};
pub use source::{Source, SourceRanges};
pub use strictness::Strictness;
pub use suppression::{Suppression, Trusted};
pub use table::{
    Family, KINDS, KindRow, Measure, SlowVariant, SubjectType, first_row, is_report_only_by_default,
    row_for_verb,
};

/// Most prefixes in one list.
const MAX_PREFIXES: usize = 1_000;
