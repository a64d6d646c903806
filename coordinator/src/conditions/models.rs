//! The conditions of models.

use super::{HostCondition, relay::condition};
use crate::enforcement::agents::Fleet;
use netguard_core::content::{MODEL, SHADOW_MODEL};
use netguard_ledger::Ledger;

const FAILING: &str = "models.failing";
pub(crate) const NO_ROOM_FOR_MODELS: &str = "sensors get no models while other content is named `model` or `model.shadow`, or fills the list: see `netguard packs list`";

/// Returns why the newest version was not trained, or cannot be sent to sensors. Too few samples are no fault.
pub(super) fn of_training(ledger: &Ledger) -> Option<HostCondition> {
    let newest = ledger.models().newest().filter(|_| !ledger.models().is_off)?;
    let what = match newest.has_failed {
        true => format!("the training failed: {}; `netguard models train` repeats it", newest.why),
        false if !ledger.has_room_for_models() => NO_ROOM_FOR_MODELS.to_owned(),
        false => return None,
    };
    Some(condition("training".to_owned(), FAILING, what))
}

/// Returns a condition if some sensor cannot use a model.
pub(super) fn of_sensors(fleet: &Fleet) -> Option<HostCondition> {
    let mut failing = fleet.connected().filter_map(|agent| {
        let mut models =
            agent.contents.iter().filter(|used| [MODEL, SHADOW_MODEL].contains(&used.name.as_str()));
        Some((&agent.id, &models.find(|used| !used.problem.is_empty())?.problem))
    });
    let ((sensor, problem), sensors) = (failing.next()?, 1 + failing.count());
    let what = format!("{sensors} of the sensors cannot use a model, such as {sensor}: {problem}");
    Some(condition("models".to_owned(), FAILING, what))
}
