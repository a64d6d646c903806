//! The policy, its versions, and what changes between them.

use super::format_iso;
use crate::v1;
use schemars::JsonSchema;
use serde::Serialize;

/// A version of the policy. `Settings` is the document that the front end parsed from the YAML text.
#[derive(Debug, Serialize, JsonSchema)]
pub struct PolicyDocument<Settings> {
    pub version: u64,
    pub applied_by: String,
    pub applied_at: Option<String>,
    pub applied_at_us: u64,
    pub policy: Settings,
    /// The text, as `policy apply` reads it.
    #[serde(skip)]
    pub yaml: String,
}

/// A setting with two different values. `None` stands for the default.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct SettingChange {
    pub setting: String,
    pub from: Option<String>,
    pub to: Option<String>,
}

/// How a policy differs from a version of the cluster's.
#[derive(Debug, Serialize, JsonSchema)]
pub struct PolicyDifference {
    pub version: u64,
    pub changes: Vec<SettingChange>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct PolicyHistory {
    /// Newest first.
    pub versions: Vec<PolicyVersion>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct PolicyVersion {
    pub version: u64,
    pub applied_by: String,
    pub applied_at: Option<String>,
    /// Changes since the version before; empty if that one is not stored.
    pub changes: Vec<SettingChange>,
}

/// The decisions that only the new policy makes (gained), that only the current one makes (lost), or that both make
/// (kept).
#[derive(Debug, Serialize, JsonSchema)]
pub struct PolicyPreview {
    pub gained: usize,
    pub lost: usize,
    pub kept: usize,
    pub decisions: Vec<PreviewedDecision>,
    /// Coordinators that did not answer, so that evidence is missing which only they have.
    pub silent: Vec<u64>,
    /// When the oldest evidence arrived; `None` if only evidence in the coordinators' memory was evaluated.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reaches_back_to: Option<String>,
    /// What its access rules would do, and remarks about the capture, for instance that it could only be read in part.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub remarks: Vec<String>,
}

shown! {
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct PreviewedDecision from trial: v1::PolicyTrial {
        pub effect: String,
        pub verb: String,
        pub target: String,
        pub kinds: Vec<String>,
        pub score: u32,
        pub simulated: bool,
        pub reason: String,
    }
}

impl<Settings> PolicyDocument<Settings> {
    #[must_use]
    pub fn new(document: v1::PolicyDocument, policy: Settings) -> Self {
        let v1::PolicyDocument { yaml, version, applied_by, applied_at: applied_at_us, .. } = document;
        Self { version, applied_by, applied_at: format_iso(applied_at_us), applied_at_us, policy, yaml }
    }
}

impl PolicyVersion {
    #[must_use]
    pub fn new(document: &v1::PolicyDocument, changes: Vec<SettingChange>) -> Self {
        Self {
            version: document.version,
            applied_by: document.applied_by.clone(),
            applied_at: format_iso(document.applied_at),
            changes,
        }
    }
}

impl From<v1::TestPolicyResponse> for PolicyPreview {
    fn from(response: v1::TestPolicyResponse) -> Self {
        let count = |effect| response.trials.iter().filter(|trial| trial.effect == effect).count();
        Self {
            gained: count("gained"),
            lost: count("lost"),
            kept: count("kept"),
            decisions: response.trials.into_iter().map(Into::into).collect(),
            silent: response.silent,
            reaches_back_to: format_iso(response.reaches_back_to),
            remarks: response.notes,
        }
    }
}
