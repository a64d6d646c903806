//! Who is notified of alerts: the channels, each with a test, and the silences.

use crate::{
    change::{Act, Change, send_test},
    parts::{Place, Tone, actor, badge, format_length, page, prose},
    problem::Problem,
    session::Visitor,
    untrusted::text,
};
use axum::{
    Form,
    response::{IntoResponse as _, Response},
};
use http::StatusCode;
use maud::{Html, html};
use netguard_proto::{
    json::{Channel, Channels, Silence},
    v1::ListChannelsRequest,
};
use serde::Deserialize;
use std::time::Duration;

#[derive(Debug, Deserialize)]
pub(in crate::pages) struct TestForm {
    channel: String,
}

/// Returns the channels and the silences side by side.
pub(super) async fn cards(visitor: &Visitor) -> Result<Html, Problem> {
    let mut cluster = visitor.cluster();
    let (listed, silences) = tokio::join!(cluster.list_channels(ListChannelsRequest {}), visitor.silences());
    let listed = listed.map(|listed| Channels::from(listed.into_inner())).map_err(Problem::from);
    let silences = silences?;
    Ok(html! {
        div.columns {
            section #channels data-part {
                div.head {
                    h2 { "Channels" }
                    @if visitor.is_owner() { a href=(Change::new(Act::AddChannel, "").preview_link()) { "Add a channel …" } }
                }
                @match &listed {
                    Err(problem) => { p.quiet { "They cannot be listed: " (problem.explanation()) } }
                    Ok(listed) => (channels(visitor, listed)),
                }
            }
            section #silences data-part {
                div.head {
                    h2 { "Silences" }
                    @if visitor.may_operate() { a href=(Change::new(Act::Silence, "").preview_link()) { "Add a silence …" } }
                }
                @if silences.is_empty() { p.empty { "No alert is silenced." } }
                ul.lines { @for entry in &silences { (silence(visitor, entry)) } }
            }
        }
    })
}

fn channels(visitor: &Visitor, listed: &Channels) -> Html {
    html! {
        @if listed.channels.is_empty() && listed.waiting.is_empty() {
            p.empty { "No channel gets alerts, so nobody is notified." }
        }
        ul.lines {
            @for known in &listed.channels { (channel(visitor, &known.name, &selection(known), known.added_by.is_some())) }
            @for name in &listed.waiting { (channel(visitor, name, &html! { "gets nothing until a relay takes it" }, true)) }
        }
    }
}

fn selection(channel: &Channel) -> Html {
    html! {
        @if let Some(why) = &channel.failed_test { (badge(Tone::Bad, "test failed")) " " (prose(why)) ". It " }
        "gets " @if channel.kinds.is_empty() { "alerts" } @else { (text(&channel.kinds.join(", "))) }
        @if !channel.severity.is_empty() { " from " (channel.severity) " up" }
        @if !channel.hosts.is_empty() { " on " (text(&channel.hosts.join(", "))) }
        @if channel.after_seconds > 0 {
            ", if nobody has acknowledged them for " (format_length(Duration::from_secs(channel.after_seconds)))
        }
    }
}

fn channel(visitor: &Visitor, name: &str, gets: &Html, is_added: bool) -> Html {
    html! {
        li.with-action {
            span { strong { (text(name)) } " " span.quiet { (gets) } }
            @if visitor.may_operate() {
                form.actions method="post" action="/ui/alerts/test" {
                    button name="channel" value=(name) { "Send a test" span.hidden { " to " (text(name)) } }
                    @if is_added && visitor.is_owner() {
                        a.button href=(Change::new(Act::RemoveChannel, name).preview_link()) { "Remove" span.hidden { " " (text(name)) } " …" }
                    }
                }
            }
        }
    }
}

fn silence(visitor: &Visitor, silence: &Silence) -> Html {
    html! {
        li.with-action {
            span {
                "Nobody is notified of "
                @match &silence.kind { Some(kind) => (text(kind)), None => "anything" }
                @if let Some(source) = &silence.source { " from " (text(source)) }
                @if let Some(host) = &silence.host { " on " (text(host)) }
                " until " (visitor.now.minute(silence.until_us)) ". "
                span.quiet { (actor(&silence.by)) @if !silence.reason.is_empty() { ": " (text(&silence.reason)) } }
            }
            @if visitor.may_operate() {
                a.button href=(Change::new(Act::Unsilence, silence.id.to_string()).preview_link()) { "End it …" }
            }
        }
    }
}

/// Sends a test message through a channel, and says whether its target has accepted it.
pub(in crate::pages) async fn test_channel(
    visitor: Visitor,
    Form(form): Form<TestForm>,
) -> Result<Response, Problem> {
    let (status, result) = match send_test(&visitor, &form.channel).await {
        Ok(outcome) => (StatusCode::OK, html! { p.done role="status" { (prose(&outcome)) } }),
        Err(Problem::Refused(why)) => (
            StatusCode::UNPROCESSABLE_ENTITY,
            html! { p.problem role="alert" { "The test failed: " (prose(&why)) } },
        ),
        Err(other) => return Err(other),
    };
    let main = html! {
        h1 { "Test of " (text(&form.channel)) }
        (result)
        p.actions { a.button.primary href="/ui/alerts#channels" { "Back to the alerts" } }
    };
    Ok((status, page(&visitor, Place::Alerts, "Test of a channel", "", &main)).into_response())
}
