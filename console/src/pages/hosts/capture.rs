//! The capture of a host's sensor: its pause, and saving its packets.

use crate::{
    change::{Act, Change},
    operations::capture::Packets,
    parts::{Tone, actor, badge},
    problem::Problem,
    session::Visitor,
    untrusted::text,
};
use axum::{Form, response::Response};
use maud::{Html, html};
use netguard_proto::v1::{Agent, CapturePause};

/// Answers the form that saves packets.
pub(crate) async fn save(visitor: Visitor, Form(packets): Form<Packets>) -> Result<Response, Problem> {
    Ok(packets.download(visitor.cluster()).await?)
}

pub(super) fn card(visitor: &Visitor, sensor: &Agent, pauses: &[CapturePause]) -> Html {
    let pause = Change::new(Act::PauseCapture, &sensor.id);
    html! {
        h2 { "Capture" }
        @if let Some(paused) = pauses.iter().find(|pause| pause.sensor == sensor.id) {
            p {
                (badge(Tone::Warning, "paused")) " until " (visitor.now.minute(paused.until)) " by " (actor(&paused.by))
                @if !paused.reason.is_empty() { ": " (text(&paused.reason)) }
            }
            @if visitor.is_owner() { p.actions { a.button.primary href=(Change::new(Act::ResumeCapture, &sensor.id).preview_link()) { "Resume …" } } }
        } @else if !sensor.connected {
            p.empty { "Its sensor is not connected." }
        } @else if visitor.is_owner() {
            form.filter method="post" action="/ui/hosts/packets" {
                input type="hidden" name="name" value=(sensor.id);
                label { "Filter, as for tcpdump" input name="filter" placeholder="tcp port 443" maxlength="1024" spellcheck="false"; }
                label { "Seconds" input type="number" name="for_seconds" value="30" min="1" max="300" required; }
                button { "Save packets" }
                a.button href=(pause.preview_link()) { "Pause …" }
            }
            p.hint { "You get up to 16 MiB as a file for Wireshark, if the sensor's own settings allow it. Saving and pausing are audited." }
        } @else {
            p.empty { "It is not paused. Owners can pause it, and save packets." }
        }
    }
}
