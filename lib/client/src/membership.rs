//! Queries what the fleet knows of this host and of a join token. Nothing is changed.

use crate::{
    BoxFuture,
    endpoints::Endpoints,
    enrolment::{ANSWER_TIMEOUT, EnrollError, request_renewal},
    identity::{EnrolmentCredential, Identity},
    renewal::RENEWAL_GRACE,
};
use netguard_proto::{
    REPLACED_METADATA, REVOKED_METADATA,
    v1::{
        DescribeTokenRequest, GetOwnProblemsRequest, OwnProblems, TokenPurpose,
        enroll_service_client::EnrollServiceClient,
    },
};
use tokio::time::timeout;
use tonic::{Code, Status};

/// Why a fleet refuses an identity.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Refusal {
    /// The host was removed, or has joined after the backup that the fleet was restored from.
    Unknown,
    Revoked,
    /// Another machine has its name now.
    Replaced,
    /// Its certificate can no longer be renewed.
    Expired,
}

impl Refusal {
    fn in_answer(status: &Status) -> Option<Self> {
        let is_marked = |name| status.metadata().contains_key(name);
        if status.code() != Code::Unauthenticated {
            None
        } else if is_marked(REVOKED_METADATA) {
            Some(Self::Revoked)
        } else if is_marked(REPLACED_METADATA) {
            Some(Self::Replaced)
        } else {
            Some(Self::Unknown)
        }
    }
}

/// Returns why the coordinator at `server` refuses an identity, or `None` if it accepts it.
///
/// Errors: it cannot be reached, or belongs to another fleet.
pub fn refusal<'a>(
    identity: &'a Identity,
    server: &'a str,
) -> BoxFuture<'a, anyhow::Result<Option<Refusal>>> {
    Box::pin(async move {
        if identity.not_after + RENEWAL_GRACE < crate::clock::now() {
            return Ok(Some(Refusal::Expired));
        }
        let (_, channel) = Endpoints::new(vec![server.to_owned()])?.connect(identity).await?;
        // An expired certificate may only renew. Without a key the call changes nothing.
        let answer = timeout(ANSWER_TIMEOUT, Box::pin(request_renewal(channel, Vec::new()))).await?;
        Ok(answer.err().and_then(|error| Refusal::in_answer(&error.0)))
    })
}

/// Returns what the fleet knows of the agents on the host of a responder.
///
/// Errors: the coordinator does not answer, or refuses the responder.
pub fn own_problems<'a>(
    responder: &'a Identity,
    server: &'a str,
) -> BoxFuture<'a, anyhow::Result<OwnProblems>> {
    Box::pin(async move {
        let (_, channel) = Endpoints::new(vec![server.to_owned()])?.connect(responder).await?;
        let mut client = EnrollServiceClient::new(channel);
        let answer = timeout(ANSWER_TIMEOUT, client.get_own_problems(GetOwnProblemsRequest {})).await?;
        Ok(answer.map_err(EnrollError)?.into_inner())
    })
}

/// Returns what a token is for.
///
/// Errors: no coordinator answers, or it refuses the token.
pub fn token_purpose<'a>(
    token: &'a EnrolmentCredential,
    server: &'a str,
) -> BoxFuture<'a, anyhow::Result<TokenPurpose>> {
    Box::pin(async move {
        let (_, channel) = token.connect(server).await?;
        let request = DescribeTokenRequest { token: token.secret().to_owned() };
        let answer =
            timeout(ANSWER_TIMEOUT, EnrollServiceClient::new(channel).describe_token(request)).await?;
        Ok(answer.map_err(EnrollError)?.into_inner())
    })
}
