//! Accepts a database of locations that differs much from the last one.

use super::action::{Action, Form, Words};
use crate::parts::Place;
use maud::html;
use netguard_proto::v1::{AcceptRangesRequest, preview_request::Change as Request};

pub(super) const ACCEPT: Action = Action {
    place: Place::Access,
    form: Form::SUBJECT,
    title: |source, _| html! { "Accept the new addresses of " (source) },
    request: |input| Ok(Request::AcceptRanges(AcceptRangesRequest { source: input.what })),
    preview: |_| Words::effect("All access rules take their addresses from the new database.").ready(),
};
