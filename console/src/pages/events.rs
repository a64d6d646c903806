//! `/ui/events`: notifies an open page of changes, without their content. The page reads itself again, with the rights of its person.

use crate::{
    event_stream::{MessageSender, event_stream},
    live::Subscription,
    session::Visitor,
};
use axum::response::{IntoResponse as _, Response};
use http::StatusCode;
use netguard_proto::v1::GetSessionRequest;
use std::time::Duration;
use tokio::time::{Instant, MissedTickBehavior, interval_at};
use tonic::Code;

/// How often the session of an open page is checked. What a person may not see any more has to disappear within 5 s.
const SESSION_CHECK: Duration = Duration::from_secs(4);

/// The topic of changes to people and sessions.
const PEOPLE: &str = "people";

/// Answers with an event stream. Browsers do not repeat a request that is refused with 429.
pub(super) async fn events(visitor: Visitor) -> Response {
    let Some(changes) = visitor.console.changes.subscribe(&visitor.name) else {
        return (
            StatusCode::TOO_MANY_REQUESTS,
            "too many pages are open; this one does not refresh itself\n",
        )
            .into_response();
    };
    let (page, response) = event_stream(1);
    tokio::spawn(notify(visitor, changes, page));
    response
}

/// Sends each change, until the page is closed, the session has ended, or the console stops.
async fn notify(visitor: Visitor, mut changes: Subscription, page: MessageSender) {
    let stop = visitor.console.stop.clone();
    let mut check = interval_at(Instant::now() + SESSION_CHECK, SESSION_CHECK);
    check.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut message = "retry: 2000\n\n".to_owned();
    loop {
        if page.send(Ok(message.into())).await.is_err() {
            return;
        }
        message = tokio::select! {
            topics = changes.next() => {
                if topics.split(' ').any(|topic| topic == PEOPLE) {
                    // This person may have been signed out.
                    check.reset_immediately();
                }
                format!("data: {topics}\n\n")
            }
            _ = check.tick() => {
                if !is_signed_in(&visitor).await {
                    // The page then leads to the sign-in.
                    let _ = page.send(Ok("event: signed-out\ndata: 1\n\n".into())).await;
                    return;
                }
                // A comment, so that proxies keep the connection open.
                ":\n\n".to_owned()
            }
            () = page.closed() => return,
            () = stop.cancelled() => return,
        };
    }
}

/// Returns false only if the cluster says so: during an outage, pages stay open.
async fn is_signed_in(visitor: &Visitor) -> bool {
    let credential = visitor.credential.clone().in_background(true);
    let session = visitor.console.cluster.session_of(&credential).get_session(GetSessionRequest {}).await;
    !session.is_err_and(|status| status.code() == Code::Unauthenticated)
}

#[cfg(test)]
mod tests {
    use crate::testing::{Browser, FakeCoordinator, session};
    use netguard_proto::{BACKGROUND_METADATA, v1};
    use std::time::Duration;
    use tokio::time::timeout;
    use tonic::Status;

    /// Far more time than it takes on a busy machine.
    const DEADLINE: Duration = Duration::from_secs(180);

    #[tokio::test]
    async fn an_open_page_learns_of_changes_and_of_the_end_of_its_session() {
        let fake = FakeCoordinator::start().await;
        fake.answer("WatchChanges", |request: v1::WatchChangesRequest| {
            assert!(request.public_url.starts_with("http://127.0.0.1:"), "{}", request.public_url);
            let topics = vec!["decisions".to_owned(), "people".to_owned()];
            Ok(v1::Changes { topics, current: true, ..v1::Changes::default() })
        });
        let mut first = true;
        fake.answer("GetSession", move |_: v1::GetSessionRequest| {
            if std::mem::take(&mut first) {
                Ok(session("admin:viewer"))
            } else {
                Err(Status::unauthenticated("signed out"))
            }
        });
        let browser = Browser::open(&fake).await;
        // The stream ends with the session, so the whole answer can be read.
        let answer = timeout(DEADLINE, browser.get("/ui/events")).await.unwrap();
        assert_eq!(answer.header("content-type"), "text/event-stream");
        assert!(
            answer.body.starts_with("retry: 2000\n\n")
                && answer.body.ends_with("event: signed-out\ndata: 1\n\n"),
            "{}",
            answer.body
        );
    }

    #[tokio::test]
    async fn waiting_for_changes_is_no_use_of_the_session() {
        let fake = FakeCoordinator::start().await;
        let browser = Browser::open(&fake).await;
        browser.get("/ui/account").await;
        assert_eq!(fake.metadata("GetSession", BACKGROUND_METADATA), "", "a person opened this page");
        let _open = browser.request("GET", "/ui/events", String::new()).await;
        assert_eq!(fake.metadata("GetSession", BACKGROUND_METADATA), "1");
    }
}
