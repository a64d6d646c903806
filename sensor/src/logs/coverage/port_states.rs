//! Keeps the states of all open ports from one check to the next.

use super::{
    gaps::Comparison,
    history::{Clients, History},
    observation::Observation,
    open_ports::{OpenPort, Owner},
    protection::{joined, problem_of_lines, problem_of_logs},
    services_file::{ServicesFile, TestTarget},
};
use crate::logs::witness::{Activity, TLS_PORTS};
use netguard_core::{logs::LogStatus, net::test_clients, time::Timestamp};
use std::{collections::BTreeMap, net::IpAddr, time::Duration};

/// How long a closed port is remembered, and a forwarded one without clients.
const RETENTION: Duration = Duration::from_secs(86_400);
/// A port that had a socket this recently is not forwarded: its last connections are ending.
const CLOSING: Duration = Duration::from_secs(60);

/// The addresses from which each port is tested.
type TestClients = BTreeMap<u16, [IpAddr; 2]>;

#[derive(Debug, Default)]
pub(super) struct PortStates {
    pub(super) file: ServicesFile,
    /// The clients that a test has reported as missed since the last update.
    pub(super) missed: Vec<IpAddr>,
    /// Whether a test has begun since the last update.
    pub(super) is_new_test: bool,
    /// When each port with TLS last had a socket or a container, and when it last answered without.
    owned_at: BTreeMap<u16, Timestamp>,
    forwarded_at: BTreeMap<u16, Timestamp>,
}

impl PortStates {
    /// Returns the ports with TLS that answer although they are not among the known ones.
    pub(super) fn forwarded(
        &mut self,
        known: &[OpenPort<'_>],
        activity: &Activity,
        now: Timestamp,
    ) -> Vec<u16> {
        for number in TLS_PORTS {
            let samples = activity.served.range((number, false)..=(number, true));
            // The coordinators know the states of Services.
            let mut served = samples.flat_map(|(_, served)| served).filter(|it| !it.is_to_service);
            if known.iter().any(|port| port.number == number && !port.is_udp) {
                self.owned_at.insert(number, now);
                self.forwarded_at.remove(&number);
            } else if served
                .any(|it| self.owned_at.get(&number).is_none_or(|at| it.began.since(*at) > CLOSING))
            {
                self.forwarded_at.insert(number, now);
            }
        }
        self.forwarded_at.retain(|_, at| now.since(*at) < RETENTION);
        self.forwarded_at.keys().copied().collect()
    }

    /// Updates the rows and the targets of the file. `states` are those of all logs.
    pub(super) fn update(
        &mut self,
        comparison: &Comparison<'_>,
        seen: &Observation<'_>,
        states: &[LogStatus],
    ) {
        let (file, missed) = (&mut self.file, std::mem::take(&mut self.missed));
        let mut rows = Vec::new();
        // A port keeps its clients during a test, in which others may open or close.
        let former: TestClients = file.targets.drain(..).map(|it| (it.port, it.clients)).collect();
        let assigned = if std::mem::take(&mut self.is_new_test) { renewed(&former) } else { former.clone() };
        let mut free_clients = free(&assigned);
        for port in seen.ports {
            if port.kind.is_none() && !port.is_seen_in_packets && port.application.is_none() {
                rows.push(comparison.row(port, &Default::default(), states));
                continue;
            }
            let histories = file.histories.entry(key(port)).or_default();
            let has_cause = port.fault.is_some() || problem_of_logs(port, states).is_some();
            // A forwarded port may lead to another machine.
            let can_test = !port.is_udp && !matches!(port.owner, Owner::Forwarded);
            let clients = can_test
                .then(|| assigned.get(&port.number).copied().or_else(|| free_clients.next()))
                .flatten();
            for (history, is_ipv6) in histories.iter_mut().zip([false, true]) {
                // Clients that are missed for a known cause must not count once it is gone.
                if !has_cause {
                    seen.update(port, is_ipv6, history);
                }
                let version = usize::from(is_ipv6);
                let tested = former.get(&port.number).filter(|_| can_test);
                if !has_cause && tested.is_some_and(|clients| missed.contains(&clients[version])) {
                    history.miss(port.logs.len());
                }
                let client = clients.map(|clients| clients[version]);
                if let Some(client) = client.filter(|client| seen.names_test_client(port, *client)) {
                    file.tested.insert(client, seen.now);
                    history.is_recognised = true;
                    history.confirm();
                }
                history.keep_fault(problem_of_lines(port, states));
                history.open_at = Some(seen.now);
            }
            rows.push(comparison.row(port, histories, states));
            file.targets.extend(clients.map(|clients| TestTarget {
                name: port.title().to_owned(),
                port: port.number,
                inner: port.inner,
                kind: port.kind,
                clients,
                is_accepted: comparison.accepts(port),
                remedies:
                    if_missed(histories).map(|histories| comparison.row(port, &histories, states).remedy),
            }));
        }
        file.rows = joined(rows);
        file.histories
            .retain(|_, [history, _]| seen.now.since(*history.open_at.get_or_insert(seen.now)) < RETENTION);
    }
}

/// Returns the clients that no port has, beginning after the highest one in use.
fn free(taken: &TestClients) -> impl Iterator<Item = [IpAddr; 2]> {
    let is_taken = |number: &u8| taken.values().any(|it| *it == test_clients::numbered(*number));
    let first = (0..test_clients::COUNT).rfind(is_taken).map_or(0, |highest| highest + 1);
    (first..test_clients::COUNT).chain(0..first).filter(move |it| !is_taken(it)).map(test_clients::numbered)
}

/// Gives the ports other clients as long as some are free, so that a late line about one test does not pass the next.
fn renewed(former: &TestClients) -> TestClients {
    let mut free = free(former);
    former.iter().map(|(port, clients)| (*port, free.next().unwrap_or(*clients))).collect()
}

/// Returns the histories as they would be if a client with IPv4, or one with IPv6, were missed.
fn if_missed(histories: &[History; 2]) -> [[History; 2]; 2] {
    let mut over_ipv4 = histories.clone();
    let mut over_ipv6 = histories.clone();
    over_ipv4[0].clients = Clients::Unnamed;
    over_ipv6[1].clients = Clients::Unnamed;
    [over_ipv4, over_ipv6]
}

/// A container that is created again has another ID, and perhaps other settings.
fn key(port: &OpenPort<'_>) -> String {
    match port.owner {
        Owner::Container(publisher) => format!("{} {}", publisher.container.id, port.number),
        Owner::Host | Owner::Forwarded => format!("{} {}", port.name, port.number),
    }
}
