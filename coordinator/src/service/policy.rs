//! Shows, previews and applies the policy.

use super::{
    Service,
    error::ServiceError,
    mode_notes,
    policy_file::parse_policy,
    writer::{ChangeContext, Written},
};
use crate::{caller::Caller, conditions, evidence::policy_preview::PreviewRequest};
use netguard_core::{policy::Policy, rules::RuleSet};
use netguard_ledger::{Command, Ledger, Outcome, Refusal};
use netguard_proto::v1;
use serde_json::Value;
use std::collections::BTreeMap;

impl Service {
    /// Returns a stored version of the policy; 0 stands for the current one.
    pub(crate) async fn get_policy(
        &self,
        _: &Caller,
        request: v1::GetPolicyRequest,
    ) -> Result<v1::PolicyDocument, ServiceError> {
        document(&self.ledger(), &self.shared.pipeline.rules(), request.version)
    }

    /// Replaces the policy, if `base_version` is the current one or 0. A dry run only checks it and lists the changes.
    pub(crate) async fn apply_policy(
        &self,
        by: ChangeContext,
        request: v1::ApplyPolicyRequest,
    ) -> Result<Written, ServiceError> {
        let v1::ApplyPolicyRequest { yaml, base_version, dry_run } = request;
        netguard_client::policy::refuse_empty("the policy", &yaml).map_err(ServiceError::invalid)?;
        let policy = parse_policy(&yaml)?;
        let ledger = self.ledger();
        let changes = changes(ledger.policy(), &policy);
        let summary = if changes.is_empty() { "nothing changes".to_owned() } else { changes.join("\n") };
        let completed = ledger.complete_policy(policy.clone());
        super::renamed_hosts::check_policy(&ledger, &completed)?;
        let notes = mode_notes::of_change(&ledger, &completed, &self.shared.pipeline.rules());
        let warnings: Vec<_> = conditions::of_policy(&completed)
            .map(|it| format!("{}: {}", it.named.concat(), it.condition.what))
            .collect();
        let notes = [warnings, notes, self.preview_access(completed, 0).await?].concat();
        if dry_run {
            let current = ledger.policy_version();
            if base_version != 0 && base_version != current {
                return Err(Refusal::PolicyVersion { current, base: base_version }.into());
            }
            let outcome = format!("checked, not applied:\n{summary}");
            let written = Written::without_decisions(ledger.revision(), ledger.log_index(), outcome);
            return Ok(Written { notes, ..written });
        }
        let command = Command::PolicyApply { policy: Box::new(policy), base_version };
        let written = self
            .writer("policy.apply", by)
            .commit_and_describe(command, |outcome| match outcome {
                Outcome::PolicyVersion(version) => format!("policy version {version}:\n{summary}"),
                _ => summary,
            })
            .await?;
        Ok(Written { notes, ..written })
    }

    /// Returns what another policy would decide: on a recording, on the evidence of the last `since_seconds`, or on what
    /// judges have in memory if that is 0.
    pub(crate) async fn test_policy(
        &self,
        request: v1::TestPolicyRequest,
    ) -> Result<v1::TestPolicyResponse, ServiceError> {
        let v1::TestPolicyRequest { yaml, since_seconds, recording } = request;
        let (policy, pipeline) = (self.ledger().complete_policy(parse_policy(&yaml)?), &self.shared.pipeline);
        let notes = self.preview_access(policy.clone(), since_seconds).await?;
        let mut preview = if recording.is_empty() {
            pipeline.preview_policy(yaml, PreviewRequest { policy, period_seconds: since_seconds }).await?
        } else {
            pipeline.preview_policy_on(policy, recording.into()).await?
        };
        preview.decisions = super::policy_trial::as_decided(&self.ledger(), preview.decisions);
        Ok(v1::TestPolicyResponse { notes, ..preview.into() })
    }
}

