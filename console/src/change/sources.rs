//! Changes about sources: blocks, their end, and exemptions.

use super::{
    Act, Change,
    action::{Action, Choices, Form, Input, Trial, Words},
};
use crate::{
    parts::{Place, count, counted, prose},
    untrusted::text,
};
use maud::html;
use netguard_core::{alert::capitalised, net::Prefix};
use netguard_proto::v1::{
    AllowlistEntry, BlockRequest, ForgetRequest, RemoveAllowlistRequest, UnblockRequest, Verb,
    preview_request::Change as Request,
};

const BLOCK_DURATIONS: Choices = &[
    ("", "as long as the policy says"),
    ("1h", "1 hour"),
    ("4h", "4 hours"),
    ("1d", "1 day"),
    ("7d", "7 days"),
    ("30d", "30 days"),
];
const PORTS: Choices = &[
    ("", "a block of all ports"),
    ("web", "a block of websites"),
    ("mail", "a block of mail"),
    ("ssh", "a block of SSH"),
];
const ALLOW_DURATIONS: Choices =
    &[("", "until somebody removes it"), ("1d", "1 day"), ("7d", "7 days"), ("30d", "30 days")];

pub(super) const BLOCK: Action = Action {
    place: Place::Decisions,
    form: Form { durations: BLOCK_DURATIONS, choices: PORTS, ..Form::REASON },
    title: |name, _| html! { "Block " (name) },
    request: |input| Ok(block_request(input, Verb::Block)),
    preview: |trial| {
        block(
            trial,
            if trial.change.choice.is_empty() {
                "Nothing from it arrives any more"
            } else {
                "It loses only this service"
            },
        )
        .ready()
    },
};

pub(super) const THROTTLE: Action = Action {
    form: Form { choices: &[], ..BLOCK.form },
    title: |name, _| html! { "Throttle " (name) },
    request: |input| Ok(block_request(input, Verb::Throttle)),
    preview: |trial| block(trial, "New connections are limited").ready(),
    ..BLOCK
};

pub(super) const UNBLOCK: Action = Action {
    place: Place::Decisions,
    form: Form::REASON,
    title: |name, _| html! { "Unblock " (name) },
    request: |Input { what, reason, .. }| {
        Ok(Request::Unblock(UnblockRequest { what, reason, ..UnblockRequest::default() }))
    },
    preview: |trial| unblock(trial).ready(),
};

pub(super) const ALLOW: Action = Action {
    place: Place::Decisions,
    form: Form { durations: ALLOW_DURATIONS, ..Form::REASON },
    title: |name, _| html! { "Never block " (name) },
    request: |Input { what: prefix, reason, seconds, now, .. }| {
        let until = now.0.saturating_add(seconds.saturating_mul(1_000_000));
        let expires_at = if seconds == 0 { 0 } else { until };
        Ok(Request::AddAllowlist(AllowlistEntry { prefix, reason, expires_at, ..AllowlistEntry::default() }))
    },
    preview: |trial| allow(trial).ready(),
};

pub(super) const DISALLOW: Action = Action {
    place: Place::Decisions,
    form: Form::SUBJECT,
    title: |name, _| html! { "Let " (name) " be blocked again" },
    request: |input| Ok(Request::RemoveAllowlist(RemoveAllowlistRequest { prefix: input.what })),
    preview: |trial| {
        let effect = html! { "From now on it can be blocked like anybody else. Nothing is blocked by this." };
        Words { name: trial.change.what.trim().to_owned(), effects: vec![effect], ..Words::default() }.ready()
    },
};

pub(super) const FORGET: Action = Action {
    place: Place::Decisions,
    form: Form::SUBJECT,
    title: |name, _| html! { "Forget the standing of " (name) },
    request: |input| Ok(Request::Forget(ForgetRequest { address: input.what })),
    preview: |trial| {
        let effect = html! { "It is a stranger again on all hosts, which erase the log lines that they have kept about it. Its decisions and events stay." };
        Words { name: trial.change.what.trim().to_owned(), effects: vec![effect], ..Words::default() }.ready()
    },
};

