//! The Sigma rules of a pack, checked but not compiled.

use super::{expression::Expression, log_source::LogSource, needed_texts::NeededTexts, output::Output};
use netguard_core::rules::PackRule;
use std::sync::Arc;

/// The Sigma rules of a pack that can be used. Clones share them.
#[derive(Debug, Clone, Default)]
pub struct SigmaPack {
    pub(super) rules: Vec<Arc<SigmaRule>>,
    pub(super) definitions: Vec<PackRule>,
}

/// A rule about single lines.
#[derive(Debug)]
pub(super) struct SigmaRule {
    pub(super) source: LogSource,
    pub(super) expression: Arc<Expression>,
    /// Every matching line contains one of these texts.
    pub(super) texts: NeededTexts,
    /// Where matches count. There is at least one entry.
    pub(super) outputs: Vec<Output>,
}

impl SigmaPack {
    /// Returns the definitions of rules and correlations for the judges.
    #[must_use]
    pub fn definitions(&self) -> &[PackRule] {
        &self.definitions
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.rules.is_empty()
    }
}
