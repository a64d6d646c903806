//! Changes of the policy's settings.

mod draft;
pub(crate) mod general;
mod settings;
mod trial;

pub(crate) use draft::settings_changed;
pub(super) use draft::{Edit, Policies};
pub(crate) use settings::{MODES, Settings};
pub(super) use trial::of_settings;

use super::{
    Change, Control, Field, Known, Wrong,
    action::{Action, Input},
};
use crate::{parts::Place, untrusted::text};
use maud::html;
use netguard_core::{kind::kind_title, policy::Strictness};
use netguard_proto::v1::preview_request::Change as Request;
use serde_norway::Value;

/// The choices of strictness, each with what it means.
pub(crate) const STRICTNESSES: [(Strictness, &str); 3] = [
    (Strictness::Gentle, "Twice as many tries. For servers with many users who mistype."),
    (Strictness::Normal, "Suits most servers."),
    (Strictness::Strict, "70 % of the tries. For servers that few people use."),
];

/// Returns these fields, and the version of the policy that they show.
pub(super) fn with_base(known: &Known, mut fields: Vec<Field>) -> Vec<Field> {
    fields.push(Field::hidden("base").initially(known.policies.base.version.to_string()));
    fields
}

pub(super) const MODE: Action = Action {
    place: Place::Policy,
    fields: |_, known| {
        let modes = [
            ("simulate", "simulate: record decisions, and stop nobody"),
            ("enforce", "enforce: stop attackers"),
        ];
        with_base(
            known,
            vec![Field::choice("as", "Mode", modes).initially(known.policies.settings().mode().name())],
        )
    },
    title: |_, change| html! { "Switch the mode to " (text(change.get("as"))) },
    request: |Input { change, known, .. }| {
        known.policies.with(vec![Edit::new("as", &["mode"], change.get("as"))])
    },
    preview: |trial| Box::pin(trial::on_past_traffic(trial)),
};

pub(super) const STRICTNESS: Action = Action {
    fields: |_, known| {
        let choices = STRICTNESSES.map(|(it, _)| (it.name(), it.name()));
        let field = Field::choice("as", "Strictness", choices)
            .hint("How soon password guessing and probes of websites are blocked.");
        with_base(known, vec![field.initially(known.policies.settings().strictness().name())])
    },
    title: |_, change| html! { "Set the strictness to " (text(change.get("as"))) },
    request: |Input { change, known, .. }| {
        known.policies.with(vec![Edit::new("as", &["strictness"], change.get("as"))])
    },
    ..MODE
};

pub(super) const DURATIONS: Action = Action {
    fields: |_, known| general::fields(general::DURATIONS, known),
    title: |_, _| html! { "Change how long blocks last" },
    request: |input| general::request(general::DURATIONS, &input),
    preview: |trial| of_settings(trial).ready(),
    ..MODE
};

pub(super) const TRUSTED: Action = Action {
    fields: |_, known| general::fields(general::TRUSTED, known),
    title: |_, _| html! { "Change the trusted addresses" },
    request: |input| general::request(general::TRUSTED, &input),
    ..MODE
};

pub(super) const KIND: Action = Action {
    fields: kind_fields,
    title: |_, change| html! { "Change the detection " (text(kind_title(&change.what))) },
    request: kind_request,
    ..MODE
};

pub(super) const EDIT: Action = Action {
    fields: |_, known| {
        let yaml = Field::text("yaml", "The whole policy, in YAML").control(Control::Lines(16));
        with_base(known, vec![yaml.initially(&known.policies.base.yaml).required().blamed()])
    },
    title: |_, _| html! { "Apply this policy" },
    request: |Input { change, known, .. }| known.policies.replaced_by("yaml", change.get("yaml")),
    ..MODE
};

pub(super) const RESTORE: Action = Action {
    fields: |_, known| with_base(known, Vec::new()),
    title: |version, _| html! { "Go back to the settings of version " (version) },
    request: |Input { known, .. }| known.policies.replaced_by("", &known.policies.earlier.yaml),
    ..MODE
};

fn kind_fields(change: &Change, known: &Known) -> Vec<Field> {
    let settings = known.policies.settings();
    let modes = [("", "default")].into_iter().chain(MODES.map(|mode| (mode.name(), mode.name())));
    let threshold = settings.own_threshold(&change.what).map(|number| number.to_string());
    let hint = "Empty: the default. Its other thresholds change by the same factor, and the strictness applies on top.";
    let fields = vec![
        Field::text("threshold", "Threshold").hint(hint).initially(threshold.unwrap_or_default()),
        Field::choice("as", "Mode", modes)
            .initially(settings.own_mode(&change.what).map_or("", |mode| mode.name())),
    ];
    with_base(known, fields)
}

fn kind_request(Input { change, known, what: kind, .. }: Input<'_>) -> Result<Request, Wrong> {
    let threshold = change.whole::<u64>("threshold")?.map_or(Value::Null, Value::from);
    let mode = change.given("as").map_or(Value::Null, Value::from);
    known.policies.with(vec![
        Edit::new("threshold", &["kinds", &kind, "threshold"], threshold),
        Edit::new("as", &["kinds", &kind, "mode"], mode),
    ])
}