fn document(ledger: &Ledger, rules: &RuleSet, version: u64) -> Result<v1::PolicyDocument, ServiceError> {
    let wanted = if version == 0 { ledger.policy_version() } else { version };
    let applied = ledger.policy_versions().find(|known| known.version == wanted).ok_or_else(|| {
        let kept: Vec<u64> = ledger.policy_versions().map(|known| known.version).collect();
        ServiceError::not_found(format!(
            "policy version {wanted} is not stored: versions {} to {} are",
            kept.first().copied().unwrap_or_default(),
            kept.last().copied().unwrap_or_default()
        ))
    })?;
    let policy = ledger.complete_policy(applied.policy.clone());
    let comment = mode_notes::comment(&policy, rules);
    Ok(v1::PolicyDocument {
        yaml: write_policy(&applied.policy)? + comment.as_str(),
        version: applied.version,
        applied_by: applied.applied_by.clone(),
        applied_at: applied.applied_at.as_micros(),
        reporting_kinds: mode_notes::reporting_kinds(&policy, rules)
            .iter()
            .map(ToString::to_string)
            .collect(),
    })
}

/// Returns a policy in YAML, as [`Service::apply_policy`] accepts it.
pub(super) fn write_policy(policy: &Policy) -> Result<String, ServiceError> {
    serde_norway::to_string(policy)
        .map_err(|error| ServiceError::internal(format!("the policy cannot be written as YAML: {error}")))
}

/// Lists the settings that differ, one line each: `setting: before → after`.
fn changes(before: &Policy, after: &Policy) -> Vec<String> {
    let (before, after) = (settings(before), settings(after));
    let names = before.keys().chain(after.keys().filter(|name| !before.contains_key(*name)));
    let shown = |value: Option<&Value>| value.map_or_else(|| "default".to_owned(), unquoted);
    let mut changes: Vec<String> = names
        .filter(|name| before.get(*name) != after.get(*name))
        .map(|name| format!("{name}: {} → {}", shown(before.get(name)), shown(after.get(name))))
        .collect();
    changes.sort();
    changes
}

fn unquoted(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// Returns all settings that are present, by their dotted path.
fn settings(policy: &Policy) -> BTreeMap<String, Value> {
    fn walk(path: &str, value: Value, into: &mut BTreeMap<String, Value>) {
        match value {
            // A site without settings is counted, so it is a setting itself.
            Value::Object(fields) if !(fields.is_empty() && path.starts_with("sites.")) => {
                for (name, value) in fields {
                    let path = if path.is_empty() { name } else { format!("{path}.{name}") };
                    walk(&path, value, into);
                }
            }
            Value::Null => {}
            value => {
                into.insert(path.to_owned(), value);
            }
        }
    }
    let mut all = BTreeMap::new();
    walk("", serde_json::to_value(policy).unwrap_or(Value::Null), &mut all);
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shown_policy_can_be_applied_again() {
        let ledger = Ledger::default();
        let shown = document(&ledger, &RuleSet::default(), 0).unwrap();
        assert_eq!(shown.version, 1);
        assert!(shown.yaml.contains("\n#   web_scan\n"), "{}", shown.yaml);
        assert_eq!(&ledger.complete_policy(parse_policy(&shown.yaml).unwrap()), ledger.policy());
        assert_eq!(
            document(&ledger, &RuleSet::default(), 9).unwrap_err().to_string(),
            "policy version 9 is not stored: versions 1 to 1 are"
        );
    }

    #[test]
    fn changes_are_listed_by_setting() {
        let before = Policy::default();
        let after =
            parse_policy("mode: enforce\nact_score: 50\nkinds:\n  port_scan:\n    threshold: 9\n").unwrap();
        assert_eq!(
            changes(&before, &after),
            ["act_score: 80 → 50", "kinds.port_scan.threshold: default → 9", "mode: simulate → enforce"]
        );
        assert_eq!(
            changes(&before, &parse_policy("sites: {a.example: {}}").unwrap()),
            ["sites.a.example: default → {}"]
        );
        assert_eq!(changes(&after, &after), Vec::<String>::new());
    }
}
