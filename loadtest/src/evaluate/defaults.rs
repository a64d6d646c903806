//! What sensors find with their default settings, which parse no payloads.

use super::{EvaluatedCapture, Outcome};
use serde::Serialize;
use std::fmt;

#[derive(Debug, Clone, Serialize)]
pub struct DefaultSettings {
    pub found: usize,
    pub missed: Vec<String>,
    pub silent: usize,
    /// What was reported in files without an attack, or about innocent sources.
    pub false_alarms: Vec<String>,
    /// The alerts about hosts that may be compromised, in files without a label or with an infection.
    pub compromised: Vec<String>,
    pub infections: Infections,
}

/// The files with an infected host.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Infections {
    pub files: usize,
    pub alerted: usize,
    /// Those with an alert, or with an entry among the first three of the host's list.
    pub shown: usize,
}

impl DefaultSettings {
    pub(super) fn of(cases: &[EvaluatedCapture]) -> Self {
        let with = |outcome| cases.iter().filter(move |case| case.outcome == Some(outcome));
        let alarmed =
            cases.iter().filter(|case| case.outcome == Some(Outcome::Alarmed) || case.wrong_sources > 0);
        let infected = cases
            .iter()
            .filter(|case| case.outcome.is_none() || case.kinds.contains(&netguard_core::kind::Kind::Beacon));
        let mut infections = Infections::default();
        for case in infected.clone().filter(|case| case.outcome.is_some()) {
            let is_shown = case.outcome == Some(Outcome::Found);
            infections.files += 1;
            infections.shown += usize::from(is_shown);
            infections.alerted +=
                usize::from(is_shown && case.judged.suspects.iter().any(|it| it.may_be_compromised()));
        }
        Self {
            infections,
            found: with(Outcome::Found).count(),
            missed: with(Outcome::Missed).map(|case| case.path.clone()).collect(),
            silent: with(Outcome::Silent).count(),
            false_alarms: alarmed.map(|case| format!("{}: {}", case.path, case.wrong.join("; "))).collect(),
            compromised: infected
                .flat_map(|case| &case.judged.suspects)
                .filter(|it| it.may_be_compromised())
                .map(|it| it.summary())
                .collect(),
        }
    }
}

impl fmt::Display for DefaultSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { found, missed, silent, false_alarms, .. } = self;
        write!(
            f,
            "With default settings: {found} of {} attacks found, {silent} ordinary files silent, {} files with a false alarm.",
            found + missed.len(),
            false_alarms.len()
        )?;
        let Infections { files, alerted, shown } = self.infections;
        if files > 0 {
            write!(
                f,
                " Of {files} infections, {alerted} alert, and {shown} alert or are among the first three entries of their host."
            )?;
        }
        Ok(())
    }
}
