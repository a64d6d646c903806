//! Pauses and resumes the capture of a sensor.

use super::{
    Field,
    action::{Action, Input, Words, no_fields},
};
use crate::parts::Place;
use maud::html;
use netguard_proto::v1::{SetCaptureRequest, preview_request::Change as Request};

const DURATIONS: [(&str, &str); 4] =
    [("10m", "10 minutes"), ("1h", "1 hour"), ("4h", "4 hours"), ("1d", "1 day")];

pub(super) const PAUSE: Action = Action {
    place: Place::Hosts,
    fields: |_, _| vec![Field::duration(DURATIONS).initially("1h"), Field::reason()],
    title: |host, _| html! { "Pause the capture on " (host) },
    request: |input| Ok(request(input, true)),
    preview: |_| {
        let warnings = vec![html! { "Meanwhile, attacks in its packets are not detected." }];
        Words {
            warnings,
            ..Words::effect("The pause ends by itself. Logs are still read, and decisions stay in force.")
        }
        .ready()
    },
};

pub(super) const RESUME: Action = Action {
    place: Place::Hosts,
    fields: no_fields,
    title: |host, _| html! { "Resume the capture on " (host) },
    request: |input| Ok(request(input, false)),
    preview: |_| Words::effect("Its sensor opens the interfaces that its own settings select.").ready(),
};

fn request(Input { what: sensor, seconds, reason, .. }: Input<'_>, paused: bool) -> Request {
    Request::SetCapture(SetCaptureRequest { sensor, paused, seconds, reason })
}
