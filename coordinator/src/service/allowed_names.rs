//! Adds DNS names to the allowlist, and removes them.

use super::{
    Service,
    error::ServiceError,
    text,
    writer::{ChangeContext, Written},
};
use crate::access::names::resolve;
use netguard_core::net::Prefix;
use netguard_ledger::{AccessCommand, Command};
use netguard_proto::{convert, v1};

/// Resolves a name. Returns the command that allows it, and its addresses in words.
pub(super) async fn prepare(
    name: String,
    entry: v1::AllowlistEntry,
) -> Result<(Command, String), ServiceError> {
    let (reason, expires_at) =
        (convert::text("reason", entry.reason)?, convert::optional_time("expires_at", entry.expires_at)?);
    let addresses =
        resolve(&name).await.map_err(|why| ServiceError::invalid(format!("{name} was not added: {why}")))?;
    let words = in_words(addresses.iter().copied());
    Ok((Command::Access(Box::new(AccessCommand::AllowName { name, reason, expires_at, addresses })), words))
}

fn in_words(addresses: impl Iterator<Item = Prefix>) -> String {
    addresses.map(|it| it.to_string()).collect::<Vec<_>>().join(", ")
}

impl Service {
    pub(super) async fn allow_name(
        &self,
        by: ChangeContext,
        name: String,
        entry: v1::AllowlistEntry,
    ) -> Result<Written, ServiceError> {
        let (command, addresses) = prepare(name.clone(), entry).await?;
        let words = format!("{name} is allowed, now as {addresses}");
        let listed =
            self.shared.pipeline.feed_sets().current().search(&name, netguard_cluster::wall_clock::now());
        let describe = |outcome: &_| {
            [words].into_iter().chain(text::describe_lifted(outcome)).collect::<Vec<_>>().join("; ")
        };
        let mut written = self.writer("allowlist.add", by).commit_and_describe(command, describe).await?;
        written.notes.extend(listed.iter().map(|it| {
            format!(
                "a feed lists this name: to end its alerts, use `netguard feeds set {} --except`",
                it.feed
            )
        }));
        Ok(written)
    }

    pub(crate) fn protection_of_name(&self, name: &str) -> v1::CheckAllowlistResponse {
        let (allowed, because) = match self.ledger().access().names.get(name) {
            None => (false, "the allowlist does not have this name".to_owned()),
            Some(entry) if entry.addresses.is_empty() => {
                (false, "it has had no address for a day".to_owned())
            }
            Some(entry) => {
                (true, format!("it stands for {}", in_words(entry.addresses.iter().map(|it| it.0))))
            }
        };
        v1::CheckAllowlistResponse { allowed, because }
    }

    pub(crate) async fn disallow_name(
        &self,
        by: ChangeContext,
        name: String,
    ) -> Result<Written, ServiceError> {
        let words = format!("{name} is no longer allowed");
        self.writer("allowlist.remove", by)
            .commit_and_describe(Command::Access(Box::new(AccessCommand::RemoveName { name })), |_| words)
            .await
    }
}
