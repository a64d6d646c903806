//! What the answer to a change says in words.

use super::Answer;
use crate::v1;
use netguard_core::plural::counted;

/// The most entries of a list that the notes name.
const MAX_NOTES: usize = 20;

/// Secrets in the answer are dropped: in a preview, they belong to the copy of the ledger.
impl From<Answer> for v1::WriteResponse {
    fn from(answer: Answer) -> Self {
        let (outcome, notes) = match answer {
            Answer::Write(written) => return written,
            Answer::Import(v1::ImportResponse { made, prolonged, unchanged, refused, .. }) => {
                let (made, refusals) = (counted(made, "decision"), counted(refused.len(), "entry"));
                let text =
                    format!("{made} made, {prolonged} extended, {unchanged} unchanged; {refusals} refused");
                (text, describe_refused(refused))
            }
            Answer::ImportAllowlist(v1::ImportAllowlistResponse {
                added,
                unchanged,
                refused,
                lifted,
                ..
            }) => {
                let refusals = refused.len();
                let (added, removed) = (counted(added, "entry"), counted(lifted, "decision"));
                let text =
                    format!("{added} added, {unchanged} unchanged, {refusals} refused; {removed} removed");
                (text, describe_refused(refused))
            }
            Answer::PruneAgents(pruned) => {
                let text = format!("{} removed from the registry", counted(pruned.count, "agent"));
                let agents = pruned.agents.into_iter().take(MAX_NOTES);
                (text, agents.map(|agent| format!("{}/{}", agent.role, agent.id)).collect())
            }
            Answer::SetPerson(changed) => {
                let note = "a link for signing in once is created".to_owned();
                (changed.outcome, if changed.link.is_empty() { Vec::new() } else { vec![note] })
            }
            Answer::CreateApiToken(created) => {
                let v1::ApiToken { name, person, role, .. } = created.created.unwrap_or_default();
                (format!("{person} has an API token {name} with the role {role}"), Vec::new())
            }
            Answer::CreateToken(_) => ("a join token is created".to_owned(), Vec::new()),
            Answer::CreateHoneytoken(new) => {
                let v1::Honeytoken { kind, place, .. } = new.created.unwrap_or_default();
                (format!("a honeytoken of the kind {kind} is created for {place}"), new.notes)
            }
            Answer::AddBouncer(added) => {
                (format!("bouncer {} is registered and has an API key", added.name), Vec::new())
            }
        };
        Self { outcome, notes, ..Self::default() }
    }
}

fn describe_refused(refused: Vec<v1::ImportRefusal>) -> Vec<String> {
    let describe = |refusal: v1::ImportRefusal| format!("entry {}: {}", refusal.place + 1, refusal.why);
    refused.into_iter().take(MAX_NOTES).map(describe).collect()
}
