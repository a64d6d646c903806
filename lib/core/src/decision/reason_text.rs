//! The reason of a decision as people see it, with the cause of a simulation at its end.

use super::{Decision, SimulationCause, Target};
use std::borrow::Cow;

impl SimulationCause {
    /// Returns the cause for a target whose decisions the policy does not enforce.
    #[must_use]
    pub fn of_unenforced(target: &Target) -> Self {
        if target.is_whole_host() { Self::NoService } else { Self::Policy }
    }
}

impl Decision {
    /// Returns whether the decision is only shown and not enforced.
    #[must_use]
    pub const fn is_simulated(&self) -> bool {
        self.simulated_because.is_some()
    }

    /// Returns the reason as people see it. If an enforced decision was expected, it ends with the cause of the
    /// simulation.
    #[must_use]
    pub fn reason_text(&self) -> Cow<'_, str> {
        match &self.simulated_because {
            Some(cause) if cause.is_in_reason() => format!("{} [simulated: {cause}]", self.reason).into(),
            _ => self.reason.as_str().into(),
        }
    }
}

/// Splits what [`Decision::reason_text`] returned into the reason and the cause of the simulation. Version 3 of the
/// ledger and NetGuard 0.1.0 have no other form of the cause.
#[must_use]
pub fn split_reason_text(
    text: String,
    is_simulated: bool,
    target: &Target,
) -> (String, Option<SimulationCause>) {
    if !is_simulated {
        return (text, None);
    }
    let parts = text.strip_suffix(']').and_then(|text| text.rsplit_once(" [simulated: "));
    match parts.and_then(|(reason, cause)| Some((reason.to_owned(), SimulationCause::parse(cause)?))) {
        Some((reason, cause)) => (reason, Some(cause)),
        None => (text, Some(SimulationCause::of_unenforced(target))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn causes_are_read_from_the_texts_of_version_3() {
        let target = Target::Source("192.0.2.7".parse().unwrap());
        let split = |text: &str| split_reason_text(text.to_owned(), true, &target);
        for (cause, parsed) in [
            ("the breaker is open", SimulationCause::CircuitBreaker),
            (
                "more than 600 new decisions within a minute",
                SimulationCause::DecisionLimit { per_minute: 600 },
            ),
            (
                "web-1 alone led to 300 decisions within a minute at this coordinator",
                SimulationCause::SingleSensor { sensor: "web-1".into(), limit: 300 },
            ),
            (
                "only web-1 reports it, but 10.0.0.2 belongs to web-2",
                SimulationCause::ForeignService {
                    sensor: "web-1".into(),
                    address: "10.0.0.2".parse().unwrap(),
                    owner: "web-2".into(),
                },
            ),
        ] {
            assert_eq!(parsed.to_string(), cause);
            let text = format!("20 ports [dealt with once before] [simulated: {cause}]");
            assert_eq!(split(&text), ("20 ports [dealt with once before]".to_owned(), Some(parsed)));
        }
        for other in [
            "20 ports",
            "20 ports [simulated: the breaker is",
            "20 ports [simulated: more than 007 new decisions within a minute]",
            "20 ports [simulated: the breaker is open] (port_scan)",
        ] {
            assert_eq!(split(other), (other.to_owned(), Some(SimulationCause::Policy)), "kept as it is");
        }
        let enforced = "20 ports [simulated: the breaker is open]";
        assert_eq!(split_reason_text(enforced.to_owned(), false, &target), (enforced.to_owned(), None));
    }
}
