//! All that the dialog needs for one act: its fields, its request, its words and its preview.

use super::{Change, Field, Known, Wrong};
use crate::{
    parts::{Moment, Place},
    problem::Problem,
    session::Visitor,
};
use maud::{Html, html};
use netguard_proto::{json::Preview, v1::preview_request::Change as Request};
use std::{future::ready, pin::Pin};

/// What an act is called, what a person fills in, what the cluster gets for it, and what its preview says.
pub(crate) struct Action {
    /// The entry of the menu to which it belongs.
    pub(crate) place: Place,
    /// Returns the fields of its form. Without one for `what`, the subject is fixed.
    pub(super) fields: fn(&Change, &Known) -> Vec<Field>,
    /// Returns it as an instruction about the subject with this name, without its duration.
    pub(super) title: fn(Html, &Change) -> Html,
    /// Returns the request for the cluster. Its preview gets the same one.
    pub(super) request: fn(Input<'_>) -> Result<Request, Wrong>,
    /// Puts what the cluster found out into words.
    pub(crate) preview: fn(Trial<'_>) -> PendingWords<'_>,
}

pub(super) fn no_fields(_: &Change, _: &Known) -> Vec<Field> {
    Vec::new()
}

pub(super) fn only_reason(_: &Change, _: &Known) -> Vec<Field> {
    vec![Field::reason()]
}

/// A change with its parameters as requests take them.
pub(super) struct Input<'a> {
    pub(super) change: &'a Change,
    pub(super) known: &'a Known,
    pub(super) what: String,
    pub(super) reason: String,
    /// The duration. 0: none is given.
    pub(super) seconds: u64,
    pub(super) now: Moment,
}

/// A change, and what the cluster found out about it.
#[derive(Clone, Copy)]
pub(crate) struct Trial<'a> {
    pub(crate) visitor: &'a Visitor,
    pub(crate) change: &'a Change,
    pub(crate) known: &'a Known,
    pub(crate) request: &'a Request,
    pub(crate) preview: &'a Preview,
}

pub(crate) type PendingWords<'a> = Pin<Box<dyn Future<Output = Result<Words, Problem>> + Send + 'a>>;

/// An outcome in the words of its dialog.
#[derive(Default)]
pub(crate) struct Words {
    /// What people call the subject of the change. Empty: as the change names it.
    pub(crate) name: String,
    /// What happens, a sentence each.
    pub(crate) effects: Vec<Html>,
    /// What else the person should think of.
    pub(crate) warnings: Vec<Html>,
    /// Tables and lists that follow.
    pub(crate) details: Html,
    /// Why the dialog does not make the change, although the cluster would.
    pub(crate) wrong: Option<Wrong>,
}

impl Words {
    pub(super) fn effect(sentence: &str) -> Self {
        Self { effects: vec![html! { (sentence) }], ..Self::default() }
    }

    /// Returns the outcome as the cluster describes it.
    pub(super) fn of_cluster(Trial { preview, .. }: Trial<'_>) -> PendingWords<'_> {
        let effects = vec![html! { "Then " (crate::parts::prose(&preview.outcome)) "." }];
        Self { effects, ..Self::default() }.ready()
    }

    /// Returns words for which no further call is needed.
    pub(super) fn ready(self) -> PendingWords<'static> {
        Box::pin(ready(Ok(self)))
    }
}
