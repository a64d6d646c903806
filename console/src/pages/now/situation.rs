//! The first sentence of the first page.

use crate::parts::{Moment, attackers_and_floods, counted};
use maud::{Html, html};
use netguard_proto::{
    json::{Blocklist, Status},
    v1::HostPage,
};

/// Says whether there is an attack and whether it is handled. What is missing comes first: without it, quiet would only mean that nobody
/// looks.
pub(super) fn judge(
    status: &Status,
    newest: &Blocklist,
    fleet: &HostPage,
    now: Moment,
) -> (&'static str, Html) {
    let Status { sensors, sensors_connected, responders, responders_effective, .. } = *status;
    if status.leader.is_none() {
        return ("bad", html! { "Nothing new is decided: the coordinators have no leader." });
    }
    if sensors == 0 {
        return ("warning", html! { "Nothing is watched yet: no sensor has joined." });
    }
    if sensors_connected == 0 {
        let why = counted(sensors, "sensor");
        return (
            "bad",
            html! { "Blind: " (why) " joined and none is connected, so no attack would be seen." },
        );
    }
    let decided = match newest.decisions.first() {
        Some(first) => html! { ", the newest " (now.since(first.created_at_us)) },
        None => Html::default(),
    };
    if status.mode == "simulate" {
        return (
            "warning",
            html! {
                "Only watching: new attacks get simulated decisions, as the " a href="/ui/policy" { "policy" } " says."
                @if status.decisions > 0 { " Enforced nevertheless: " a href="/ui/decisions?simulated=false" { (counted(status.decisions, "decision")) } "." }
            },
        );
    }
    let sight = match sensors - sensors_connected.min(sensors) {
        0 => Html::default(),
        missing => html! { " Silent: " (missing) " of " (counted(sensors, "sensor")) "." },
    };
    let down = status.coordinators.iter().filter(|coordinator| !coordinator.live).count();
    let sight = html! { (sight) @if down > 0 { " Down: " (down) " of " (counted(status.coordinators.len(), "coordinator")) "." } };
    let is_seen = sensors_connected >= sensors && down == 0;
    if status.decisions == 0 {
        let (tone, sentence) = without_attack(status, fleet, is_seen);
        return (tone, html! { (sentence) (sight) });
    }
    if responders == 0 {
        return (
            "bad",
            html! { "Not enforced: " (counted(status.decisions, "decision")) (decided) ", and no responder has joined." },
        );
    }
    let is_handled = responders_effective >= responders;
    let (tone, word) = match (is_handled, is_seen) {
        (true, true) => ("good", "Handled"),
        (true, false) => ("warning", "Handled"),
        (false, _) => ("warning", "Partly handled"),
    };
    let sentence = html! {
        (word) ": " (attackers_and_floods(newest)) " now. Decisions are in force on " (responders_effective) " of " (counted(responders, "host"))
        (decided) "." (sight)
    };
    (tone, sentence)
}

/// Says "Protected" only if an attacker would be seen and stopped now.
fn without_attack(status: &Status, fleet: &HostPage, is_seen: bool) -> (&'static str, Html) {
    let services = fleet.services.unwrap_or_default();
    let (tone, limit) = if status.responders == 0 {
        ("warning", html! { " None would be blocked: no responder has joined." })
    } else if services.unprotected > 0 {
        (
            "warning",
            html! { " Unprotected: " a href="/ui/hosts" { (counted(services.unprotected, "service")) } "." },
        )
    } else if !is_seen || fleet.attention > 0 {
        ("warning", Html::default())
    } else if services.protected == 0 {
        ("good", html! { " No service is known to be protected yet." })
    } else {
        return ("good", html! { "Protected: no attack is going on now." });
    };
    (tone, html! { "No attack is seen now." (limit) })
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_proto::v1;

    fn fleet(protected: u32, unprotected: u32, attention: u32) -> HostPage {
        let services = Some(v1::ServiceCounts { protected, unprotected, ..v1::ServiceCounts::default() });
        HostPage { services, attention, ..HostPage::default() }
    }

    fn sentence(change: impl FnOnce(&mut v1::Status)) -> (&'static str, String) {
        sentence_for(&fleet(1, 0, 0), change)
    }

    fn sentence_for(fleet: &HostPage, change: impl FnOnce(&mut v1::Status)) -> (&'static str, String) {
        let mut status = v1::Status {
            leader: 1,
            mode: "enforce".into(),
            sensors: 12,
            sensors_connected: 12,
            responders: 12,
            responders_connected: 12,
            responders_effective: 12,
            ..v1::Status::default()
        };
        change(&mut status);
        let in_force = Blocklist { total: Some(3), floods: Some(1), ..Blocklist::default() };
        let (tone, sentence) = judge(&status.into(), &in_force, fleet, Moment(0));
        (tone, sentence.into_string())
    }

    #[test]
    fn a_fleet_that_nobody_watches_is_never_quiet() {
        assert_eq!(sentence(|_| ()), ("good", "Protected: no attack is going on now.".to_owned()));
        let (tone, text) = sentence(|status| status.sensors_connected = 11);
        assert_eq!((tone, &*text), ("warning", "No attack is seen now. Silent: 1 of 12 sensors."));
        let changes: [fn(&mut v1::Status); 4] = [
            |status| status.sensors_connected = 0,
            |status| status.sensors = 0,
            |status| status.leader = 0,
            |status| status.mode = "simulate".into(),
        ];
        let words = ["Blind", "Nothing is watched yet", "Nothing new is decided", "Only watching"];
        for (change, expected) in changes.into_iter().zip(words) {
            let (tone, text) = sentence(change);
            assert!(tone != "good" && text.starts_with(expected), "{tone}: {text}");
        }
    }

    #[test]
    fn only_a_fleet_that_would_stop_an_attacker_is_called_protected() {
        for (fleet, responders, expected) in [
            (fleet(1, 0, 0), 0, "warning"),
            (fleet(1, 1, 0), 12, "warning"),
            (fleet(1, 0, 1), 12, "warning"),
            (fleet(0, 0, 0), 12, "good"),
        ] {
            let (tone, text) = sentence_for(&fleet, |status| status.responders = responders);
            assert!(tone == expected && text.starts_with("No attack is seen now."), "{tone}: {text}");
        }
    }

    #[test]
    fn an_attack_is_handled_when_all_hosts_enforce_the_decisions() {
        let (tone, text) = sentence(|status| status.decisions = 3);
        assert_eq!(
            (tone, &*text),
            ("good", "Handled: 2 attackers and 1 flood now. Decisions are in force on 12 of 12 hosts.")
        );
        let (tone, text) = sentence(|status| (status.decisions, status.responders_effective) = (3, 11));
        assert_eq!(
            (tone, &*text),
            (
                "warning",
                "Partly handled: 2 attackers and 1 flood now. Decisions are in force on 11 of 12 hosts."
            )
        );
        let (tone, _) = sentence(|status| (status.decisions, status.responders) = (3, 0));
        assert_eq!(tone, "bad");
    }
}
