//! A state in one word, with the colour that it has on all pages.

use super::Moment;
use crate::untrusted::text;
use maud::{Html, html};
use netguard_proto::json::Decision;

/// The meaning of a colour. The word says it too, so that nobody depends on the colour.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tone {
    Neutral,
    Good,
    Info,
    Warning,
    Bad,
}

impl Tone {
    /// Returns the tone of the severity of an alert or an event.
    pub(crate) fn of_severity(severity: &str) -> Self {
        match severity {
            "critical" | "error" => Self::Bad,
            "warning" => Self::Warning,
            "notice" => Self::Info,
            _ => Self::Neutral,
        }
    }

    pub(crate) const fn class(self) -> &'static str {
        match self {
            Self::Neutral => "neutral",
            Self::Good => "good",
            Self::Info => "info",
            Self::Warning => "warning",
            Self::Bad => "bad",
        }
    }
}

pub(crate) fn badge(tone: Tone, word: &str) -> Html {
    html! { span.badge.(tone.class()) { (text(word)) } }
}

/// Returns what a decision does or did, in a word or two.
pub(crate) fn state(decision: &Decision) -> &'static str {
    match (decision.simulated, decision.held_by_rollout, decision.verb) {
        (true, ..) => "simulated",
        (_, 1.., _) => "on canaries",
        (.., "block") => "blocked",
        (.., "throttle") => "throttled",
        (.., "shield") => "shielded",
        _ => "unknown",
    }
}

pub(crate) fn has_ended(decision: &Decision, now: Moment) -> bool {
    decision.lifted_at_us > 0 || (1..=now.0).contains(&decision.expires_at_us)
}

/// Returns the state of a decision at this time.
pub(crate) fn state_badge(decision: &Decision, now: Moment) -> Html {
    if has_ended(decision, now) {
        return badge(Tone::Neutral, &format!("was {}", state(decision)));
    }
    active_badge(decision)
}

/// Returns the state of a decision that the cluster calls active.
pub(crate) fn active_badge(decision: &Decision) -> Html {
    let tone = match (decision.simulated, decision.verb) {
        (true, _) => Tone::Neutral,
        (_, "block") => Tone::Bad,
        (_, "throttle") => Tone::Warning,
        _ => Tone::Info,
    };
    badge(tone, state(decision))
}

/// Returns when a decision ends, or that it has ended or was lifted.
pub(crate) fn decision_end(decision: &Decision, now: Moment) -> Html {
    let is_lifted = decision.lifted_at_us > 0;
    html! {
        span.ended[has_ended(decision, now)] {
            @if is_lifted { "unblocked" } @else { (now.until(decision.expires_at_us)) }
        }
    }
}
