//! Why a page cannot be shown, or a form has no effect: the sentence for the person, and the HTTP status.

use crate::{link::link, shell::shell, untrusted::sentence};
use axum::response::{IntoResponse, Redirect, Response};
use http::{HeaderValue, StatusCode, header::RETRY_AFTER};
use maud::{Html, html};
use netguard_proto::RETRY_AFTER_METADATA;
use std::time::Duration;
use tonic::{Code, Status};

/// When a browser or program may try again after an outage.
const OUTAGE_RETRY: Duration = Duration::from_secs(5);

/// The reason why a request failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Problem {
    /// Nobody is signed in. `next` is the page to open after that.
    SignedOut {
        next: String,
    },
    /// The form was not sent by a page of this console.
    ForeignForm,
    /// The role of the person does not allow it.
    Forbidden(String),
    /// The cluster understood the request and refused it.
    Refused(String),
    NotFound,
    /// There were too many requests.
    TooMany {
        retry_after: Duration,
    },
    /// No coordinator can answer now.
    Unavailable(String),
    /// The coordinator has an error, or is too old.
    Failed(String),
}

impl From<Status> for Problem {
    fn from(status: Status) -> Self {
        let message = status.message().to_owned();
        match status.code() {
            Code::Unauthenticated => Self::SignedOut { next: String::new() },
            Code::PermissionDenied => Self::Forbidden(message),
            Code::InvalidArgument
            | Code::NotFound
            | Code::AlreadyExists
            | Code::FailedPrecondition
            | Code::OutOfRange
            | Code::Aborted => Self::Refused(message),
            Code::ResourceExhausted => {
                let wait = status.metadata().get(RETRY_AFTER_METADATA);
                match wait.and_then(|wait| wait.to_str().ok()?.parse().ok()) {
                    Some(seconds) => Self::TooMany { retry_after: Duration::from_secs(seconds) },
                    // Something is full, and waiting would not help.
                    None => Self::Refused(message),
                }
            }
            Code::Unavailable | Code::DeadlineExceeded | Code::Cancelled => Self::Unavailable(message),
            Code::Unimplemented => Self::Failed(
                "the coordinator that answered is too old for this page; update all coordinators".to_owned(),
            ),
            Code::Ok | Code::Unknown | Code::Internal | Code::DataLoss => Self::Failed(message),
        }
    }
}

impl Problem {
    pub(crate) fn status(&self) -> StatusCode {
        match self {
            Self::SignedOut { .. } => StatusCode::UNAUTHORIZED,
            Self::ForeignForm | Self::Forbidden(_) => StatusCode::FORBIDDEN,
            Self::Refused(_) => StatusCode::UNPROCESSABLE_ENTITY,
            Self::NotFound => StatusCode::NOT_FOUND,
            Self::TooMany { .. } => StatusCode::TOO_MANY_REQUESTS,
            Self::Unavailable(_) => StatusCode::SERVICE_UNAVAILABLE,
            Self::Failed(_) => StatusCode::BAD_GATEWAY,
        }
    }

    /// Returns how long to wait before the request is repeated.
    pub(crate) fn retry_after(&self) -> Option<Duration> {
        match self {
            Self::TooMany { retry_after } => Some(*retry_after),
            Self::Unavailable(_) => Some(OUTAGE_RETRY),
            _ => None,
        }
    }

    /// Returns what happened, for the heading of a page.
    pub(crate) fn title(&self) -> &'static str {
        match self {
            Self::SignedOut { .. } => "You are not signed in",
            Self::ForeignForm => "This form was not sent by NetGuard",
            Self::Forbidden(_) => "Your role does not allow this",
            Self::Refused(_) => "This is not possible",
            Self::NotFound => "There is no such page",
            Self::TooMany { .. } => "Too many requests",
            Self::Unavailable(_) => "No coordinator answers",
            Self::Failed(_) => "A coordinator has an error",
        }
    }

    /// Returns a paragraph that says what to do.
    pub(crate) fn explanation(&self) -> Html {
        html! {
            @match self {
                Self::SignedOut { .. } => "Sign in, and open the page again.",
                Self::ForeignForm => {
                    "Nothing has been changed. Another website may have tried to act in your name. If you pressed the button "
                    "yourself, open the page again and repeat it there."
                }
                Self::Forbidden(why) => { (sentence(why)) ". Nothing has been changed." }
                Self::Refused(why) => { (sentence(&why.replace('`', ""))) "." }
                Self::NotFound => "Check the address.",
                Self::TooMany { retry_after } => { "Try again in " (retry_after.as_secs()) " s." }
                Self::Unavailable(why) => {
                    "Hosts go on enforcing what they have, until it expires. Nobody can see or change it here before a coordinator "
                    "answers. The last attempt: " (sentence(why)) "."
                }
                Self::Failed(why) => { (sentence(why)) "." }
            }
        }
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        if let Self::SignedOut { next } = &self {
            return Redirect::to(&sign_in_address(next)).into_response();
        }
        let body = html! {
            main #main.narrow {
                h1 { (self.title()) }
                p { (self.explanation()) }
                p { a.button href="/ui/" { "Open the overview" } }
            }
        };
        let mut response = (self.status(), shell(self.title(), &body)).into_response();
        if let Some(wait) = self.retry_after() {
            response.headers_mut().insert(RETRY_AFTER, HeaderValue::from(wait.as_secs()));
        }
        // Pages show it again with the menu, if somebody is signed in.
        response.extensions_mut().insert(self);
        response
    }
}

/// Returns the address of the sign-in page that leads to `next` afterwards.
fn sign_in_address(next: &str) -> String {
    if next.is_empty() || next == "/ui/" {
        return "/ui/sign-in".to_owned();
    }
    link("/ui/sign-in", &[("next", next)])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_refusal_of_a_coordinator_has_its_status() {
        let mut too_many = Status::resource_exhausted("x");
        too_many.metadata_mut().insert(RETRY_AFTER_METADATA, 40_u64.into());
        for (status, expected) in [
            (Status::invalid_argument("x"), 422),
            (Status::permission_denied("x"), 403),
            (Status::unavailable("x"), 503),
            (Status::unimplemented("x"), 502),
            (Status::resource_exhausted("x"), 422),
            (too_many, 429),
        ] {
            let response = Problem::from(status).into_response();
            assert_eq!(response.status().as_u16(), expected);
            let may_retry = matches!(expected, 429 | 503);
            assert_eq!(response.headers().contains_key(RETRY_AFTER), may_retry, "{expected}");
        }
    }

    #[test]
    fn a_person_who_is_not_signed_in_comes_back_after_that() {
        let next = "/ui/explain?what=192.0.2.0/24&x=1".to_owned();
        let response = Problem::SignedOut { next }.into_response();
        assert_eq!(
            response.headers()["location"],
            "/ui/sign-in?next=%2Fui%2Fexplain%3Fwhat%3D192.0.2.0%2F24%26x%3D1"
        );
    }
}
