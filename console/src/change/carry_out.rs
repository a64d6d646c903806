//! Carries a change out, with the rights of the person who requested it.

use super::send_test;
use crate::{parts::prose, problem::Problem, session::Visitor, untrusted::text};
use maud::{Html, html};
use netguard_proto::{
    SIGN_IN_LINK_PATH,
    change::Answer,
    json::NewHoneytoken,
    v1::{WriteResponse, preview_request::Change as Request},
};

/// The result of a change, for its dialog.
#[derive(Default)]
pub(crate) struct Done {
    /// The outcome in the words of the cluster.
    pub(crate) outcome: String,
    pub(crate) notes: Vec<String>,
    pub(crate) log_index: u64,
    /// A link, a token or a file that is shown only once.
    pub(crate) secret: Html,
    /// The name of a channel that was stored, and why its test has failed.
    pub(crate) failed_test: Option<(String, Html)>,
}

impl Done {
    /// Sends a request. With the same `id`, it takes effect once, however often it is sent.
    pub(crate) async fn by(visitor: &Visitor, request: Request, id: &[u8]) -> Result<Self, Problem> {
        let channel =
            if let Request::SetChannel(channel) = &request { Some(channel.name.clone()) } else { None };
        let answer = request.send(visitor.cluster(), id).await?.into_inner();
        let secret = secret(visitor, &answer);
        let has_link = matches!(answer, Answer::SetPerson(_));
        let WriteResponse { outcome, mut notes, log_index, .. } = answer.into();
        notes.retain(|_| !has_link);
        let mut done = Self { outcome, notes, log_index, secret, failed_test: None };
        if let Some(name) = channel {
            match send_test(visitor, &name).await {
                Ok(outcome) => done.outcome = outcome,
                Err(Problem::Refused(why)) => done.failed_test = Some((name, prose(&why))),
                Err(other) => done.failed_test = Some((name, html! { (other.title()) })),
            }
        }
        Ok(done)
    }
}

fn secret(visitor: &Visitor, answer: &Answer) -> Html {
    html! {
        @match answer {
            Answer::SetPerson(changed) if !changed.link.is_empty() => {
                p { "Send them this link. It works once, within an hour, and is not shown again:" }
                pre.commands.whole { (visitor.console.public_url) (SIGN_IN_LINK_PATH) (changed.link) }
            }
            Answer::CreateToken(new) => {
                p { "Install the package on the new machine, and run this there:" }
                pre.commands.whole { (new.command) }
                p { "Paste this token when it prompts for one. Copy it now: it is not shown again." }
                pre.commands.whole { (new.token) }
                p.hint { "You can withdraw it under " a href="/ui/hosts#tokens" { "Open invitations" } ", where its id is " code { (text(&new.id)) } "." }
            }
            Answer::CreateApiToken(new) => {
                p { "Copy this token now. It is not shown again. Programs send it as " code { "Authorization: Bearer …" } "." }
                pre.commands.whole { (new.token) }
            }
            Answer::CreateHoneytoken(new) => {
                @let new = NewHoneytoken::from(new.clone());
                p { "Put this file at its place. It is not stored, so you get it only now." }
                @if let Some(content) = &new.text { pre.commands { (content) } }
                p { a.button download=(new.file_name) href={ "data:application/octet-stream;base64," (new.content_base64) } { "Download " (new.file_name) } }
            }
            _ => {}
        }
    }
}
