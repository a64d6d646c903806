//! A responder without a firewall: the real subscription, whose pushes are checked and reported as enforced.

use super::{Simulator, directory};
use crate::scale::records::host_address;
use anyhow::{Context, bail, ensure};
use netguard_client::{endpoints::Endpoints, enrolment::keep_renewed, identity::Identity};
use netguard_core::identity::Role;
use netguard_evidence::wall_micros;
use netguard_proto::v1::{self, push::Of};
use netguard_responder::{
    enforcer::{Mirror, Position},
    subscription::{FromCluster, ResumePoint, Subscription},
};
use std::{cell::Cell, rc::Rc};
use tokio::{
    sync::{mpsc, watch},
    task::JoinSet,
};
use tokio_util::sync::CancellationToken;

/// One in this number of responders decodes and keeps all decisions. The others keep only their revision.
const MIRROR_EVERY: u32 = 100;

#[derive(Default)]
pub(super) struct ResponderState {
    pub(super) is_connected: Cell<bool>,
    pub(super) revision: Cell<u64>,
    /// The revision of the last digest; `None` without a copy of the decisions.
    pub(super) verified: Cell<Option<u64>>,
}

struct Responder {
    simulator: Rc<Simulator>,
    state: Rc<ResponderState>,
    resume: watch::Sender<ResumePoint>,
    mirror: Option<Box<Mirror>>,
    report: v1::EnforcementReport,
}

/// Starts a responder. Its task in `agents` ends at a gap or a wrong digest.
pub(super) fn start(
    simulator: &Rc<Simulator>,
    host: u32,
    identity: Identity,
    agents: &mut JoinSet<anyhow::Result<()>>,
) -> anyhow::Result<Rc<ResponderState>> {
    let (directory, name) = (directory(host, Role::Responder), identity.spiffe.id.clone());
    let endpoints = Endpoints::new(simulator.args.coordinators.clone())?;
    let endpoints = endpoints.remembering(&directory).with_source(host_address(host, 0));
    let identity = keep_renewed(identity, &directory, endpoints.clone(), CancellationToken::new());
    let (resume, backend) = (watch::Sender::default(), "nftables");
    let (to_enforcer, messages) = mpsc::channel(1);
    let subscription = Subscription {
        endpoints,
        identity,
        backend,
        challenge: None,
        callers: None,
        resume: resume.subscribe(),
        to_enforcer,
    };
    let mirror = host.is_multiple_of(MIRROR_EVERY).then(Box::default);
    let state = Rc::new(ResponderState::default());
    state.verified.set(mirror.is_some().then_some(0));
    let report = v1::EnforcementReport { backend: backend.to_owned(), ..Default::default() };
    let responder = Responder { simulator: simulator.clone(), state: state.clone(), resume, mirror, report };
    tokio::spawn(subscription.run());
    agents.spawn_local(async move {
        responder.follow(messages).await.context(format!("the responder of {name}"))
    });
    Ok(state)
}

impl Responder {
    async fn follow(mut self, mut messages: mpsc::Receiver<FromCluster>) -> anyhow::Result<()> {
        let mut outgoing = None;
        while let Some(message) = messages.recv().await {
            match message {
                FromCluster::Connected { reports, .. } => {
                    self.simulator.progress.borrow_mut().subscriptions += 1;
                    self.mirror.iter_mut().for_each(|mirror| mirror.start_subscription());
                    outgoing = Some(reports);
                }
                FromCluster::Push { push, .. } => self.apply(push.of.context("a push is empty")?)?,
                FromCluster::Lost { .. } => outgoing = None,
            }
            self.state.is_connected.set(outgoing.is_some());
            if let Some(reports) = outgoing.as_ref().filter(|_| self.report.effective_at > 0) {
                // A later report replaces one that does not fit.
                let _ = reports.try_send(Box::new(self.report.clone()));
            }
        }
        bail!("its subscription has ended")
    }

    fn apply(&mut self, push: Of) -> anyhow::Result<()> {
        let revision = self.state.revision.get();
        (self.report.digest_revision, self.report.digest_equal) = (0, false);
        match &push {
            Of::Snapshot(part) if part.last => {
                ensure!(
                    part.revision >= revision,
                    "got a snapshot of revision {} at {revision}",
                    part.revision
                );
                self.advance(part.revision, Some(&part.ledger_id));
            }
            Of::Snapshot(_) => {}
            Of::Delta(delta) => {
                ensure!(
                    delta.previous == revision,
                    "got the changes after revision {} at {revision}",
                    delta.previous
                );
                if !delta.more {
                    self.advance(delta.revision, None);
                }
            }
            Of::Digest(digest) => {
                ensure!(
                    digest.revision == revision,
                    "got the digest of revision {} at {revision}",
                    digest.revision
                );
                (self.report.digest_revision, self.report.digest_equal) = (revision, true);
                self.report.entries = digest.count;
            }
        }
        let Some(mirror) = &mut self.mirror else { return Ok(()) };
        match push {
            Of::Snapshot(part) => drop(mirror.add_snapshot_part(part.try_into()?)?),
            Of::Delta(delta) => drop(mirror.add_delta(delta.try_into()?)?),
            Of::Digest(digest) => {
                ensure!(
                    mirror.matches_digest(&digest.try_into()?),
                    "the digest of revision {revision} differs"
                );
                self.state.verified.set(Some(revision));
                self.simulator.progress.borrow_mut().digests_compared += 1;
            }
        }
        Ok(())
    }

    fn advance(&mut self, revision: u64, ledger_id: Option<&String>) {
        let (previous, now) = (self.state.revision.replace(revision), wall_micros());
        self.simulator.left_at.borrow_mut().insert(previous, now);
        (self.report.effective_revision, self.report.effective_at) = (revision, now);
        // The subscription reads this when it connects, so it is not woken.
        self.resume.send_if_modified(|resume| {
            let position: &mut Position = resume.position.get_or_insert_default();
            position.revision = revision;
            if let Some(ledger_id) = ledger_id {
                position.ledger_id.clone_from(ledger_id);
            }
            false
        });
    }
}
