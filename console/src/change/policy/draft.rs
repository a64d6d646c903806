//! Makes a new policy of what a person has changed.
//!
//! Invariant: only the settings that differ from the version with which the dialog opened are put into the current
//! one, so that what somebody else has changed meanwhile stays.

use super::Settings;
use crate::{
    change::{Act, Change, Wrong},
    problem::Problem,
    session::Visitor,
};
use netguard_client::{
    policy::{Setting, complete, difference, parse, read, with_settings},
    yaml,
};
use netguard_core::policy::Policy;
use netguard_proto::{
    json::SettingChange,
    v1::{ApplyPolicyRequest, PolicyDocument, preview_request::Change as Request},
};
use serde_norway::{Mapping, Value};

const NAME: &str = "line";

/// The versions of the policy that a dialog needs.
#[derive(Debug, Default)]
pub(in crate::change) struct Policies {
    /// The version with which the dialog opened.
    pub(in crate::change) base: PolicyDocument,
    pub(in crate::change) current: PolicyDocument,
    /// The version to go back to, if that is the change.
    pub(super) earlier: PolicyDocument,
}

/// A new value of a setting, with the field that it comes from.
pub(in crate::change) struct Edit(&'static str, Setting);

impl Edit {
    pub(in crate::change) fn new(field: &'static str, path: &[&str], value: impl Into<Value>) -> Self {
        Self(field, (path.iter().map(ToString::to_string).collect(), value.into()))
    }
}

impl Policies {
    pub(in crate::change) async fn read(
        visitor: &Visitor,
        change: &Change,
        version: u64,
    ) -> Result<Self, Problem> {
        let current = visitor.policy(version).await?;
        let read = async |field| match change.get(field).parse() {
            Ok(version) if version != current.version => visitor.policy(version).await,
            _ => Ok(current.clone()),
        };
        let earlier =
            if change.act == Act::RestorePolicy { read("what").await? } else { PolicyDocument::default() };
        Ok(Self { base: read("base").await?, earlier, current })
    }

    pub(in crate::change) fn settings(&self) -> Settings {
        Settings::of(&self.base)
    }

    /// Returns the request that changes these settings.
    pub(in crate::change) fn with(&self, edits: Vec<Edit>) -> Result<Request, Wrong> {
        // A newer cluster has settings that this console cannot check.
        let (mut text, can_check) = (self.base.yaml.clone(), read(NAME, &self.base.yaml).is_ok());
        for Edit(field, setting) in &edits {
            let edited =
                parse(NAME, &text).and_then(|policy| with_settings(policy, std::slice::from_ref(setting)));
            text = edited.map_err(|failure| Wrong::at(field, failure.to_string()))?;
            if can_check && let Err(fault) = yaml::parse::<Policy>(&text) {
                // The problem begins with the path of the setting, for which the field stands.
                return Err(Wrong::at(
                    field,
                    fault.problem.split_once(": ").map_or(&*fault.problem, |(_, why)| why),
                ));
            }
        }
        if let Ok(Err(error)) = yaml::parse::<Policy>(&text).map(|policy| policy.validate()) {
            let edit = edits.iter().find(|Edit(_, (path, _))| error.setting.starts_with(&path.join(".")));
            return Err(match edit {
                Some(Edit(field, _)) => Wrong::at(field, format!("this takes {}", error.takes)),
                None => Wrong::at("", format!("`{}` takes {}", error.setting, error.takes)),
            });
        }
        self.replaced_by("", &text)
    }

    /// Returns the request for a whole policy, which the person has made of the base version in this field.
    pub(in crate::change) fn replaced_by(&self, field: &'static str, text: &str) -> Result<Request, Wrong> {
        let yaml = if self.base.version == self.current.version {
            text.to_owned()
        } else {
            let [base, mine, theirs] = [&self.base.yaml, text, &self.current.yaml].map(all_settings);
            let merged = merge(
                &base.unwrap_or_default(),
                &mine.map_err(|why| Wrong::at(field, why))?,
                theirs.unwrap_or_default(),
            );
            with_settings(merged, &[]).map_err(|failure| Wrong::at(field, failure.to_string()))?
        };
        Ok(Request::ApplyPolicy(ApplyPolicyRequest {
            yaml,
            base_version: self.current.version,
            dry_run: false,
        }))
    }
}

/// Returns the settings of a policy with their defaults, as far as this console knows them.
fn all_settings(text: &str) -> Result<Mapping, String> {
    complete(NAME, text).or_else(|_| parse(NAME, text)).map_err(|failure| failure.to_string())
}

/// Returns `theirs` with each setting in which `mine` differs from `base`.
fn merge(base: &Mapping, mine: &Mapping, mut theirs: Mapping) -> Mapping {
    let none = Mapping::new();
    for name in base.keys().chain(mine.keys()).filter(|name| base.get(name) != mine.get(name)) {
        let merged = match (base.get(name).and_then(Value::as_mapping), mine.get(name), theirs.get(name)) {
            (base, Some(Value::Mapping(mine)), Some(Value::Mapping(theirs))) => {
                Some(merge(base.unwrap_or(&none), mine, theirs.clone()).into())
            }
            // A section disappears with its last entry, and they may have added another one.
            (Some(base), None, Some(Value::Mapping(theirs))) => {
                Some(merge(base, &none, theirs.clone())).filter(|rest| !rest.is_empty()).map(Value::from)
            }
            (_, mine, _) => mine.cloned(),
        };
        match merged {
            Some(value) => theirs.insert(name.clone(), value),
            None => theirs.remove(name),
        };
    }
    theirs
}

/// Returns the settings that differ between two texts that the cluster has accepted.
pub(crate) fn settings_changed(old: &str, new: &str) -> Vec<SettingChange> {
    match (all_settings(old), all_settings(new)) {
        (Ok(old), Ok(new)) => difference(&old, &new),
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_somebody_else_has_changed_meanwhile_stays() {
        let document =
            |version, yaml: &str| PolicyDocument { version, yaml: yaml.into(), ..PolicyDocument::default() };
        let policies = Policies {
            base: document(3, "mode: simulate\naccess: {a: {ports: [22], deny: [192.0.2.1]}}"),
            current: document(
                4,
                "mode: enforce\naccess: {a: {ports: [22], deny: [192.0.2.1]}, b: {ports: [25], deny: [192.0.2.2]}}",
            ),
            ..Policies::default()
        };
        let Ok(Request::ApplyPolicy(request)) =
            policies.replaced_by("yaml", "mode: simulate\nstrictness: strict")
        else {
            panic!("the policy is valid");
        };
        let expected = "mode: enforce\nstrictness: strict\naccess: {b: {ports: [25], deny: [192.0.2.2]}}";
        assert_eq!((settings_changed(expected, &request.yaml), request.base_version), (Vec::new(), 4));
    }
}
