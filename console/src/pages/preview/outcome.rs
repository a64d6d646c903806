//! What a change would do, as the cluster finds out without doing it.

use super::seen::{SeenOutcome, digest_of};
use crate::{
    change::{Act, Change, Field, Known, Trial, Words, Wrong},
    parts::{Enforcement, Moment, Tone, affected_peers, badge, counted, decisions_table, prose},
    problem::Problem,
    queries::first_hosts,
    session::Visitor,
};
use maud::{Html, html};
use netguard_proto::{
    json::{Preview, PreviewedDecisions},
    v1::preview_request::Change as Request,
};

/// What a person should know before making a change.
#[derive(Default)]
pub(super) struct Outcome {
    /// The request that was tried, with its id. `None`: the fields make none.
    pub(super) request: Option<(Request, [u8; 16])>,
    preview: Preview,
    words: Words,
    enforcement: Enforcement,
    undo: Option<Change>,
}

impl Outcome {
    /// Has the cluster find out what a change would do. `id` is that of the request that will make it.
    pub(super) async fn of(
        visitor: &Visitor,
        change: &Change,
        known: &Known,
        id: [u8; 16],
        with_words: bool,
    ) -> Result<Self, Problem> {
        let request = match change.request(known, visitor.now) {
            Ok(request) => request,
            Err(wrong) => {
                return Ok(Self {
                    words: Words { wrong: Some(wrong), ..Words::default() },
                    ..Self::default()
                });
            }
        };
        let mut outcome = Self::default();
        match outcome.find(visitor, change, known, (&request, &id), with_words).await {
            // The subject of a change can also disappear between the calls.
            Err(Problem::Refused(why)) => outcome.preview.refused = Some(why),
            found => found?,
        }
        Ok(Self { request: Some((request, id)), ..outcome })
    }

    async fn find(
        &mut self,
        visitor: &Visitor,
        change: &Change,
        known: &Known,
        (request, id): (&Request, &[u8]),
        with_words: bool,
    ) -> Result<(), Problem> {
        let mut found = visitor.preview(request.clone(), id).await?;
        self.undo = found.undo.take().and_then(|undo| Change::from_request(undo.change?));
        self.preview = Preview::from(found);
        if matches!(change.act, Act::AddPerson | Act::LinkPerson) {
            // The link is created with the change, and the dialog says so in its own words.
            self.preview.notes.clear();
        }
        if with_words && self.preview.refused.is_none() {
            let words = (change.act.action().preview)(Trial {
                visitor,
                change,
                known,
                request,
                preview: &self.preview,
            });
            let (words, (_, hosts)) = tokio::try_join!(words, visitor.hosts(first_hosts(0)))?;
            (self.words, self.enforcement) = (words, Enforcement(hosts));
        }
        Ok(())
    }

    /// Returns what people call the subject of the change, or an empty text.
    pub(super) fn name(&self) -> &str {
        &self.words.name
    }

    fn refusal(&self) -> Option<&str> {
        self.words.wrong.as_ref().map(|wrong| wrong.why.as_str()).or(self.preview.refused.as_deref())
    }

    pub(super) fn is_refused(&self) -> bool {
        self.refusal().is_some()
    }

    /// Returns the field at which the refusal is shown, with the refusal.
    pub(super) fn wrong_at<'a>(
        &'a self,
        fields: &'a [Field],
        change: &Change,
    ) -> Option<(&'a Field, &'a str)> {
        let is_meant = |field: &&Field| match &self.words.wrong {
            Some(Wrong { field: name, .. }) => field.name == *name,
            None => field.is_blamed && !change.get(field.name).is_empty(),
        };
        fields.iter().find(is_meant).zip(self.refusal())
    }

    pub(super) fn has_effect(&self) -> bool {
        !self.is_refused() && !self.preview.unchanged
    }

    /// Returns whether the same form was sent before, and its change was made.
    pub(super) fn is_repeated(&self) -> bool {
        self.preview.repeated
    }

    /// Returns a text that stays the same as long as the change would have the same outcome.
    pub(super) fn fingerprint(&self) -> String {
        digest_of(&format!("{}{}", self.preview.fingerprint, self.refusal().unwrap_or_default()))
    }

    pub(super) fn as_seen(&self) -> SeenOutcome {
        let (name, undo) = (self.words.name.clone(), self.undo.clone());
        SeenOutcome { fingerprint: self.fingerprint(), has_effect: self.has_effect(), name, undo }
    }

    /// Returns the outcome as a row of a table.
    pub(super) fn row(&self, change: &Change) -> Html {
        let (tone, word) = match (self.is_refused(), self.has_effect()) {
            (true, _) => (Tone::Bad, "refused"),
            (_, true) => (Tone::Good, "possible"),
            _ => (Tone::Neutral, "unchanged"),
        };
        html! { tr { th scope="row" { (change.title(self.name())) } td { (badge(tone, word)) } td.grows { (self.brief()) } } }
    }

    pub(super) fn brief(&self) -> Html {
        html! {
            @if let Some(why) = self.refusal() { (prose(why)) "." }
            @else if !self.has_effect() { "It is like that already." }
            @else {
                @for effect in &self.words.effects { (effect) " " }
                @for note in &self.preview.notes { (prose(note)) " " }
                @for warning in &self.words.warnings { div.warning { strong { "! " } (warning) } }
                (self.words.details)
            }
        }
    }

    /// Returns the outcome of a single change.
    pub(super) fn explain(&self, now: Moment) -> Html {
        let Self { preview, words, .. } = self;
        if let Some(why) = self.refusal() {
            return html! { p.problem.capital { (prose(why)) "." } };
        }
        html! {
            @if !self.has_effect() { p.hint { "Everything is like that already, so there is nothing to do." } }
            ul.lines.effects {
                @for effect in words.effects.iter().filter(|_| self.has_effect()) { li { span.good aria-hidden="true" { "✓ " } (effect) } }
                @for warning in &words.warnings { li { strong.warning { "! " } (warning) } }
                @for note in &preview.notes { li.capital { (prose(note)) } }
            }
            (words.details)
            (self.decisions("It ends", &preview.ended, now))
            (self.decisions("In force besides, and unchanged", &preview.staying, now))
            @if let Some(peers) = &preview.affected {
                h2 { "Who else uses it" }
                (affected_peers(peers, now))
            }
        }
    }

    fn decisions(&self, fate: &str, list: &PreviewedDecisions, now: Moment) -> Html {
        let listed = list.decisions.len();
        let caption = html! {
            (fate) ": " (counted(list.count, "decision"))
            @if list.count > listed as u64 { ", of which these are " (listed) }
        };
        html! {
            @if list.count > 0 { (decisions_table(&caption, &list.decisions, &self.enforcement, now)) }
        }
    }
}
