//! Who is notified of alerts: the channels, each with a test, and the silences.

use crate::{
    change::{Act, Change},
    parts::{Place, actor, format_length, page, prose},
    problem::Problem,
    session::Visitor,
    untrusted::text,
};
use axum::{
    Form,
    response::{IntoResponse as _, Response},
};
use http::StatusCode;
use maud::{Markup, html};
use netguard_proto::{
    convert,
    json::Silence,
    v1::{AlertRoute, ListChannelsRequest, TestChannelRequest},
};
use serde::Deserialize;
use std::time::Duration;

/// Longest wait for the result of a test. A coordinator waits 40 s for the relay.
const TEST_TIMEOUT: Duration = Duration::from_secs(50);

#[derive(Debug, Deserialize)]
pub(in crate::pages) struct TestForm {
    channel: String,
}

/// Returns the channels and the silences side by side.
pub(super) async fn cards(visitor: &Visitor) -> Result<Markup, Problem> {
    let mut cluster = visitor.cluster();
    let (channels, silences) =
        tokio::join!(cluster.list_channels(ListChannelsRequest {}), visitor.silences());
    let channels = channels.map(|listed| listed.into_inner().channels).map_err(Problem::from);
    let silences = silences?;
    Ok(html! {
        div.columns {
            section #channels data-part {
                h2 { "Channels" }
                @match &channels {
                    Err(problem) => { p.quiet { "They cannot be listed: " (problem.explanation()) } }
                    Ok(channels) => {
                        @if channels.is_empty() {
                            p.empty {
                                "No channel gets alerts, so nobody is notified. Add one to " code { "alerts" } " in "
                                code { "/etc/netguard/netguard.yaml" } " of a coordinator, or with Helm in " code { "relay.alerts" } "."
                            }
                        }
                        ul.lines { @for route in channels { (channel(visitor, route)) } }
                    }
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

fn channel(visitor: &Visitor, route: &AlertRoute) -> Markup {
    html! {
        li.with-action {
            span {
                strong { (text(&route.channel)) } " "
                span.quiet {
                    "gets " @if route.kinds.is_empty() { "alerts" } @else { (text(&route.kinds.join(", "))) }
                    @if let Some(lowest) = convert::severity(route.severity()) { " from " (lowest.name()) " up" }
                    @if !route.hosts.is_empty() { " on " (text(&route.hosts.join(", "))) }
                    @if route.after > 0 { ", if nobody has acknowledged them for " (format_length(Duration::from_micros(route.after))) }
                }
            }
            @if visitor.may_operate() {
                form method="post" action="/ui/alerts/test" {
                    button name="channel" value=(route.channel) { "Send a test" span.hidden { " to " (text(&route.channel)) } }
                }
            }
        }
    }
}

fn silence(visitor: &Visitor, silence: &Silence) -> Markup {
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
    let mut cluster = visitor.console.cluster.as_person_within(TEST_TIMEOUT, &visitor.credential);
    let tested = cluster.test_channel(TestChannelRequest { name: form.channel.clone() }).await;
    let (status, result) = match tested.map_err(Problem::from) {
        Ok(sent) => (StatusCode::OK, html! { p.done role="status" { (prose(&sent.into_inner().outcome)) } }),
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
