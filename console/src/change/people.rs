//! Changes about who may sign in.

use super::{
    Field,
    action::{Action, Input, PendingWords, Trial, Words, no_fields},
};
use crate::{
    parts::{Place, counted},
    problem::Problem,
    untrusted::text,
};
use maud::{Html, html};
use netguard_proto::{
    json::Person,
    v1::{EndSessionsRequest, RemovePersonRequest, SetPersonRequest, preview_request::Change as Request},
};

const ROLES: [(&str, &str); 3] = [
    ("admin:viewer", "viewer: sees everything"),
    ("admin:operator", "operator: also blocks and allows"),
    ("admin:owner", "owner: also changes the policy and users"),
];

pub(super) const ADD: Action = Action {
    place: Place::People,
    fields: |_, _| vec![Field::subject("Name"), Field::choice("as", "Role", ROLES)],
    title: |name, change| {
        html! { "Add " @if change.what.is_empty() { "a user" } @else { (name) } " as " (role(change)) }
    },
    request: |input| {
        let role = input.change.get("as").to_owned();
        Ok(Request::SetPerson(SetPersonRequest { add: true, link: true, role, ..unchanged(input) }))
    },
    preview: |_| {
        Words::effect("You get a link with which they sign in once, within an hour, and choose a password.")
            .ready()
    },
};

pub(super) const LINK: Action = Action {
    place: Place::People,
    fields: no_fields,
    title: |name, _| html! { "Send " (name) " a new sign-in link" },
    request: |input| Ok(Request::SetPerson(SetPersonRequest { link: true, ..unchanged(input) })),
    preview: |trial| {
        about_person(trial, |name, person, words| {
            words.effects.push(
                html! { "You get a link that works once, within an hour. An earlier link stops working." },
            );
            words.effects.push(html! { "With it, " (name) " can choose a new password." });
            if person.has_second_factor {
                words.effects.push(html! { "The second factor stays: the link works only with a code." });
            }
        })
    },
};

pub(super) const REMOVE_SECOND_FACTOR: Action = Action {
    place: Place::People,
    fields: no_fields,
    title: |name, _| html! { "Remove the second factor of " (name) },
    request: |input| {
        Ok(Request::SetPerson(SetPersonRequest { remove_second_factor: true, ..unchanged(input) }))
    },
    preview: |trial| {
        about_person(trial, |name, _, words| {
            words.effects.push(
                html! { "The password alone signs in. The app's codes and all recovery codes stop working." },
            );
            words.warnings.push(html! { "Make sure that the request is from " (name) ": somebody who stole the password would send it too." });
        })
    },
};

pub(super) const SET_ROLE: Action = Action {
    place: Place::People,
    fields: |_, known| vec![Field::choice("as", "Role", ROLES).initially(&known.role).blamed()],
    title: |name, change| html! { "Make " (name) " " (role(change)) },
    request: |input| {
        Ok(Request::SetPerson(SetPersonRequest {
            role: input.change.get("as").to_owned(),
            ..unchanged(input)
        }))
    },
    preview: |trial| {
        about_person(trial, |name, person, words| {
            let before = person.role.trim_start_matches("admin:");
            words.effects.push(html! { "Until now: " (text(before)) ". It takes effect within 5 seconds, also where " (name) " is signed in." });
        })
    },
};

pub(super) const DISABLE: Action = Action {
    place: Place::People,
    fields: no_fields,
    title: |name, _| html! { "Disable the account of " (name) },
    request: |input| Ok(Request::SetPerson(SetPersonRequest { disabled: Some(true), ..unchanged(input) })),
    preview: |trial| about_person(trial, |_, person, words| words.effects.push(signed_out(person))),
};

pub(super) const ENABLE: Action = Action {
    place: Place::People,
    fields: no_fields,
    title: |name, _| html! { "Enable the account of " (name) " again" },
    request: |input| Ok(Request::SetPerson(SetPersonRequest { disabled: Some(false), ..unchanged(input) })),
    preview: |trial| {
        about_person(trial, |name, _, words| words.effects.push(html! { (name) " can sign in again." }))
    },
};

pub(super) const REMOVE: Action = Action {
    place: Place::People,
    fields: no_fields,
    title: |name, _| html! { "Remove " (name) },
    request: |input| {
        Ok(Request::RemovePerson(RemovePersonRequest { name: input.what, ..RemovePersonRequest::default() }))
    },
    preview: |trial| {
        about_person(trial, |name, person, words| {
            words.effects.push(signed_out(person));
            words.warnings.push(html! { "The audit trail keeps what " (name) " did." });
        })
    },
};

pub(super) const SIGN_OUT: Action = Action {
    place: Place::People,
    fields: no_fields,
    title: |name, _| html! { "Sign " (name) " out everywhere" },
    request: |input| {
        Ok(Request::EndSessions(EndSessionsRequest { name: input.what, ..EndSessionsRequest::default() }))
    },
    preview: |trial| {
        about_person(trial, |_, person, words| {
            let sessions = counted(person.session_count, "session");
            words
                .effects
                .push(html! { "Signed out within 5 seconds: " (sessions) ". API tokens go on working." });
        })
    },
};

fn role(change: &super::Change) -> Html {
    text(change.get("as").trim_start_matches("admin:"))
}

/// Returns the request that leaves an account as it is.
fn unchanged(input: Input<'_>) -> SetPersonRequest {
    SetPersonRequest { name: input.what, ..SetPersonRequest::default() }
}

/// Finds the person of a change. `describe` gets the name and the account, and adds what happens.
fn about_person(trial: Trial<'_>, describe: fn(Html, &Person, &mut Words)) -> PendingWords<'_> {
    Box::pin(async move {
        let name = trial.change.what.trim();
        let person = trial.visitor.people(name).await?.people.into_iter().next();
        let person = person.ok_or_else(|| Problem::Refused(format!("there is no {name}")))?;
        let mut words = Words { name: name.to_owned(), ..Words::default() };
        describe(text(name), &person, &mut words);
        Ok(words)
    })
}

fn signed_out(person: &Person) -> Html {
    let (sessions, tokens) =
        (counted(person.session_count, "session"), counted(person.token_count, "API token"));
    html! { (sessions) " and " (tokens) " stop working within 5 seconds." }
}
