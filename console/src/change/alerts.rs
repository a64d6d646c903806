//! Changes about alerts and silences.

use super::{
    Change, Field, Known, Wrong,
    action::{Action, Input, Trial, Words, no_fields},
};
use crate::{
    parts::{Place, alert_title},
    problem::Problem,
    untrusted::text,
};
use maud::{Html, html};
use netguard_core::{
    alert,
    kind::{Kind, kind_title},
};
use netguard_proto::v1::{
    AcknowledgeAlertRequest, EndSilenceRequest, ResolveAlertRequest, SilenceAlertsRequest,
    preview_request::Change as Request,
};

const DURATIONS: [(&str, &str); 4] = [("1h", "1 hour"), ("4h", "4 hours"), ("1d", "1 day"), ("3d", "3 days")];
const VERDICTS: [(&str, &str); 4] = [
    ("", "choose …"),
    ("real", "a real attack or problem"),
    ("false-alarm", "a false alarm"),
    ("harmless", "real, but harmless"),
];

pub(super) const ACKNOWLEDGE: Action = Action {
    place: Place::Alerts,
    fields: |_, _| vec![Field::duration([("", "until it is over")].into_iter().chain(DURATIONS))],
    title: |name, change| html! { "Acknowledge " (named(&name, change)) },
    request: |Input { change, seconds: for_seconds, .. }| {
        Ok(Request::AcknowledgeAlert(AcknowledgeAlertRequest { id: change.number()?, for_seconds }))
    },
    preview: |trial| {
        let effect = html! { "Nobody else is notified of it, unless it becomes more severe." };
        Box::pin(about_alert(trial, vec![effect]))
    },
};

pub(super) const RESOLVE: Action = Action {
    place: Place::Alerts,
    fields: |_, _| {
        let technique = Field::text("technique", "ATT&CK technique of a real attack").hint("Such as T1110.");
        vec![Field::choice("as", "It was", VERDICTS).required(), technique.blamed().folded()]
    },
    title: |name, change| {
        let verdict = VERDICTS.into_iter().skip(1).find(|(value, _)| *value == change.get("as"));
        html! { "Resolve " (named(&name, change)) @if let Some((_, words)) = verdict { " as " (words) } }
    },
    request: |Input { change, .. }| {
        let [verdict, technique] = ["as", "technique"].map(|field| change.get(field).to_owned());
        Ok(Request::ResolveAlert(ResolveAlertRequest { id: change.number()?, verdict, technique }))
    },
    preview: |trial| {
        let closed = html! { "The alert is closed, and everybody who was notified learns that." };
        Box::pin(about_alert(trial, vec![closed, html! { "Decisions stay in force." }]))
    },
};

pub(super) const SILENCE: Action = Action {
    place: Place::Alerts,
    fields: silence_fields,
    title: |_, change| {
        html! {
            "Notify nobody of "
            @if change.what.is_empty() { "any alert" } @else { "the alert " (text(kind_title(&change.what))) }
            @if let Some(host) = change.given("host") { " on " (text(&host)) }
            @if let Some(source) = change.given("source") { " from " (text(&source)) }
        }
    },
    request: |Input { change, what: kind, reason, seconds: for_seconds, .. }| {
        let (source, host) = (change.prefix("source")?, change.get("host").to_owned());
        if [&kind, &host, &source].iter().all(|text| text.is_empty()) {
            return Err(Wrong::at("", "choose an alert, a host or the attackers"));
        }
        Ok(Request::SilenceAlerts(SilenceAlertsRequest { kind, source, host, for_seconds, reason }))
    },
    preview: |trial| {
        // The cluster's notes name a host or a kind that it does not know.
        if trial.preview.notes.is_empty() {
            Words::effect(
                "Nobody is notified of these alerts meanwhile. They are still recorded, and listed here.",
            )
            .ready()
        } else {
            Words { warnings: vec![html! { "As it is, this would silence nothing." }], ..Words::default() }
                .ready()
        }
    },
};

pub(super) const UNSILENCE: Action = Action {
    place: Place::Alerts,
    fields: no_fields,
    title: |_, _| html! { "Notify users again" },
    request: |input| Ok(Request::EndSilence(EndSilenceRequest { id: input.change.number()? })),
    preview: |trial| Box::pin(unsilence(trial)),
};

/// Names one alert by its number, and several by their count.
fn named(name: &Html, change: &Change) -> Html {
    html! { @if !change.what.is_empty() { "alert " } (name) }
}

fn silence_fields(_: &Change, _: &Known) -> Vec<Field> {
    let attacks = Kind::BUILT_IN.iter().map(|kind| (kind.name(), kind_title(kind.name())));
    let problems = alert::Problem::ALL.iter().map(|problem| (problem.kind, problem.kind));
    vec![
        Field::choice("what", "Alert", [("", "any")].into_iter().chain(attacks).chain(problems)),
        Field::text("host", "Host").hint("Empty: all."),
        Field::text("source", "Attackers").hint("An address or a network. Empty: all."),
        Field::duration(DURATIONS),
        Field::reason(),
    ]
}

async fn unsilence(Trial { visitor, change, .. }: Trial<'_>) -> Result<Words, Problem> {
    let silences = visitor.silences().await?;
    let silence = silences.iter().find(|silence| silence.id.to_string() == change.what.trim());
    let silence = silence.filter(|silence| !silence.reason.is_empty());
    let reason = silence.map(|silence| html! { " It was silenced because: " (text(&silence.reason)) });
    Ok(Words {
        effects: vec![html! { "Users are notified again." (reason.unwrap_or_default()) }],
        ..Words::default()
    })
}

async fn about_alert(Trial { visitor, change, .. }: Trial<'_>, effects: Vec<Html>) -> Result<Words, Problem> {
    let id = change.what.trim().parse().unwrap_or_default();
    let alert = visitor.alert(id).await?.alert;
    let alert = alert.ok_or_else(|| Problem::Refused(format!("there is no alert {id}")))?;
    let details = html! { p.quiet { "The alert: " (text(&alert_title(&alert))) } };
    let mut words = Words { effects, details, ..Words::default() };
    if let Some(person) = alert.acknowledged_by.filter(|person| *person != visitor.name) {
        words.warnings.push(html! { (text(&person)) " takes care of it already." });
    }
    Ok(words)
}
