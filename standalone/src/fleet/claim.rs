//! Lets a person say whether a machine is the host whose identity it has, where NetGuard cannot know that.

use super::{
    diagnosis::{Answers, Diagnosis},
    host::{AGENTS, Host},
    question::answer,
    service::POLL_EVERY,
    state::{Replaced, State},
};
use clap::Args;
use netguard_client::{machine, membership::own_problems};
use netguard_cluster::unfit::Unfit;
use netguard_core::identity::Role;
use netguard_daemon::remark;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The time within which the fleet notices that a responder has closed its connection.
const DISCONNECTED_WITHIN: Duration = Duration::from_secs(5);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Claim {
    SameHost,
    NewHost,
}

#[derive(Debug, Args)]
pub(super) struct ClaimOptions {
    /// This machine is the host whose identity it has, also if its ids have changed
    #[arg(long)]
    same_host: bool,
    /// This machine is a copy of another host, which stays in the fleet
    #[arg(long, conflicts_with = "same_host")]
    new_host: bool,
}

impl ClaimOptions {
    pub(super) const fn given(&self) -> Option<Claim> {
        match (self.same_host, self.new_host) {
            (true, _) => Some(Claim::SameHost),
            (_, true) => Some(Claim::NewHost),
            _ => None,
        }
    }
}

impl Host {
    /// Returns the answer of the person at the terminal, if there is one.
    pub(super) fn ask_for_claim(&self) -> anyhow::Result<Option<Claim>> {
        let name = self.name().unwrap_or_default();
        let question = format!(
            "Is this machine the same host as {name}, or a new one that was copied from it? [same/new]"
        );
        Ok(match answer(&question)?.as_str() {
            "s" | "same" => Some(Claim::SameHost),
            "n" | "new" => Some(Claim::NewHost),
            _ => None,
        })
    }

    /// Stops the responder, and returns whether the fleet still has one with its name. A fleet needs half a minute to report a copy
    /// by itself, and never sees one that does not run.
    pub(super) async fn is_used_elsewhere(&self, answers: &Answers) -> anyhow::Result<bool> {
        let (Some(server), Ok(Some(responder))) = (&answers.server, self.identity(Role::Responder)) else {
            return Ok(false);
        };
        self.service(Role::Responder).stop().await?;
        let stopped_at = Instant::now();
        while own_problems(&responder, server).await.is_ok_and(|own| own.is_connected) {
            if stopped_at.elapsed() >= DISCONNECTED_WITHIN {
                return Ok(true);
            }
            sleep(POLL_EVERY).await;
        }
        Ok(false)
    }

    /// Records that the identities belong to this machine.
    ///
    /// Errors: another machine is using them.
    pub(super) async fn accept_as_same(&self, diagnosis: &Diagnosis) -> anyhow::Result<()> {
        let (state, responder) = (&diagnosis.state, self.service(Role::Responder));
        let was_running = responder.pid().is_some();
        let is_copy = matches!(state, State::Copied { .. })
            || (self.is_other_machine()? && self.is_used_elsewhere(&diagnosis.answers).await?);
        if is_copy && was_running {
            responder.launch().await?;
        }
        anyhow::ensure!(
            !is_copy,
            "another machine runs with the identity of this one, and nothing was changed. Stop that one and wait a minute, or use --new-host"
        );
        // The recovery may have been a trial. If its coordinator still runs, it stops this one again.
        if matches!(state, State::Replaced(Replaced::ByRecovery { .. })) {
            remark!(
                "Warning: this coordinator may run again. What it confirms is lost if the recovered fleet is the real one."
            );
            Unfit::forget(&self.directory(Role::Coordinator)?);
        }
        if self.is_other_machine()? {
            // The responder compares the ids only at its start.
            self.service(Role::Responder).stop().await?;
            for role in AGENTS {
                self.identity_dir(role)?.iter().for_each(|stored| machine::claim(stored.path()));
            }
            anyhow::ensure!(
                !self.is_other_machine()?,
                "cannot write to {}",
                self.directory(Role::Responder)?.display()
            );
        }
        Ok(())
    }
}
