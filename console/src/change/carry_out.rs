//! Carries a change out, with the rights of the person or program that requested it.

use super::Change;
use crate::{problem::Problem, session::Visitor};
use netguard_proto::{
    SIGN_IN_LINK_PATH,
    change::Answer,
    json::NewHoneytoken,
    v1::{CreateTokenResponse, WriteResponse},
};

/// The result of a change, for a page.
#[derive(Debug, Default)]
pub(crate) struct Done {
    /// The outcome in the words of the cluster.
    pub(crate) outcome: String,
    pub(crate) notes: Vec<String>,
    /// A sign-in link for another person, which is shown only once.
    pub(crate) link: Option<String>,
    /// The command with which a machine joins, and its token.
    pub(crate) joining: Option<CreateTokenResponse>,
    /// A honeytoken, which is shown only once too.
    pub(crate) honeytoken: Option<NewHoneytoken>,
}

impl Change {
    /// Carries the change out. With the same `id`, it takes effect once, however often it is sent.
    pub(crate) async fn carry_out(&self, visitor: &Visitor, id: &[u8]) -> Result<Done, Problem> {
        Ok(match self.request(visitor.now)?.send(visitor.cluster(), id).await?.into_inner() {
            Answer::SetPerson(changed) => {
                let link = (!changed.link.is_empty())
                    .then(|| format!("{}{SIGN_IN_LINK_PATH}{}", visitor.console.public_url, changed.link));
                Done { outcome: changed.outcome, link, ..Done::default() }
            }
            Answer::CreateToken(new) => Done {
                outcome: "a token is created, which is valid for an hour and not shown again".to_owned(),
                joining: Some(new),
                ..Done::default()
            },
            other => {
                let honeytoken = match &other {
                    Answer::CreateHoneytoken(new) => Some(new.clone().into()),
                    _ => None,
                };
                let WriteResponse { outcome, notes, .. } = other.into();
                Done { outcome, notes, link: None, joining: None, honeytoken }
            }
        })
    }
}
