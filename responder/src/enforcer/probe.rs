//! Tests with real packets that our rules are in force: blocks a source address of our own for a moment,
//! sends a packet from it, and expects our rules to drop and count it.

use super::Enforcer;
use crate::{
    backend::{Backend, BackendError, PathCheck},
    probe::{self, Arrived, SOURCES},
};
use netguard_core::{
    net::test_clients,
    plan::{Action, Element},
    time::Timestamp,
};
use std::{io, net::IpAddr, time::Duration};

/// How long the probe's source stays blocked if this process ends during a probe.
const BLOCK_TIME: Duration = Duration::from_secs(4);
/// Number of probes that have to fail before a failure is reported. A host under attack may lose packets on
/// loopback too.
const ATTEMPTS: usize = 3;

/// The result of a probe.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum ProbeResult {
    /// The packets reached our rules and were dropped.
    Dropped,
    /// The packets did not reach our rules; with the reason.
    NotDropped(String),
    #[default]
    NotSent,
    /// The result is unclear; with the reason.
    Unknown(String),
}

impl ProbeResult {
    /// Returns the label in metrics and logs.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Dropped => "met",
            Self::NotDropped(_) => "unmet",
            Self::NotSent | Self::Unknown(_) => "unknown",
        }
    }
}

impl<B: Backend> Enforcer<B> {
    /// Sends a probe through the firewall for each IP version of this host. Repeats it a few
    /// times if it fails.
    pub async fn probe(&mut self, clock: impl Fn() -> Timestamp) -> ProbeResult {
        let mut probed = ProbeResult::NotSent;
        for attempt in 1..=ATTEMPTS {
            probed = send_probes(&mut self.backend, clock()).await;
            if probed == ProbeResult::Dropped {
                break;
            }
            tracing::debug!(?probed, attempt, "a probe was not stopped by our rules");
        }
        self.metrics.probed(probed.name());
        probed
    }

    fn test_elements(&self) -> impl Iterator<Item = Element> {
        let elements = (0..test_clients::COUNT).flat_map(test_clients::numbered).map(probe::element_for);
        elements.filter(|element| self.backend.unsupported_reason(element).is_none())
    }

    /// Blocks the clients of `netguard services --test`, in the sets that also hold decisions.
    pub(crate) async fn block_test_clients(&mut self, now: Timestamp) -> Result<(), BackendError> {
        let expires_at = now.saturating_add(BLOCK_TIME);
        let adds: Vec<_> = self.test_elements().map(|element| Action::Add { element, expires_at }).collect();
        self.backend.apply(&adds, now).await
    }

    pub(crate) async fn release_test_clients(&mut self, now: Timestamp) {
        let counted = self.backend.top_stopped(crate::stopped_totals::MAX_READ).await.unwrap_or_default();
        let of_test = counted.iter().filter(|(element, _)| probe::is_probe(element));
        self.test_packets += of_test.map(|(_, stopped)| stopped.packets).sum::<u64>();
        let removals: Vec<_> = self.test_elements().map(|element| Action::Remove { element }).collect();
        if let Err(error) = self.backend.apply(&removals, now).await {
            tracing::debug!(%error, "the clients of the test stay blocked for a few seconds");
        }
    }
}

/// Sends one probe for each IP version of this host.
pub(crate) async fn send_probes<B: Backend>(backend: &mut B, now: Timestamp) -> ProbeResult {
    let before = match backend.probes_stopped().await {
        Ok(Some(before)) => before,
        Ok(None) => {
            return ProbeResult::Unknown(format!(
                "the backend {} has no rules in the kernel",
                backend.name()
            ));
        }
        Err(error) => return error_result(&error),
    };
    let families = [(0, "IPv4"), (1, "IPv6")].into_iter().zip(SOURCES);
    let possible: Vec<_> = families
        .filter(|(_, source)| backend.unsupported_reason(&probe::element_for(*source)).is_none())
        .collect();
    let expires_at = now.saturating_add(BLOCK_TIME);
    let sources = || possible.iter().map(|(_, source)| probe::element_for(*source));
    let adds: Vec<_> = sources().map(|element| Action::Add { element, expires_at }).collect();
    let removals: Vec<_> = sources().map(|element| Action::Remove { element }).collect();
    if let Err(error) = backend.apply(&adds, now).await {
        if sources().any(|element| backend.unsupported_reason(&element).is_some()) {
            return ProbeResult::Unknown(format!("the set is full, so a probe cannot be blocked: {error}"));
        }
        return error_result(&error);
    }
    let paths = possible
        .iter()
        .map(|(_, source)| backend.check_paths(*source))
        .find(|check| *check != PathCheck::Stopped);
    let mut sent = Vec::new();
    for ((at, family), source) in possible {
        sent.push((at, family, send(source).await));
    }
    let after = backend.probes_stopped().await;
    if let Err(error) = backend.apply(&removals, now).await {
        // The element expires in a few seconds.
        tracing::warn!(%error, "the probe's source could not be removed from the firewall");
    }
    let after = match after {
        Ok(after) => after.unwrap_or_default(),
        Err(error) => return error_result(&error),
    };
    let has_counted = |at: usize| {
        let count = |counts: &[u64; 2]| counts.get(at).copied().unwrap_or(0);
        count(&after) > count(&before)
    };
    let probed = evaluate(sent.into_iter().map(|(at, family, arrived)| (family, has_counted(at), arrived)));
    match (probed, paths) {
        (_, Some(PathCheck::Passed)) => {
            ProbeResult::NotDropped("the eBPF program did not stop a probe from a blocked source".to_owned())
        }
        (ProbeResult::Dropped, Some(PathCheck::Unknown(why))) => ProbeResult::Unknown(why),
        (probed, _) => probed,
    }
}

