//! The differences between two evaluations of the same captures.

use super::{EvaluatedCapture, Sources, Truth};
use serde::Serialize;
use std::fmt;

/// The differences from rules alone, each with its capture.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Gain {
    pub with: &'static str,
    /// Without those that the model has learnt from.
    pub captures: usize,
    pub further_attacks: Vec<String>,
    pub earlier_attacks: Vec<String>,
    pub alerts_about_attackers: Vec<String>,
    /// Further alerts in captures whose truth says nothing about their subjects.
    pub other_alerts: Vec<String>,
    pub lost_attacks: Vec<String>,
    /// Further decisions about the innocent, and alerts in harmless captures.
    pub wrong: Vec<String>,
}

impl Gain {
    pub(super) fn add(&mut self, before: &EvaluatedCapture, after: &EvaluatedCapture, truth: Option<&Truth>) {
        let path = &after.path;
        self.captures += 1;
        match (before.latency_s, after.latency_s) {
            (None, Some(_)) => self.further_attacks.push(path.clone()),
            (Some(_), None) => self.lost_attacks.push(path.clone()),
            (Some(before), Some(after)) if after < before => self.earlier_attacks.push(path.clone()),
            _ => {}
        }
        if after.wrong.len() > before.wrong.len() || after.wrong_sources > before.wrong_sources {
            self.wrong.push(format!("{path}: {}", after.wrong.join("; ")));
        }
        for (subject, reason) in after.judged.alerts.difference(&before.judged.alerts) {
            let list = match truth {
                Some(truth) if !truth.is_attack() => &mut self.wrong,
                Some(Truth { sources: Sources::Listed(attackers), .. }) if attackers.contains(subject) => {
                    &mut self.alerts_about_attackers
                }
                _ => &mut self.other_alerts,
            };
            list.push(format!("{path}: {subject}: {reason}"));
        }
    }

    pub(super) fn is_harmless(&self) -> bool {
        self.lost_attacks.is_empty() && self.wrong.is_empty()
    }
}

impl fmt::Display for Gain {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(out, "\nWith {}, compared with rules alone in {} captures:", self.with, self.captures)?;
        for (name, cases) in [
            ("further attacks with a decision", &self.further_attacks),
            ("attacks with an earlier decision", &self.earlier_attacks),
            ("further alerts about attackers", &self.alerts_about_attackers),
            ("further alerts of unknown truth", &self.other_alerts),
            ("attacks no longer found", &self.lost_attacks),
            ("wrong sources and false alarms", &self.wrong),
        ] {
            writeln!(out, "  {name}: {}", cases.len())?;
            cases.iter().try_for_each(|case| writeln!(out, "      {case}"))?;
        }
        Ok(())
    }
}
