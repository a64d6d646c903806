//! `watch`: prints events as they happen; `events`: finds those that have happened.
//!
//! Invariant: after the connection broke, it continues after the last event shown, at any coordinator that answers.

use crate::{
    Failure,
    cluster::{Cluster, Retry},
    escape,
    failure::{failure_from_status, is_unreachable},
    output::{Format, Output, json, limit_or_all, yaml},
};
use netguard_core::event::{Event as KnownEvent, EventRecord};
use netguard_proto::{
    json::Event as JsonEvent,
    v1::{Event, ListEventsRequest, WatchRequest},
};
use std::time::{Duration, Instant};
use tonic::Code;

/// Time after which the search for a coordinator ends.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(30);
/// Events per request: the most that a coordinator returns.
const PAGE_SIZE: u32 = 1_000;
/// Pause between two attempts.
const PAUSE: Duration = Duration::from_millis(500);

pub(super) async fn follow(
    mut request: WatchRequest,
    count: Option<u64>,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    warn_of_unknown_types(&request.types, output);
    let started_at = Instant::now();
    let begins_now = request.after.is_empty() && request.since_seconds == 0;
    let mut remaining = count;
    let mut lost_since: Option<Instant> = None;
    let mut was_connected = false;
    loop {
        if was_connected {
            // If this fails after the certificate has ended, the coordinator's refusal is shown.
            let _ = cluster.refresh_identity().await;
            if begins_now {
                // While no event was shown, it continues with the first one since the start.
                request.since_seconds = started_at.elapsed().as_secs() + 1;
            }
        }
        let opened = cluster.call(Retry::Safe, async |mut client| client.watch(request.clone()).await).await;
        let mut stream = match opened {
            Ok(stream) => stream,
            // The first attempt fails immediately, for instance for a wrong address. Later ones are repeated for
            // some time.
            Err(Failure::Unreachable(why)) if was_connected => {
                if lost_since.get_or_insert_with(Instant::now).elapsed() > RECONNECT_TIMEOUT {
                    return Err(Failure::Unreachable(why));
                }
                tokio::time::sleep(PAUSE).await;
                continue;
            }
            Err(failure) => return Err(failure),
        };
        was_connected = true;
        let opened_at = Instant::now();
        let mut has_expired = false;
        loop {
            if remaining == Some(0) {
                return Ok(());
            }
            match stream.message().await {
                Ok(Some(event)) => {
                    lost_since = None;
                    output.line(&render(&event, output.format, false)?)?;
                    remaining = remaining.map(|remaining| remaining.saturating_sub(1));
                    if !event.cursor.is_empty() {
                        request.after = event.cursor;
                    }
                }
                Ok(None) if request.until_now => return Ok(()),
                Ok(None) => break,
                // A stream ends with its certificate, which after `login` is valid for minutes only.
                Err(status) if status.code() == Code::Unauthenticated => {
                    has_expired = true;
                    break;
                }
                Err(status) if is_unreachable(&status) => break,
                Err(status) => return Err(failure_from_status("the coordinator", &status)),
            }
        }
        if opened_at.elapsed() > RECONNECT_TIMEOUT {
            // The stream worked, even if there was no event.
            lost_since = None;
        }
        if lost_since.get_or_insert_with(Instant::now).elapsed() > RECONNECT_TIMEOUT {
            return Err(Failure::Unreachable(
                "every coordinator closes the event stream immediately; check their logs".to_owned(),
            ));
        }
        if !has_expired {
            output.remark("the connection was lost; continuing at the next coordinator");
            cluster.use_next_server();
        }
        tokio::time::sleep(PAUSE).await;
    }
}

