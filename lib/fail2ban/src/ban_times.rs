//! Turns the ban times of jails into settings of the policy.

use crate::jail::{Jail, whole};
use anyhow::{Context as _, Result};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// Most steps of the policy's ladder.
const MAX_STEPS: usize = 16;
/// The default of `bantime`, which is also the first step of the default ladder.
const USUAL_SECONDS: u32 = 600;

/// The seconds of a source's first ban, its second, and so on.
pub(crate) type Ladder = Vec<u64>;

#[derive(Debug, Default)]
pub(crate) struct BanTimes {
    pub(crate) default: Ladder,
    /// The ladders of the jails that each kind replaces.
    pub(crate) kinds: BTreeMap<String, Vec<Ladder>>,
    /// The number of the ban from which the jail `recidive` applies, and its seconds.
    pub(crate) recidive: Option<(u64, u64)>,
}

/// Returns the ladder of a jail, with no step above `max_ttl`.
pub(crate) fn ladder(jail: Jail<'_>, max_ttl: u64, notes: &mut Vec<String>) -> Result<Ladder> {
    let or_forever = |seconds: f64| if seconds < 0.0 { f64::MAX } else { seconds };
    let first = or_forever(jail.number("bantime", USUAL_SECONDS.into())?);
    let mut steps = vec![whole(first)];
    if jail.is_on("bantime.increment")? {
        let listed: Result<Vec<f64>, _> =
            jail.get("bantime.multipliers")?.split_whitespace().map(str::parse).collect();
        let mut multipliers = listed.ok().context("`bantime.multipliers` is no list of numbers")?;
        if multipliers.is_empty() {
            multipliers.extend((0..MAX_STEPS).map(|step| f64::from(1 << step)));
        }
        let (factor, longest) =
            (jail.number("bantime.factor", 1.0)?, or_forever(jail.number("bantime.maxtime", -1.0)?));
        for multiplier in multipliers.iter().take(MAX_STEPS).skip(1) {
            steps.push(whole((first * factor * multiplier).min(longest).max(first)));
        }
    }
    if steps.iter().any(|step| *step > max_ttl) {
        notes.push(format!(
            "ban times above {max_ttl} seconds: they are shortened to the policy's max_ttl_seconds"
        ));
    }
    Ok(tidy(steps.into_iter().map(|step| step.min(max_ttl)).collect()))
}

/// Sorts the steps, and removes repetitions of the last.
fn tidy(mut steps: Ladder) -> Ladder {
    steps.sort_unstable();
    while matches!(steps.as_slice(), [.., before, last] if before == last) {
        steps.pop();
    }
    steps
}

impl BanTimes {
    /// Returns the settings of the policy by their keys.
    pub(crate) fn settings(&self, notes: &mut Vec<String>) -> BTreeMap<String, Value> {
        // The policy has one ladder, and a kind can only have a fixed time instead.
        let growing = self.kinds.values().flatten().find(|ladder| ladder.len() > 1);
        let is_used =
            self.default.len() > 1 && self.kinds.values().flatten().any(|ladder| *ladder == self.default);
        let common = growing.filter(|_| !is_used).unwrap_or(&self.default);
        let mut settings = BTreeMap::new();
        for (kind, ladders) in self.kinds.iter().filter(|(_, ladders)| ladders.iter().any(|it| it != common))
        {
            let Some(&seconds) = ladders.iter().filter_map(|ladder| ladder.first()).max() else { continue };
            if self.recidive.is_some() || ladders.iter().any(|ladder| *ladder != [seconds]) {
                notes.push(format!(
                    "different or growing ban times for {kind}: all its decisions last {seconds} seconds"
                ));
            }
            settings.insert(format!("kinds.{kind}.ttl_seconds"), json!(seconds));
        }
        let mut steps = common.clone();
        if let Some(((from, seconds), &last)) = self.recidive.zip(common.last()) {
            steps.resize(MAX_STEPS, last);
            let later = (1..).zip(&mut steps).filter(|(number, _)| *number >= from.min(MAX_STEPS as u64));
            later.for_each(|(_, step)| *step = seconds.max(*step));
        }
        if !steps.is_empty() && steps != [u64::from(USUAL_SECONDS)] {
            settings.insert("ttl_ladder_seconds".to_owned(), json!(tidy(steps)));
        }
        settings
    }
}
