//! The settings that most admins need: strictness, mode, durations and trusted addresses.

use crate::{
    change::{
        Act, Change,
        policy::{STRICTNESSES, Settings, general},
    },
    parts::{Tone, badge},
    session::Visitor,
    untrusted::sentence,
};
use maud::{Html, html};
use netguard_core::policy::Mode;

pub(super) fn all(visitor: &Visitor, settings: &Settings) -> Html {
    let groups = [
        ("durations", "How long blocks last", general::DURATIONS, Act::SetDurations),
        ("trusted", "Trusted addresses", general::TRUSTED, Act::SetTrusted),
    ];
    html! {
        (strictness(visitor, settings))
        (mode(visitor, settings.mode()))
        div.columns {
            @for (id, title, group, act) in groups {
                section id=(id) data-part {
                    div.head {
                        h2 { (title) }
                        @if visitor.is_owner() {
                            a.button href=(Change::new(act, "").preview_link()) { "Change" span.hidden { ": " (title) } " …" }
                        }
                    }
                    dl {
                        @for setting @ (_, _, label, _) in group {
                            @let value = general::written(settings, setting);
                            dt { (label) } dd { @if value.is_empty() { "none" } @else { (sentence(&value)) } }
                        }
                    }
                }
            }
        }
    }
}

fn strictness(visitor: &Visitor, settings: &Settings) -> Html {
    html! {
        section #strictness data-part {
            h2 { "Strictness" }
            p.quiet { "How soon password guessing and probes of websites are blocked. Each choice is first tried on the last day." }
            div.options {
                @for (choice, meaning) in STRICTNESSES {
                    @let words = html! { strong.capital { (choice.name()) } span { (meaning) } };
                    @if choice == settings.strictness() { div aria-current="true" { (words) (badge(Tone::Info, "in force")) } }
                    @else if visitor.is_owner() { a href=(Change::new(Act::SetStrictness, "").with("as", choice.name()).preview_link()) { (words) } }
                    @else { div { (words) } }
                }
            }
        }
    }
}

fn mode(visitor: &Visitor, mode: Mode) -> Html {
    let (meaning, other, label) = match mode {
        Mode::Off => ("Evidence is not evaluated.", Mode::Simulate, "Simulate …"),
        Mode::Observe => {
            ("Evidence is scored and reported, and leads to no decision.", Mode::Simulate, "Simulate …")
        }
        Mode::Simulate => (
            "Automatic decisions are simulated: they are recorded, and stop nobody.",
            Mode::Enforce,
            "Enforce …",
        ),
        Mode::Enforce => (
            "Automatic decisions are enforced, except those of detections that only report by default.",
            Mode::Simulate,
            "Only simulate …",
        ),
    };
    let switch = Change::new(Act::SetMode, "").with("as", other.name()).preview_link();
    html! {
        section #mode data-part {
            div.head {
                h2 { "Mode " (mode_badge(mode)) }
                @if visitor.is_owner() { a.button.primary[other == Mode::Enforce] href=(switch) { (label) } }
            }
            p { (meaning) " " span.quiet { "A detection with a mode of its own keeps it. Blocks by hand are always enforced." } }
        }
    }
}

pub(super) fn mode_badge(mode: Mode) -> Html {
    let tone = match mode {
        Mode::Off => Tone::Warning,
        Mode::Observe => Tone::Info,
        Mode::Simulate => Tone::Neutral,
        Mode::Enforce => Tone::Good,
    };
    badge(tone, mode.name())
}
