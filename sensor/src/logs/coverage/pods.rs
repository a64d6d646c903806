//! Describes the logs of pods and the balancers before this node. The coordinators know which Services lead to them.

use super::history::{Clients, History, Mention, Round};
use crate::logs::{
    ListedProxy, Log, LogId, LogReport, Logs, LogsConfig, Witness,
    containers::{Container, is_same_network},
    pod_sources::PodSources,
    statuses::{status, unlisted_proxy_of_pod},
    witness::{Activity, Peer, Served},
};
use netguard_core::{
    logs::{LogState, LogStatus, Program},
    net::is_public,
    time::Timestamp,
};
use netguard_proto::{
    convert::{MAX_CHECKED_PORTS, MAX_POD_LOGS},
    v1::{CheckedPort, PodLog, PodLogs},
};
use std::{collections::BTreeMap, time::Duration};

/// Time within which the line of a request is read.
const LOGGED_WITHIN: Duration = Duration::from_secs(12);
/// For how long a sort of source is reported after its last line.
const RETENTION: Duration = Duration::from_secs(86_400);

/// Whether each log has had the requests that its pod has answered.
#[derive(Debug, Default)]
pub(super) struct PodHistories(BTreeMap<LogId, History>);

/// Everything that one check knows about pods.
#[derive(Debug)]
pub(super) struct PodCheck<'a> {
    pub(super) config: &'a LogsConfig,
    pub(super) logs: &'a Logs,
    pub(super) witness: &'a Witness,
    pub(super) activity: &'a Activity,
    pub(super) now: Timestamp,
}

impl PodCheck<'_> {
    pub(super) fn report(&self, histories: &mut PodHistories) -> PodLogs {
        let mut before = std::mem::take(&mut histories.0);
        let mut logs = Vec::new();
        for log in self.logs.of_pods().into_iter().take(MAX_POD_LOGS) {
            let history = histories.0.entry(log.id()).or_insert(before.remove(&log.id()).unwrap_or_default());
            logs.extend(self.describe(&log, history));
        }
        let name = |proxy: &ListedProxy| match proxy {
            ListedProxy::Prefix(prefix) => prefix.to_string(),
            ListedProxy::File(path) => path.display().to_string(),
        };
        PodLogs {
            logs,
            checks: self.checked_ports(),
            proxies: self.config.proxies.iter().take(MAX_POD_LOGS).map(name).collect(),
            trusted_workloads: self.config.trusted_workloads.iter().take(MAX_POD_LOGS).cloned().collect(),
        }
    }

    fn describe(&self, log: &Log, history: &mut History) -> Option<PodLog> {
        let (pod, report, mut sources) = (log.container()?, log.describe()?, log.pod_sources());
        sources.settle(self.witness, self.now);
        if Program::from_name(log.program().as_bytes()).is_some_and(Program::is_web) {
            let round =
                Round { served: self.requests_to(pod), logs: 1, patience: LOGGED_WITHIN, now: self.now };
            history.update(round, |served| mention(&sources, served));
        }
        let is_recent = |at: Option<Timestamp>| at.is_some_and(|at| self.now.since(at) < RETENTION);
        // A pod of this node, or one behind an overlay, does not connect through a watched interface.
        let is_from_outside = |proxy| {
            pod.addresses.is_empty()
                || self.witness.containers.port_of(pod, Peer::Client(proxy), self.now).is_some()
        };
        let proxy = unlisted_proxy_of_pod(&report)
            .filter(|proxy| !self.witness.proxies().is_declared(*proxy) && is_from_outside(*proxy));
        let ports = sources.client_ports.iter().copied();
        let unjudged_ports = ports.clone().filter(|port| !self.witness.containers.may_close(pod, *port));
        Some(PodLog {
            pod: pod.pod.to_string(),
            workload: pod.workload.to_string(),
            program: log.program().to_string(),
            trusted: pod.is_trusted,
            accepted: pod.is_accepted,
            has_address: !pod.addresses.is_empty(),
            has_requests: sources.request_at.is_some(),
            lacks_requests: history.clients == Clients::Unnamed,
            client_ports: ports.map(u32::from).collect(),
            unjudged_ports: unjudged_ports.map(u32::from).collect(),
            names_inside: is_recent(sources.inside_at),
            names_proxy: is_recent(sources.proxy_at),
            names_proxied: is_recent(sources.proxied_at),
            unlisted_proxy: proxy.map(|proxy| proxy.to_string()).unwrap_or_default(),
            fault: fault(report, &sources).map(Into::into),
        })
    }

    /// Returns the connections since the last check on which a pod has answered a request from the internet. Health
    /// checks and requests of other pods are often left out of logs.
    fn requests_to(&self, pod: &Container) -> Vec<Served> {
        let is_outsider =
            |client| is_public(client) && !pod.addresses.iter().any(|own| is_same_network(*own, client));
        let mut found = Vec::new();
        for ((port, _), served) in &self.activity.served {
            let is_to_pod =
                |client| self.witness.containers.port_of(pod, Peer::Client(client), self.now) == Some(*port);
            let requests = served.iter().copied().filter(|it| it.has_request || it.is_http);
            found.extend(requests.filter(|it| is_outsider(it.client) && is_to_pod(it.client)));
        }
        found
    }

    fn checked_ports(&self) -> Vec<CheckedPort> {
        let proxies = self.witness.proxies();
        let mut checked = self.witness.logins.lock().standings.inside.balanced_ports(self.now);
        checked.retain(|(source, _)| !proxies.blocks_inside(*source));
        // Node ports have the highest numbers.
        checked.sort_by_key(|(source, port)| (std::cmp::Reverse(*port), *source));
        checked.truncate(MAX_CHECKED_PORTS);
        checked
            .into_iter()
            .map(|(source, port)| CheckedPort {
                source: source.to_string(),
                port: port.into(),
                listed: proxies.is_listed(source),
            })
            .collect()
    }
}

fn mention(sources: &PodSources, served: &Served) -> Mention {
    if sources.request_at >= Some(served.began) {
        Mention::Found
    } else if sources.message_at >= Some(served.began) {
        Mention::Ambiguous
    } else {
        Mention::Missing
    }
}

fn fault(report: LogReport, sources: &PodSources) -> Option<LogStatus> {
    let status = status(report);
    if status.state.is_problem() {
        return Some(status);
    }
    Some(LogStatus {
        state: LogState::NotUnderstood,
        why: "clients can choose the addresses in it".to_owned(),
        remedy: sources.forgeable?.to_owned(),
        ..status
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_later_request_shows_that_a_log_is_on() {
        let at = |second| Some(Timestamp::from_secs(second));
        let began = Timestamp::from_secs(10);
        let served = Served {
            client: [203, 0, 113, 7].into(),
            began,
            ended: began,
            has_request: true,
            is_http: false,
            is_to_service: false,
        };
        let found = [(at(9), at(9)), (None, at(11)), (at(11), None)].map(|(request_at, message_at)| {
            mention(&PodSources { request_at, message_at, ..PodSources::default() }, &served)
        });
        assert_eq!(found, [Mention::Missing, Mention::Ambiguous, Mention::Found]);
    }
}