fn block_request(input: Input<'_>, verb: Verb) -> Request {
    let Input { what: prefix, reason, seconds: ttl_seconds, change, .. } = input;
    let ports = change.choice.clone();
    Request::Block(BlockRequest {
        prefix,
        ttl_seconds,
        reason,
        verb: verb.into(),
        ports,
        ..BlockRequest::default()
    })
}

/// A block or a throttle. `stopped` says what it does to traffic.
fn block(Trial { visitor, change, preview }: Trial<'_>, stopped: &str) -> Words {
    let mut words = Words { name: change.what.trim().to_owned(), ..Words::default() };
    if preview.made.count == 0 {
        // It is blocked for longer already.
        words.effects.push(html! { (text(&preview.outcome)) "." });
        return words;
    }
    let hosts = counted(preview.hosts, "host");
    if preview.hosts == 0 {
        words.warnings.push(html! { "No host enforces decisions now, since no responder is connected." });
    }
    words.effects.push(match preview.canaries.as_slice() {
        [] => html! { (stopped) " on " (hosts) "." },
        canaries => html! {
            (stopped) ", first on " (text(&canaries.join(", "))) ", and on " (hosts) " if that does no harm."
        },
    });
    let end = preview.ends_at_us;
    words
        .effects
        .push(html! { "It ends by itself " (visitor.now.until(end)) ", at " (visitor.now.clock(end)) "." });
    if let Some(peers) = preview.affected.as_ref().filter(|peers| peers.addresses > 0) {
        let at_least = if peers.has_more { "At least " } else { "" };
        words.warnings.push(html! {
            (at_least) (counted(peers.addresses, "address")) " of it that nothing blocks yet talked with your hosts in the last day."
        });
    }
    words
}

/// The end of a decision, or of all decisions about a prefix.
fn unblock(Trial { change, preview, .. }: Trial<'_>) -> Words {
    let decisions = &preview.ended.decisions;
    let name = decisions.first().map_or(change.what.trim(), |first| &first.target).to_owned();
    let mut words = Words { name, ..Words::default() };
    let simulated = decisions.iter().filter(|decision| decision.simulated).count() as u64;
    let is_simulated = simulated > 0 && simulated == preview.ended.count;
    if preview.staying.count > 0 {
        words
            .warnings
            .push(html! { "It stays stopped by " (counted(preview.staying.count, "other decision")) "." });
    } else if is_simulated {
        words.effects.push(html! { "It is simulated and stops nothing, so no traffic changes." });
    } else {
        words.effects.push(html! { "It gets through again within a second, on " (counted(preview.hosts, "connected host")) "." });
    }
    let packets = decisions.iter().fold(0_u64, |sum, decision| sum.saturating_add(decision.packets));
    if packets > 0 {
        words.warnings.push(html! { (count(packets)) " packets were stopped so far." });
    }
    let is_source = words.name.parse::<Prefix>().is_ok();
    if is_source && decisions.iter().any(|decision| matches!(decision.origin, "detector" | "decoy")) {
        let allow = Change::new(Act::Allow, &words.name).preview_link();
        words.warnings.push(html! {
            "If it attacks again, it is blocked again. To prevent that, " a href=(allow) { "never block it" } " instead."
        });
    }
    words
}

/// An exemption from all blocks.
fn allow(Trial { change, preview, .. }: Trial<'_>) -> Words {
    let name = change.what.trim().to_owned();
    let effects = vec![
        html! { "No host blocks it any more, whatever it does, and nobody can block it by mistake." },
        html! { (prose(&capitalised(&preview.outcome))) "." },
    ];
    let is_host = name.parse().is_ok_and(|prefix: Prefix| prefix.is_host());
    let warning = html! { "An attacker at any address of this prefix cannot be stopped either." };
    let warnings = if is_host { Vec::new() } else { vec![warning] };
    Words { name, effects, warnings }
}