async fn send(source: IpAddr) -> io::Result<Option<Arrived>> {
    match probe::send(source).await {
        Ok(arrived) => Ok(Some(arrived)),
        // There is nothing to test if the kernel does not support IPv6 or it is switched off.
        Err(error)
            if source.is_ipv6()
                && (error.kind() == io::ErrorKind::AddrNotAvailable
                    || error.raw_os_error() == Some(rustix::io::Errno::AFNOSUPPORT.raw_os_error())) =>
        {
            Ok(None)
        }
        Err(error) => Err(error),
    }
}

/// Evaluates the probes of all IP versions. Each item has the version's name, whether the counter increased,
/// and which packets arrived (`None`: the host does not have this version).
fn evaluate(
    families: impl Iterator<Item = (&'static str, bool, io::Result<Option<Arrived>>)>,
) -> ProbeResult {
    let mut probed = ProbeResult::Unknown("this host has no loopback".to_owned());
    let mut unmet = Vec::new();
    let mut unknown = Vec::new();
    for (family, counted, arrived) in families {
        match arrived {
            Ok(None) => {}
            Ok(Some(Arrived { probe: true, .. })) => unmet.push(format!(
                "a probe ({family}) from a blocked source was not dropped; see `netguard responder preflight`"
            )),
            Ok(Some(_)) if counted => probed = ProbeResult::Dropped,
            Ok(Some(Arrived { control: true, .. })) => unmet.push(format!(
                "a probe ({family}) from a blocked source was dropped before it reached our rules: look for rules \
                with an earlier priority that drop packets on loopback"
            )),
            Ok(Some(_)) => {
                unknown.push(format!(
                    "packets on loopback ({family}) do not arrive, so the rules cannot be tested: is `lo` up, and which rule drops them?"
                ));
            }
            Err(error) => unknown.push(format!("no probe could be sent ({family}): {error}; is `lo` up?")),
        }
    }
    match (unmet.is_empty(), unknown.is_empty()) {
        (false, _) => ProbeResult::NotDropped(unmet.join("; ")),
        (true, false) => ProbeResult::Unknown(unknown.join("; ")),
        (true, true) => probed,
    }
}

/// Converts an error into a result. A firewall that cannot block a probe cannot block anything else, except
/// if the error has another cause, such as a missing permission.
fn error_result(error: &BackendError) -> ProbeResult {
    match error {
        BackendError::NotPermitted
        | BackendError::SwitchedOff
        | BackendError::SetFull { .. }
        | BackendError::ProgramMissing { .. } => ProbeResult::Unknown(error.to_string()),
        _ => ProbeResult::NotDropped(format!("the firewall cannot block a probe: {error}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(counted: bool, probe: bool, control: bool) -> ProbeResult {
        evaluate([("IPv4", counted, Ok(Some(Arrived { probe, control })))].into_iter())
    }

    #[test]
    fn a_probe_must_be_counted_and_must_not_arrive() {
        assert_eq!(of(true, false, true), ProbeResult::Dropped);
        assert!(
            matches!(of(true, true, true), ProbeResult::NotDropped(why) if why.contains("was not dropped"))
        );
        assert!(
            matches!(of(false, true, true), ProbeResult::NotDropped(why) if why.contains("was not dropped"))
        );
        assert!(
            matches!(of(false, false, true), ProbeResult::NotDropped(why) if why.contains("before it reached our rules"))
        );
        assert!(matches!(of(false, false, false), ProbeResult::Unknown(_)));
    }

    #[test]
    fn a_failure_of_one_ip_version_is_reported_and_a_missing_one_is_no_failure() {
        let stopped = ("IPv4", true, Ok(Some(Arrived { probe: false, control: true })));
        let arrived = ("IPv6", false, Ok(Some(Arrived { probe: true, control: true })));
        assert!(
            matches!(evaluate([stopped, arrived].into_iter()), ProbeResult::NotDropped(why) if why.contains("IPv6"))
        );
        let stopped = || ("IPv4", true, Ok(Some(Arrived { probe: false, control: true })));
        assert_eq!(evaluate([stopped(), ("IPv6", false, Ok(None))].into_iter()), ProbeResult::Dropped);
        let down = ("IPv6", false, Err(io::Error::other("down")));
        assert!(
            matches!(evaluate([stopped(), down].into_iter()), ProbeResult::Unknown(why) if why.contains("down"))
        );
        assert!(matches!(evaluate([("IPv6", false, Ok(None))].into_iter()), ProbeResult::Unknown(_)));
    }
}
