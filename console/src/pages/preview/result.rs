//! Carries out the changes of a dialog, and says what became of each.

use super::{
    dialog::{COLUMNS, Dialog, only},
    outcome::Outcome,
    seen::{Seen, SeenOutcome},
};
use crate::{
    change::{Act, Change, Done},
    parts::{Tone, badge, counted, link, prose, table},
    problem::Problem,
    session::Visitor,
};
use axum::response::{IntoResponse as _, Response};
use maud::{Html, html};

/// What became of a change.
enum Fate {
    Done(Box<Done>),
    /// It was refused, or would have had no effect.
    NotDone(Html),
}

/// Makes the changes one after the other, and returns the page with their results.
pub(super) async fn carry_out(
    mut dialog: Dialog<'_>,
    seen: &Seen,
    outcomes: Vec<Outcome>,
) -> Result<Response, Problem> {
    let mut fates = Vec::new();
    for (seen, outcome) in seen.outcomes.iter().zip(outcomes) {
        match make(dialog.visitor, seen, outcome).await {
            Ok(fate) => fates.push(fate),
            Err(problem) => return Ok(not_confirmed(&dialog, &problem)),
        }
    }
    let results: Vec<_> = dialog.changes.iter().zip(&seen.outcomes).zip(&fates).collect();
    let undo: Vec<Change> =
        results.iter().rev().filter_map(|((_, seen), fate)| undo_of(seen, fate)).collect();
    let main = match only(&results) {
        Some((_, Fate::NotDone(why))) => {
            return dialog.show(Some(html! { "Nothing has been changed: " (why) })).await;
        }
        Some(((change, seen), Fate::Done(done))) => {
            if let Some((name, why)) = &done.failed_test {
                dialog.common = dialog.common.clone().with("replaces", name);
                dialog.changes = vec![dialog.common.clone()];
                let notice = html! {
                    "The channel is stored, but its test failed: " (why) ". Correct it here, or "
                    a href=(Change::new(Act::RemoveChannel, name).preview_link()) { "remove it" } "."
                };
                return dialog.show(Some(notice)).await;
            }
            html! {
                h1 { "Done: " (change.title(&seen.name)) }
                p.done.lines-kept role="status" { @for line in done.outcome.lines() { (prose(line)) "\n" } }
                @for note in &done.notes { p.note.capital { (prose(note)) } }
                (done.secret)
            }
        }
        _ => {
            let done = fates.iter().filter(|fate| matches!(fate, Fate::Done(_))).count();
            let rows =
                html! { @for ((change, seen), fate) in &results { (row(&change.title(&seen.name), fate)) } };
            html! {
                h1 { "Done: " (done) " of " (counted(fates.len(), "change")) }
                (table(&html! { "What became of each" }, &COLUMNS, None, &rows))
            }
        }
    };
    let main = html! {
        div data-result {
            (main)
            p.actions {
                @if let Some(address) = undo_link(&undo) { a.button href=(address) { "Undo …" } }
                a.button.primary href=(dialog.back()) data-closes { "Close" }
            }
        }
    };
    Ok(dialog.page("Done", &main).into_response())
}

/// Errors: the cluster did not answer, so the change may have been made.
async fn make(visitor: &Visitor, seen: &SeenOutcome, outcome: Outcome) -> Result<Fate, Problem> {
    // If the form was sent twice, the cluster returns the result of the first time.
    if !outcome.is_repeated() && seen.fingerprint != outcome.fingerprint() {
        return Ok(Fate::NotDone(html! { "Its outcome has changed since you looked." }));
    }
    let brief = outcome.brief();
    let Some((request, id)) = outcome.request.filter(|_| seen.has_effect) else {
        return Ok(Fate::NotDone(brief));
    };
    match Done::by(visitor, request, &id).await {
        Ok(done) => Ok(Fate::Done(Box::new(done))),
        Err(Problem::Refused(why) | Problem::Forbidden(why)) => {
            Ok(Fate::NotDone(html! { (prose(&why)) "." }))
        }
        Err(problem @ (Problem::Unavailable(_) | Problem::Failed(_))) => Err(problem),
        Err(problem) => Ok(Fate::NotDone(problem.explanation())),
    }
}

/// Returns the page for a change without an answer. Its status lets the script send the same request again.
fn not_confirmed(dialog: &Dialog<'_>, problem: &Problem) -> Response {
    let main = html! {
        h1 { "Not confirmed" }
        p.note role="alert" {
            "It is not known whether the change was made. Load this page again to find out: the change takes effect only once. "
            (problem.explanation())
        }
    };
    (problem.status(), dialog.page("Not confirmed", &main)).into_response()
}

fn undo_of(seen: &SeenOutcome, fate: &Fate) -> Option<Change> {
    match (seen.undo.clone()?, fate) {
        (undo, Fate::Done(done)) if undo.act == Act::Undo => {
            Some(Change::new(Act::Undo, done.log_index.to_string()))
        }
        (undo, Fate::Done(_)) => Some(undo),
        _ => None,
    }
}

/// Returns the address of the dialog that makes all these changes, which have the same act.
fn undo_link(undo: &[Change]) -> Option<String> {
    if let [single] = undo {
        return Some(single.preview_link());
    }
    let subjects = undo.iter().map(|change| ("what", change.what.as_str()));
    Some(link(
        "/ui/preview",
        &Vec::from_iter([("act", undo.first()?.act.name())].into_iter().chain(subjects)),
    ))
}

fn row(title: &Html, fate: &Fate) -> Html {
    let (tone, word, details) = match fate {
        Fate::Done(done) => (
            Tone::Good,
            "done",
            html! { (prose(&done.outcome)) "." @for note in &done.notes { " " (prose(note)) } },
        ),
        Fate::NotDone(why) => (Tone::Warning, "not done", why.clone()),
    };
    html! { tr { th scope="row" { (title) } td { (badge(tone, word)) } td.grows { (details) } } }
}
