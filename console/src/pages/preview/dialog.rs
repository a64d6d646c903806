//! A dialog: the changes that its form stands for, and its page.

use super::{
    form,
    outcome::Outcome,
    seen::{Seen, digest_of},
};
use crate::{
    change::{Act, Change, Control, Field, Known},
    parts::{Column, DECISIONS, MAX_SELECTED, Place, counted, host_link, link, page, table},
    problem::Problem,
    session::Visitor,
};
use axum::response::{IntoResponse as _, Response};
use http::StatusCode;
use maud::{Html, html};
use serde::de::DeserializeOwned;
use std::collections::HashSet;

pub(super) const COLUMNS: [Column; 3] =
    [Column::new("Change", "", ""), Column::new("Outcome", "", ""), Column::new("Details", "", "grows")];

/// The parameters of an address or a form. `what` can occur several times.
pub(super) struct Parameters(pub(super) Vec<(String, String)>);

impl Parameters {
    pub(super) fn get(&self, name: &str) -> &str {
        self.0.iter().find(|(known, _)| known == name).map_or("", |(_, value)| value)
    }

    /// Reads those whose names are wanted.
    pub(super) fn parse<T: DeserializeOwned>(&self, is_wanted: fn(&str) -> bool) -> Result<T, Problem> {
        let wanted = self.0.iter().filter(|(name, _)| is_wanted(name));
        let text = form_urlencoded::Serializer::new(String::new()).extend_pairs(wanted).finish();
        serde_urlencoded::from_str(&text).map_err(|_| Problem::NotFound)
    }
}

pub(super) struct Dialog<'a> {
    pub(super) visitor: &'a Visitor,
    /// What all its changes have in common. With several subjects, it has none.
    pub(super) common: Change,
    /// One for each subject.
    pub(super) changes: Vec<Change>,
    fields: Vec<Field>,
    known: Known,
    /// The digest of the state with which the fields began.
    opened: String,
}

impl<'a> Dialog<'a> {
    pub(super) async fn read(
        visitor: &'a Visitor,
        parameters: &Parameters,
        policy_version: u64,
    ) -> Result<Self, Problem> {
        let mut common: Change = parameters.parse(|name| name != "what")?;
        let mut subjects: Vec<&str> =
            parameters.0.iter().filter(|(name, _)| name == "what").map(|(_, it)| it.trim()).collect();
        let mut distinct = HashSet::new();
        subjects.retain(|what| distinct.insert(*what));
        match subjects.as_slice() {
            [] => {}
            [only] => (*only).clone_into(&mut common.what),
            all if all.len() <= MAX_SELECTED && noun(common.act).is_some() => {}
            _ => {
                return Err(Problem::Refused(format!(
                    "Only up to {MAX_SELECTED} addresses or alerts can be changed at once"
                )));
            }
        }
        let known = Known::read(visitor, &common, policy_version).await?;
        let mut fields = common.fields(&known);
        fields.retain(|field| field.name != "what" || subjects.len() < 2);
        let common = common.limited_to(&fields);
        let about = |what: &&str| {
            let mut change = common.clone();
            (*what).clone_into(&mut change.what);
            // A row stands for the decisions about exactly its source.
            change.limited_to(&change.fields(&known))
        };
        let changes =
            if subjects.len() < 2 { vec![common.clone()] } else { subjects.iter().map(about).collect() };
        let opened = Some(parameters.get("opened"))
            .filter(|it| !it.is_empty())
            .map_or_else(|| digest_of(&known.state()), str::to_owned);
        Ok(Self { visitor, common, changes, fields, known, opened })
    }

    /// Returns the digest of all values. No preview shows the reason, so it may be typed after the last one.
    pub(super) fn digest(&self) -> String {
        let changes: Vec<_> = self.changes.iter().map(|change| change.clone().with("reason", "")).collect();
        digest_of(&format!("{changes:?}"))
    }

    /// Has the cluster try each change. `request` is the id of the first, and the others follow it.
    pub(super) async fn outcomes(&self, request: u128, with_words: bool) -> Result<Vec<Outcome>, Problem> {
        let mut outcomes = Vec::new();
        for (change, number) in self.changes.iter().zip(0..) {
            let id = request.wrapping_add(number).to_be_bytes();
            outcomes.push(Outcome::of(self.visitor, change, &self.known, id, with_words).await?);
        }
        Ok(outcomes)
    }

