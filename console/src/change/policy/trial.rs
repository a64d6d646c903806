//! What a new policy would change: its settings, and the decisions on the traffic of the last day.

use super::settings_changed;
use crate::{
    change::{Trial, Words},
    parts::{Column, Moment, Tone, actor, badge, counted, explain_link, prose, setting_changes, table},
    problem::Problem,
    untrusted::text,
};
use maud::{Html, html};
use netguard_proto::v1::{
    PolicyTrial, TestPolicyRequest, TestPolicyResponse, preview_request::Change as Request,
};
use std::time::Duration;

/// Evidence that the new policy is tried on, and the longest wait for that.
const EVIDENCE_SECONDS: u64 = 86_400;
const TEST_TIMEOUT: Duration = Duration::from_secs(60);
/// Decisions that the dialog lists.
const MAX_LISTED: usize = 50;

fn new_policy(request: &Request) -> &str {
    if let Request::ApplyPolicy(request) = request { &request.yaml } else { "" }
}

/// Lists the settings that change, and says what becomes of those that somebody else has changed meanwhile.
pub(in crate::change) fn of_settings(Trial { known, request, .. }: Trial<'_>) -> Words {
    let (base, current) = (&known.policies.base, &known.policies.current);
    let own = settings_changed(&current.yaml, new_policy(request));
    let warnings = settings_changed(&base.yaml, &current.yaml).into_iter().map(|theirs| {
        let is_overwritten = own.iter().any(|it| it.setting == theirs.setting);
        html! {
            code { (text(&theirs.setting)) } " was changed meanwhile, in a version by " (actor(&current.applied_by)) ". "
            @if is_overwritten { strong { "You would overwrite that." } } @else { "That change stays." }
        }
    });
    let details = html! { @if !own.is_empty() { (setting_changes(&own)) } };
    Words { warnings: warnings.collect(), details, ..Words::default() }
}

pub(super) async fn on_past_traffic(trial: Trial<'_>) -> Result<Words, Problem> {
    let (words, visitor) = (of_settings(trial), trial.visitor);
    if trial.preview.unchanged {
        return Ok(words);
    }
    let yaml = new_policy(trial.request).to_owned();
    let request = TestPolicyRequest { yaml, since_seconds: EVIDENCE_SECONDS, ..TestPolicyRequest::default() };
    let mut cluster = visitor.console.cluster.as_person_within(TEST_TIMEOUT, &visitor.credential);
    let details = html! {
        (words.details)
        h2 { "On past traffic" }
        @match cluster.test_policy(request).await {
            Ok(tested) => (decisions(tested.get_ref(), visitor.now)),
            Err(status) => p.note { "This could not be tried out: " (prose(status.message())) "." },
        }
    };
    Ok(Words { details, ..words })
}

/// Compares the decisions of both policies on the evidence that the coordinators have.
fn decisions(tested: &TestPolicyResponse, now: Moment) -> Html {
    const COLUMNS: [Column; 3] =
        [Column::new("Source", "", ""), Column::new("Decision", "", ""), Column::new("Why", "", "grows")];
    let count = |effect: &str| tested.trials.iter().filter(|trial| trial.effect == effect).count();
    let changed: Vec<&PolicyTrial> = tested.trials.iter().filter(|trial| trial.effect != "kept").collect();
    let summary = html! {
        "With the evidence "
        @if tested.reaches_back_to > 0 { "since " (now.minute(tested.reaches_back_to)) } @else { "that coordinators have in memory" }
        ": " (counted(count("gained"), "new decision")) ", " (count("lost")) " fewer, " (count("kept")) " as now."
        @if changed.len() > MAX_LISTED { " These are the first " (MAX_LISTED) "." }
    };
    let rows = html! { @for trial in changed.iter().take(MAX_LISTED) { (row(trial)) } };
    html! {
        p { (summary) }
        @if !tested.silent.is_empty() {
            p.note { (counted(tested.silent.len(), "coordinator")) " did not answer, so evidence that only they have is missing." }
        }
        @if !changed.is_empty() { (table(&html! { span.hidden { "Decisions that differ" } }, &COLUMNS, None, &rows)) }
    }
}

fn row(trial: &PolicyTrial) -> Html {
    let verb = if trial.simulated { format!("simulated {}", trial.verb) } else { trial.verb.clone() };
    let (tone, words) = match trial.effect.as_str() {
        "gained" => (if trial.simulated { Tone::Neutral } else { Tone::Bad }, format!("new: {verb}")),
        "spared" => (Tone::Good, "spared".to_owned()),
        _ => (Tone::Neutral, format!("no longer: {verb}")),
    };
    let source = trial.target.split(' ').next().unwrap_or_default();
    // Proof and log lines follow the first parenthesis, and the page of the source has them.
    let why = trial.reason.split(" (").next().unwrap_or_default();
    html! {
        tr {
            th scope="row" { a href=(explain_link(source)) { (text(&trial.target)) } }
            td { (badge(tone, &words)) }
            td.grows { (text(why)) }
        }
    }
}
