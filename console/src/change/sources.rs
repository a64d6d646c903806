//! Changes about sources: blocks, their end, exemptions, and the undo of these.

use super::{
    Act, Change, Field, Wrong,
    action::{Action, Input, Trial, Words, no_fields, only_reason},
};
use crate::{
    parts::{Place, count, counted, prose},
    untrusted::text,
};
use maud::{Html, html};
use netguard_core::{alert::capitalised, net::Prefix};
use netguard_proto::v1::{
    AllowlistEntry, BlockRequest, ForgetRequest, ProlongRequest, RemoveAllowlistRequest, UnblockRequest,
    UndoRequest, Verb, preview_request::Change as Request,
};

const DURATIONS: [(&str, &str); 5] =
    [("1h", "1 hour"), ("4h", "4 hours"), ("1d", "1 day"), ("7d", "7 days"), ("30d", "30 days")];
const PORTS: [(&str, &str); 4] = [("", "all ports"), ("web", "websites"), ("mail", "mail"), ("ssh", "SSH")];
const EXTENTS: [(&str, &str); 2] =
    [("exact", "only the decisions about this network"), ("within", "also those about addresses within it")];

pub(super) const BLOCK: Action = Action {
    place: Place::Decisions,
    fields: |_, _| vec![source(), block_duration(), Field::choice("as", "Close", PORTS), Field::reason()],
    title: |name, change| {
        let ports = change.get("as");
        let service = PORTS.into_iter().find(|(value, _)| *value == ports).map_or(ports, |(_, words)| words);
        html! { "Block " (name) @if !ports.is_empty() { " at " (text(service)) } }
    },
    request: |input| block_request(input, Verb::Block),
    preview: |trial| {
        let is_whole = trial.change.get("as").is_empty();
        block(trial, if is_whole { "Nothing from it arrives any more" } else { "It loses only this service" })
            .ready()
    },
};

pub(super) const THROTTLE: Action = Action {
    fields: |_, _| vec![source(), block_duration(), Field::reason()],
    title: |name, _| html! { "Throttle " (name) },
    request: |input| block_request(input, Verb::Throttle),
    preview: |trial| block(trial, "New connections are limited").ready(),
    ..BLOCK
};

pub(super) const PROLONG: Action = Action {
    fields: |_, _| {
        vec![Field::duration(DURATIONS).hint("Counted from now.").initially("7d"), Field::reason()]
    },
    title: |name, _| html! { "Keep " (name) " blocked" },
    request: |Input { what, reason, seconds: ttl_seconds, .. }| {
        Ok(Request::Prolong(ProlongRequest { what, ttl_seconds, reason, request_id: Vec::new() }))
    },
    preview: |trial| {
        let Some(first) = trial.preview.made.decisions.first() else { return Words::default().ready() };
        let effects = vec![
            ending(trial),
            html! { "Its origin, its reason and the ports that it closes stay as they are." },
        ];
        Words { name: first.target.clone(), effects, ..Words::default() }.ready()
    },
    ..BLOCK
};

pub(super) const UNBLOCK: Action = Action {
    fields: |change, _| {
        let is_network = change.what.trim().parse().is_ok_and(|prefix: Prefix| !prefix.is_host());
        is_network.then(|| Field::choice("as", "End", EXTENTS)).into_iter().chain([Field::reason()]).collect()
    },
    title: |name, change| html! { "Unblock " (name) @if change.get("as") == "within" { " and all within it" } },
    request: |Input { what, reason, change, .. }| {
        let exact = change.get("as") == "exact";
        Ok(Request::Unblock(UnblockRequest { what, reason, exact, ..UnblockRequest::default() }))
    },
    preview: |trial| unblock(trial).ready(),
    ..BLOCK
};

pub(super) const UNDO: Action = Action {
    fields: only_reason,
    title: |name, change| {
        // Until the cluster has named the change, there is only its log index.
        let is_named = name.clone().into_string() != text(&change.what).into_string();
        html! { "Undo " @if is_named { (name) } @else { "the change" } }
    },
    request: |Input { change, reason, .. }| {
        // The cluster takes 0 for the person's last change, which no dialog has shown.
        let log_index = change.number()?.max(1);
        Ok(Request::Undo(UndoRequest { log_index, reason, ..UndoRequest::default() }))
    },
    preview: |Trial { preview, .. }| {
        let effects = vec![html! { (prose(&capitalised(&preview.outcome))) "." }];
        let restored = preview
            .made
            .decisions
            .iter()
            .map(|it| html! { (text(&it.target_text())) " gets its earlier origin, reason and end." });
        let name = preview.outcome.split(" is undone").next().unwrap_or_default().to_owned();
        Words { name, effects: effects.into_iter().chain(restored).collect(), ..Words::default() }.ready()
    },
    ..BLOCK
};

