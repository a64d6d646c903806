//! The person who opened a page.

use super::{check_origin, cookie};
use crate::{client::Client, credential::Credential, moment::Moment, problem::Problem, state::Console};
use axum::extract::FromRequestParts;
use http::{HeaderName, Method, request::Parts};
use netguard_core::identity::Role;
use netguard_proto::v1::{GetSessionRequest, admin_service_client::AdminServiceClient};
use tonic::Status;

/// Marks the requests with which the script refreshes a page.
const REFRESH: HeaderName = HeaderName::from_static("netguard-refresh");
/// The address at which open pages wait for changes. Browsers connect to it again by themselves, and without the header above.
pub(crate) const EVENTS: &str = "/ui/events";

/// The person who is signed in and sent a request. As an argument of a handler, it also refuses forms of other websites.
#[derive(Debug, Clone)]
pub(crate) struct Visitor {
    pub(crate) console: Console,
    pub(crate) credential: Credential,
    pub(crate) name: String,
    pub(crate) role: Role,
    pub(crate) now: Moment,
}

impl Visitor {
    /// Returns the person with this credential.
    ///
    /// Errors: the cluster does not know it any more, or does not answer.
    pub(crate) async fn find(console: &Console, credential: Credential) -> Result<Self, Status> {
        let session = console.cluster.session_of(&credential).get_session(GetSessionRequest {}).await?;
        let session = session.into_inner();
        Ok(Self {
            console: console.clone(),
            credential,
            name: session.person,
            // A role that only newer versions know may at least read.
            role: session.role.parse().unwrap_or(Role::AdminViewer),
            now: Moment::from(console.cluster.now()),
        })
    }

    /// Returns a client for calls with the rights of this person.
    pub(crate) fn cluster(&self) -> AdminServiceClient {
        self.console.cluster.as_person(&self.credential)
    }

    /// Returns whether the person may block, allow and resolve.
    pub(crate) fn may_operate(&self) -> bool {
        matches!(self.role, Role::AdminOperator | Role::AdminOwner)
    }

    /// Returns whether the person may change the policy, people and agents.
    pub(crate) fn is_owner(&self) -> bool {
        self.role == Role::AdminOwner
    }
}

impl FromRequestParts<Console> for Visitor {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, console: &Console) -> Result<Self, Problem> {
        let is_read = matches!(parts.method, Method::GET | Method::HEAD);
        if !is_read && !check_origin(parts) {
            return Err(Problem::ForeignForm);
        }
        // After signing in, a form would have to be filled in again anyway.
        let next =
            parts.uri.path_and_query().filter(|_| is_read).map(ToString::to_string).unwrap_or_default();
        let client = parts.extensions.get::<Client>().copied();
        let token = client.and_then(|client| cookie::SESSION.at(client.port).read(&parts.headers));
        let credential = token.zip(client).and_then(|(token, client)| Credential::new(token, client));
        let Some(credential) = credential else { return Err(Problem::SignedOut { next }) };
        let is_background = parts.headers.contains_key(REFRESH) || parts.uri.path() == EVENTS;
        let credential = credential.in_background(is_background);
        Self::find(console, credential).await.map_err(|status| signed_out(status, next))
    }
}

/// Adds the page to open after signing in.
fn signed_out(status: Status, next: String) -> Problem {
    match Problem::from(status) {
        Problem::SignedOut { .. } => Problem::SignedOut { next },
        other => other,
    }
}
