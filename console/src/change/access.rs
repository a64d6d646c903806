//! Changes about access rules, the rate limits of websites, and the database of locations.

use super::{
    Change, Field, Known, Wrong,
    action::{Action, Input, Words, no_fields},
    policy::{Edit, of_settings, with_base},
};
use crate::parts::Place;
use maud::html;
use netguard_proto::v1::{AcceptRangesRequest, preview_request::Change as Request};
use serde_norway::Value;

const EFFECTS: [(&str, &str); 3] = [
    ("only", "allow only these sources"),
    ("deny", "refuse these sources"),
    ("challenge", "challenge these sources at websites"),
];
const MODES: [(&str, &str); 2] = [("simulate", "only count what it would refuse"), ("enforce", "enforce it")];

pub(super) const ADD_RULE: Action = Action {
    place: Place::Access,
    fields: rule_fields,
    title: |name, _| html! { "Add the access rule " (name) },
    request: add_rule,
    // The cluster's notes name the clients that a rule would refuse.
    preview: |trial| of_settings(trial).ready(),
};

pub(super) const SET_RULE_MODE: Action = Action {
    fields: |_, known| with_base(known, vec![Field::choice("as", "Mode", MODES)]),
    title: |name, change| match change.get("as") {
        "enforce" => html! { "Enforce the access rule " (name) },
        _ => html! { "Let the access rule " (name) " only count" },
    },
    request: |Input { change, known, what, .. }| {
        known.policies.with(vec![Edit::new("as", &["access", &what, "mode"], change.get("as"))])
    },
    ..ADD_RULE
};

pub(super) const REMOVE_RULE: Action = Action {
    fields: |_, known| with_base(known, Vec::new()),
    title: |name, _| html! { "Remove the access rule " (name) },
    request: |Input { known, what, .. }| {
        known.policies.with(vec![Edit::new("", &["access", &what], Value::Null)])
    },
    ..ADD_RULE
};

pub(super) const LIMIT_SITE: Action = Action {
    fields: |_, known| {
        let rate = Field::text("rate", "Requests a second").hint("Empty: only count them.");
        with_base(known, vec![Field::subject("Host name").hint("Such as example.org."), rate])
    },
    title: |name, _| html! { "Set the rate limit of " (name) },
    request: |Input { change, known, what, .. }| {
        let rate = change.whole::<u64>("rate")?.map_or(Value::Null, Value::from);
        let site = known.policies.settings().at(&["sites", &what]).is_none();
        let site = site.then(|| Edit::new("what", &["sites", &what], serde_norway::Mapping::new()));
        let rate = Edit::new("rate", &["sites", &what, "requests_per_second"], rate);
        known.policies.with(site.into_iter().chain([rate]).collect())
    },
    ..ADD_RULE
};

pub(super) const REMOVE_SITE: Action = Action {
    title: |name, _| html! { "Remove the rate limit of " (name) },
    request: |Input { known, what, .. }| {
        known.policies.with(vec![Edit::new("", &["sites", &what], Value::Null)])
    },
    ..REMOVE_RULE
};

pub(super) const ACCEPT: Action = Action {
    place: Place::Access,
    fields: no_fields,
    title: |source, _| html! { "Accept the new addresses of " (source) },
    request: |input| Ok(Request::AcceptRanges(AcceptRangesRequest { source: input.what })),
    preview: |_| Words::effect("All access rules take their addresses from the new database.").ready(),
};

fn rule_fields(_: &Change, known: &Known) -> Vec<Field> {
    let fields = vec![
        Field::text("what", "Name").hint("Such as ssh-at-home.").required(),
        Field::choice("effect", "Effect", EFFECTS),
        Field::text("sources", "Sources").hint("Such as country:DE, 192.0.2.0/24.").required().blamed(),
        Field::text("ports", "Ports").hint("Such as 22, 8000-8099 or udp/51820."),
        Field::text("sites", "Websites").hint("Instead of ports, such as example.org.").folded(),
    ];
    with_base(known, fields)
}

fn add_rule(Input { change, known, .. }: Input<'_>) -> Result<Request, Wrong> {
    let name = change.name("what")?;
    if super::policy::Settings::of(&known.policies.current).at(&["access", &name]).is_some() {
        return Err(Wrong::at("what", format!("there is a rule {name} already: choose another name")));
    }
    if change.given("ports").or(change.given("sites")).is_none() && change.get("effect") != "challenge" {
        return Err(Wrong::at("ports", "name the ports or the websites that the rule closes"));
    }
    let lists = [("sources", change.get("effect")), ("ports", "ports"), ("sites", "sites")];
    let edits = lists
        .map(|(field, key)| Edit::new(field, &["access", &name, key], change.list(field).collect::<Value>()));
    known.policies.with(edits.into())
}
