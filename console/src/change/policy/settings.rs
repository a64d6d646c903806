//! The settings of a policy that pages and dialogs show.

use netguard_client::policy::{parse, read};
use netguard_core::{
    kind::Kind,
    policy::{KindRow, Mode, Policy, Strictness, first_row},
};
use netguard_proto::v1::PolicyDocument;
use serde_json::Value;
use std::time::Duration;

pub(crate) const MODES: [Mode; 4] = [Mode::Off, Mode::Observe, Mode::Simulate, Mode::Enforce];

/// A policy, of which only some settings are read: a newer cluster may have others than this console knows.
pub(crate) struct Settings(pub(crate) Value);

impl Settings {
    pub(crate) fn of(document: &PolicyDocument) -> Self {
        let policy = parse("the policy", &document.yaml).ok();
        Self(policy.and_then(|policy| serde_json::to_value(policy).ok()).unwrap_or_default())
    }

    pub(crate) fn at(&self, path: &[&str]) -> Option<&Value> {
        path.iter().try_fold(&self.0, |within, name| within.get(name))
    }

    pub(crate) fn mode(&self) -> Mode {
        self.mode_at(&["mode"]).unwrap_or_default()
    }

    pub(crate) fn strictness(&self) -> Strictness {
        self.at(&["strictness"]).and_then(|name| name.as_str()?.parse().ok()).unwrap_or_default()
    }

    pub(crate) fn own_mode(&self, kind: &str) -> Option<Mode> {
        self.mode_at(&["kinds", kind, "mode"])
    }

    pub(crate) fn own_threshold(&self, kind: &str) -> Option<u64> {
        self.at(&["kinds", kind, "threshold"])?.as_u64()
    }

    /// Returns the threshold that holds, with the strictness. That of a pack's rule is only known if the policy sets it.
    pub(crate) fn threshold(&self, kind: &str) -> Option<u64> {
        let Some(row) = Self::defaults(kind) else { return self.own_threshold(kind) };
        let relevant = serde_json::json!({
            "strictness": self.strictness(),
            "kinds": { kind: { "threshold": self.own_threshold(kind) } },
        });
        let policy: Policy = read("the policy", &relevant.to_string()).ok()?;
        Some(policy.apply_settings(row, None).map_or(row.threshold, |rule| rule.threshold))
    }

    pub(crate) fn window(&self, kind: &str) -> Option<Duration> {
        let own = self.at(&["kinds", kind, "window_seconds"]).and_then(Value::as_u64);
        own.or(Self::defaults(kind).map(|row| row.window_seconds)).map(Duration::from_secs)
    }

    pub(crate) fn defaults(kind: &str) -> Option<&'static KindRow> {
        first_row(Kind::built_in(kind)?)
    }

    fn mode_at(&self, path: &[&str]) -> Option<Mode> {
        let name = self.at(path)?.as_str()?;
        MODES.into_iter().find(|mode| mode.name() == name)
    }
}
