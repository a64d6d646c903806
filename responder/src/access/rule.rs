//! One access rule on this host.

use netguard_access::{Exemptions, Refused};
use netguard_core::{
    content::ContentDigest,
    escape::beginning,
    identity::is_name,
    policy::{AccessRule, SourceRanges},
    time::Timestamp,
};
use netguard_proto::{convert::wire_time, v1};
use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

const MAX_PROBLEM_BYTES: usize = 400;

#[derive(Debug, Default)]
pub(super) struct Rule {
    digest: ContentDigest,
    pub(super) settings: AccessRule,
    pub(super) refused: Refused,
    /// Why it cannot be applied.
    pub(super) fault: Option<String>,
    /// Who would be locked out if it did more than count.
    pub(super) warning: Option<String>,
    /// Whether it was compared with the open connections of this host.
    pub(super) is_checked: bool,
    pub(super) applied_at: Option<Timestamp>,
    pub(super) matched: Arc<AtomicU64>,
}

impl Rule {
    /// Reads a rule, which continues the `known` one if its text is the same.
    pub(super) fn read(
        name: &str,
        json: &str,
        ranges: &SourceRanges,
        exemptions: &Exemptions,
        known: Option<Self>,
    ) -> Self {
        let digest = ContentDigest::of(json.as_bytes());
        let mut rule = Self { digest, ..known.filter(|it| it.digest == digest).unwrap_or_default() };
        // The name becomes a comment in the firewall.
        let Some(settings) = serde_json::from_str(json).ok().filter(|_| is_name(name)) else {
            return Self { fault: Some("this responder cannot read it: upgrade it".to_owned()), ..rule };
        };
        match Refused::by(&settings, ranges, exemptions) {
            Ok(refused) => (rule.refused, rule.fault) = (refused, None),
            Err(source) => {
                rule.fault = Some(format!(
                    "no addresses of {source} are known yet, and it takes effect as soon as they are"
                ))
            }
        }
        Self { settings, ..rule }
    }

    pub(super) fn report(&self, name: &str, problem: &str) -> v1::RuleReport {
        v1::RuleReport {
            name: name.to_owned(),
            digest: self.digest.0.to_vec(),
            applied_at: wire_time(self.applied_at),
            problem: beginning(problem, MAX_PROBLEM_BYTES).to_owned(),
            matched: self.matched.load(Ordering::Relaxed),
        }
    }
}