/// Prints the last events that match, oldest first.
pub(super) async fn list(
    mut request: ListEventsRequest,
    last: usize,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    warn_of_unknown_types(&request.types, output);
    let (mut found, last) = (Vec::new(), limit_or_all(last));
    // One further event shows whether the list is cut.
    while found.len() <= last {
        request.limit =
            u32::try_from(last - found.len()).map_or(PAGE_SIZE, |missing| missing.min(PAGE_SIZE - 1) + 1);
        let page =
            cluster.call(Retry::Safe, async |mut client| client.list_events(request.clone()).await).await?;
        found.extend(page.events);
        // A page can be empty although there are more events, but a position never repeats.
        if page.next_page.is_empty() || page.next_page == request.page {
            break;
        }
        request.page = page.next_page;
    }
    let more = found.len() > last;
    found.truncate(last);
    for (place, event) in found.iter().rev().enumerate() {
        output.line(&render(event, output.format, more && place == 0)?)?;
    }
    if more {
        output.remark_cut(&format!("these are the last {last} events; --last 0 shows all"));
    }
    Ok(())
}

/// `more` marks an event before which others are left out. A line of its own would be counted as an event.
fn render(event: &Event, format: Format, more: bool) -> Result<String, Failure> {
    if format == Format::Table {
        // An event that cannot be parsed is printed too, since something did happen.
        return Ok(EventRecord::try_from(event).map_or_else(
            |_| escape::one_line(&format!("unreadable event: {}", event.json)).into_owned(),
            |record| record.line(),
        ));
    }
    let mut event = JsonEvent::from(event);
    if more {
        event.0.insert("more".to_owned(), true.into());
    }
    if format == Format::Json {
        json(&event, serde_json::to_string)
    } else {
        Ok(format!("---\n{}", yaml(&event)?))
    }
}

/// Warns of names that are no types of events. They are requested all the same, since a newer coordinator may know them.
fn warn_of_unknown_types(types: &[String], output: &mut Output<'_>) {
    let known: Vec<&str> = KnownEvent::TYPES.iter().map(|(name, _)| *name).collect();
    for unknown in types.iter().filter(|name| !known.contains(&name.as_str())) {
        output.remark(&format!("{unknown:?} is not a known type of event: use {}", known.join(", ")));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn event(value: &Value) -> Event {
        Event { cursor: "1.0-1.a.2".into(), json: value.to_string(), id: "1.2".into(), ..Event::default() }
    }

    #[test]
    fn an_event_is_one_line_for_people_and_complete_for_programs() {
        let drift = json!({ "timestamp": "2023-11-14T22:13:20.123456+0000", "event_type": "drift", "netguard": {
            "responder": "web-1", "what": "set block4 was missing", "noticed_at": null, "repaired_at": null,
            "repaired_after_us": null, "new_field": [1] } });
        assert_eq!(
            render(&event(&drift), Format::Table, false).unwrap(),
            "22:13:20.123 drift         web-1: set block4 was missing (NOT repaired)"
        );
        let shown: Value =
            serde_json::from_str(&render(&event(&drift), Format::Json, false).unwrap()).unwrap();
        let mut expected = drift;
        expected["cursor"] = "1.0-1.a.2".into();
        expected["event_id"] = "1.2".into();
        expected["severity"] = "warning".into();
        assert_eq!(shown, expected);
    }

    #[test]
    fn hostile_and_malformed_events_are_escaped() {
        for timestamp in ["2023-11-14T22:13:20.123456+0000", "\u{1b}]0;x\u{7}"] {
            let hostile = json!({ "timestamp": timestamp, "event_type": "a\u{1b}", "netguard": { "target": "a\nb\u{202e}" } });
            let shown = render(&event(&hostile), Format::Table, false).unwrap();
            assert!(!shown.contains(['\u{1b}', '\n', '\u{7}', '\u{202e}']), "{shown}");
        }
        let malformed = Event { cursor: "c".into(), json: "{".into(), ..Event::default() };
        assert!(render(&malformed, Format::Table, false).is_ok());
        let json: Value = serde_json::from_str(&render(&malformed, Format::Json, false).unwrap()).unwrap();
        assert_eq!(json, json!({ "unreadable": "{", "cursor": "c" }));
    }
}