pub(super) const ALLOW: Action = Action {
    fields: |_, _| {
        let durations = [("", "until somebody removes it")].into_iter().chain(DURATIONS.into_iter().skip(2));
        vec![Field::subject("Address, network or DNS name"), Field::duration(durations), Field::reason()]
    },
    title: |name, _| html! { "Never block " (name) },
    request: |Input { what: prefix, reason, seconds, now, .. }| {
        let until = now.0.saturating_add(seconds.saturating_mul(1_000_000));
        let expires_at = if seconds == 0 { 0 } else { until };
        Ok(Request::AddAllowlist(AllowlistEntry { prefix, reason, expires_at, ..AllowlistEntry::default() }))
    },
    preview: |trial| allow(trial).ready(),
    ..BLOCK
};

pub(super) const DISALLOW: Action = Action {
    fields: no_fields,
    title: |name, _| html! { "Let " (name) " be blocked again" },
    request: |input| Ok(Request::RemoveAllowlist(RemoveAllowlistRequest { prefix: input.what })),
    preview: |_| {
        Words::effect("From now on it can be blocked like anybody else. Nothing is blocked by this.").ready()
    },
    ..BLOCK
};

pub(super) const FORGET: Action = Action {
    title: |name, _| html! { "Forget the reputation of " (name) },
    request: |input| Ok(Request::Forget(ForgetRequest { address: input.what })),
    preview: |_| {
        Words::effect("It is an unknown client again on all hosts, which erase the log lines that they have kept about it. Its decisions stay. The address also remains in:").ready()
    },
    ..DISALLOW
};

fn source() -> Field {
    Field::subject("Address or network")
}

fn block_duration() -> Field {
    Field::duration([("", "as long as the policy says")].into_iter().chain(DURATIONS))
}

fn block_request(input: Input<'_>, verb: Verb) -> Result<Request, Wrong> {
    let Input { reason, seconds: ttl_seconds, change, .. } = input;
    let (prefix, ports) = (change.prefix("what")?, change.get("as").to_owned());
    Ok(Request::Block(BlockRequest {
        prefix,
        ttl_seconds,
        reason,
        verb: verb.into(),
        ports,
        ..BlockRequest::default()
    }))
}

fn ending(Trial { visitor, preview, .. }: Trial<'_>) -> Html {
    let end = preview.ends_at_us;
    html! { "It ends by itself " (visitor.now.until(end)) ", at " (visitor.now.minute(end)) "." }
}

/// A block or a throttle. `stopped` says what it does to traffic.
fn block(trial: Trial<'_>, stopped: &str) -> Words {
    let (preview, mut words) = (trial.preview, Words::default());
    if preview.made.count == 0 {
        // It is blocked for longer already.
        words.warnings.push(html! { (text(&preview.outcome)) "." });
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
    words.effects.push(ending(trial));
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
    let (decisions, mut words) = (&preview.ended.decisions, Words::default());
    if preview.unchanged {
        return words;
    }
    let by_id = decisions.iter().find(|decision| decision.id.contains(&change.what));
    words.name = by_id.map(netguard_proto::json::Decision::target_text).unwrap_or_default();
    let simulated = decisions.iter().filter(|decision| decision.simulated).count() as u64;
    if preview.staying.count > 0 {
        words.warnings.push(html! { (counted(preview.staying.count, "other decision")) " about these addresses will stay in force." });
    } else if simulated > 0 && simulated == preview.ended.count {
        words.effects.push(html! { "It is simulated and stops nothing, so no traffic changes." });
    } else {
        words.effects.push(html! { "It gets through again within a second, on " (counted(preview.hosts, "connected host")) "." });
    }
    let packets = decisions.iter().fold(0_u64, |sum, decision| sum.saturating_add(decision.packets));
    if packets > 0 {
        words.warnings.push(html! { (count(packets)) " packets were stopped so far." });
    }
    let source = by_id.map_or(&change.what, |decision| &decision.target);
    if source.parse::<Prefix>().is_ok()
        && decisions.iter().any(|decision| matches!(decision.origin, "detector" | "decoy"))
    {
        let allow = Change::new(Act::Allow, source).preview_link();
        words.warnings.push(html! {
            "If it attacks again, it is blocked again. To prevent that, " a href=(allow) { "never block it" } " instead."
        });
    }
    words
}

/// An exemption from all blocks.
fn allow(Trial { change, preview, .. }: Trial<'_>) -> Words {
    let effects = vec![
        html! { "No host blocks it any more, whatever it does, and nobody can block it by mistake." },
        html! { "The result will be: " (prose(&preview.outcome)) "." },
    ];
    let is_host = change.what.parse().is_ok_and(|prefix: Prefix| prefix.is_host());
    let warning = html! { "An attacker at any of its addresses cannot be stopped either." };
    Words { effects, warnings: if is_host { Vec::new() } else { vec![warning] }, ..Words::default() }
}