    /// Returns the page with the form and the preview of its values. A notice says why the button had no effect.
    pub(super) async fn show(&self, notice: Option<Html>) -> Result<Response, Problem> {
        let (visitor, request) = (self.visitor, rand::random());
        let outcomes = self.outcomes(request, true).await?;
        let seen = Seen {
            request,
            fields: self.digest(),
            policy_version: self.known.policy_version(),
            outcomes: outcomes.iter().map(Outcome::as_seen).collect(),
        };
        let (effective, single) = (outcomes.iter().filter(|it| it.has_effect()).count(), only(&outcomes));
        let title = |number| {
            single.map_or_else(|| self.title_of(number), |outcome| self.common.title(outcome.name()))
        };
        let marked = single.and_then(|outcome| outcome.wrong_at(&self.fields, &self.common));
        // An empty field is no mistake before the person has pressed the button.
        let is_early = notice.is_none()
            && marked.is_some_and(|(field, _)| !field.is_folded && self.common.get(field.name).is_empty());
        let has_input = self.fields.iter().any(|field| field.control != Control::Hidden);
        let main = html! {
            form.change method="post" action="/ui/preview" novalidate autocomplete="off" {
                h1 data-follows="title" { (title(outcomes.len())) small.below { " Nothing has been changed yet." } }
                input type="hidden" name="act" value=(self.common.act.name());
                input type="hidden" name="opened" value=(self.opened);
                @if self.fields.iter().all(|field| field.name != "what") {
                    @for change in &self.changes { input type="hidden" name="what" value=(change.what); }
                }
                (form::fields(&self.fields, &self.common, marked.filter(|_| !is_early)))
                div.outcome data-follows="outcome" aria-live="polite" {
                    (seen.seal(visitor)?)
                    @match (single, marked) {
                        (_, Some((field, _))) if is_early => p.hint { "The preview appears when \"" (field.label) "\" is filled in." },
                        (_, Some(_)) => p.hint { "The preview appears when the marked field is corrected." },
                        (Some(outcome), None) => (outcome.explain(visitor.now)),
                        (None, _) => (self.list(&outcomes, effective)),
                    }
                }
                div.closing {
                    div data-follows="notice" role="alert" {
                        @if let Some(notice) = &notice { p.note { (notice) } }
                        @if self.opened != digest_of(&self.known.state()) {
                            p.note { "Somebody else has changed this since you opened the dialog. Your fields would overwrite that." }
                        }
                    }
                    p.actions {
                        @if has_input || effective > 0 { button.primary data-follows="button" { (title(effective)) } }
                        a.button href=(self.back()) data-closes { "Cancel" }
                    }
                }
            }
        };
        let is_refused = outcomes.iter().all(Outcome::is_refused) && !is_early;
        let status = if is_refused { StatusCode::UNPROCESSABLE_ENTITY } else { StatusCode::OK };
        Ok((status, self.page("Preview", &main)).into_response())
    }

    pub(super) fn page(&self, title: &str, main: &Html) -> Html {
        page(self.visitor, self.common.act.action().place, title, "", &html! { section { (main) } })
    }

    /// Returns a number of its changes as an instruction, such as "Block 3 addresses for 4 hours".
    fn title_of(&self, number: usize) -> Html {
        self.common.title(&counted(number, noun(self.common.act).unwrap_or("change")))
    }

    fn list(&self, outcomes: &[Outcome], effective: usize) -> Html {
        let refused = outcomes.iter().filter(|outcome| outcome.is_refused()).count();
        let caption = html! { (effective) " of " (outcomes.len()) " would be done" @if refused > 0 { ", " (refused) " refused" } };
        let rows =
            html! { @for (change, outcome) in self.changes.iter().zip(outcomes) { (outcome.row(change)) } };
        table(&caption, &COLUMNS, None, &rows)
    }

    /// Returns the page from which people come to it.
    pub(super) fn back(&self) -> String {
        let Change { act, what, .. } = &self.common;
        match act.action().place {
            Place::Decisions if what.is_empty() || *act == Act::Undo => DECISIONS.to_owned(),
            Place::Decisions => link("/ui/explain", &[("what", what)]),
            Place::Hosts if matches!(act, Act::PauseCapture | Act::ResumeCapture | Act::LabelHost) => {
                host_link(what)
            }
            place => place.address().to_owned(),
        }
    }
}

pub(super) const fn only<T>(all: &[T]) -> Option<&T> {
    if let [only] = all { Some(only) } else { None }
}

/// Returns what the subjects of an act are called, if it can have several.
const fn noun(act: Act) -> Option<&'static str> {
    match act {
        Act::Block | Act::Throttle | Act::Prolong | Act::Unblock | Act::Allow | Act::Disallow => {
            Some("address")
        }
        Act::Acknowledge | Act::Resolve => Some("alert"),
        Act::Undo => Some("change"),
        _ => None,
    }
}
