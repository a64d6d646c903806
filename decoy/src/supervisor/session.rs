//! One open connection: its socket, its deadlines, and the evidence about its source.

use super::{listeners::Accepted, transcript::Transcript};
use netguard_core::{
    decision::Proof,
    evidence::{EvidenceRecord, Fact},
    honeytoken::SecretDigest,
    net,
    subject::Subject,
};
use netguard_imitation::Protocol;
use std::{
    net::{IpAddr, Shutdown, TcpStream},
    sync::Arc,
    time::Duration,
};
use tokio::time::Instant;

/// As `LoginGraceTime` of sshd.
const LOGIN_WITHIN: Duration = Duration::from_secs(120);
const MAX_IDLE: Duration = Duration::from_secs(180);
const MAX_DURATION: Duration = Duration::from_secs(30 * 60);
/// For this time after a client has hung up, the worker may report what it had sent. It covers two refused passwords.
const REPORTS_AFTER_END: Duration = Duration::from_secs(10);

pub(super) struct Session {
    pub(super) transcript: Transcript,
    /// The supervisor's copy, with which it ends the connection whatever the worker does.
    pub(super) socket: Arc<TcpStream>,
    pub(super) is_web: bool,
    /// Whether a link can make a client send requests of its choice.
    pub(super) follows_links: bool,
    pub(super) observed_at: Instant,
    pub(super) summarised_at: Option<Instant>,
    pub(super) has_acted: bool,
    /// Whether the last observation was a request that counted as an act.
    pub(super) follows_request: bool,
    /// The honeytoken that it used last.
    pub(super) honeytoken: Option<SecretDigest>,
    hung_up_at: Option<Instant>,
}

impl Session {
    pub(super) fn new(accepted: Accepted, is_adaptive: bool) -> Self {
        Self {
            transcript: Transcript::new(&accepted, is_adaptive),
            socket: Arc::new(accepted.socket),
            is_web: matches!(accepted.listener.protocol, Protocol::Http | Protocol::Https),
            follows_links: matches!(
                accepted.listener.protocol,
                Protocol::Http | Protocol::Https | Protocol::Smb
            ),
            observed_at: Instant::now(),
            summarised_at: None,
            has_acted: false,
            follows_request: false,
            honeytoken: None,
            hung_up_at: None,
        }
    }

    pub(super) const fn source(&self) -> IpAddr {
        self.transcript.peer.ip()
    }

    /// Returns the evidence that the source connected.
    pub(super) fn contact(&self) -> EvidenceRecord {
        let local = self.transcript.local;
        let mut record =
            self.evidence(Fact::DecoyContact, format!("connected to {}", self.transcript.place()));
        // A browser tries HTTPS and HTTP for one address.
        record
            .objects_mut(Fact::DecoyContact)
            .insert_endpoint(local.ip(), if self.is_web { 0 } else { local.port() });
        record
    }

    /// Returns the evidence that the source did something, such as "tried a password".
    pub(super) fn act(&self, fact: Fact, did: &str) -> EvidenceRecord {
        self.evidence(
            fact,
            format!("{did} on {}, session {}", self.transcript.place(), self.transcript.summary.id),
        )
    }

    fn evidence(&self, fact: Fact, proof: String) -> EvidenceRecord {
        let (now, local) = (netguard_evidence::now(), self.transcript.local);
        let mut record =
            EvidenceRecord::new(Subject::Source(self.source()), now, now.saturating_add_micros(1));
        record.proof = Proof::Decoy;
        record.counters.add(fact, 1);
        record.add_destination(local.ip());
        record.add_attacked(net::Protocol::TCP, local.port());
        record.add_contact(proof);
        record
    }

    /// Hangs up after a deadline, and returns whether the worker has had its time to report since either side did.
    pub(super) fn is_over(&mut self, client_hung_up: bool, now: Instant) -> bool {
        let Transcript { began, logged_in, .. } = self.transcript;
        let deadline = logged_in
            .map_or(began + LOGIN_WITHIN, |_| (self.observed_at + MAX_IDLE).min(began + MAX_DURATION));
        if now >= deadline {
            self.hang_up();
        }
        if client_hung_up || now >= deadline {
            self.hung_up_at.get_or_insert(now);
        }
        self.hung_up_at.is_some_and(|at| now >= at + REPORTS_AFTER_END)
    }

    pub(super) fn hang_up(&self) {
        // It fails only for a connection that has ended.
        let _ = self.socket.shutdown(Shutdown::Both);
    }
}
