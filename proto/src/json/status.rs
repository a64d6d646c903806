//! The state of the cluster, and the problems that need attention.

use super::{EvidenceSums, HostService, LocationSource};
use crate::{hosts::SMALL_FLEET, v1};
use netguard_core::logs::{LogState, LogStatus};
use schemars::JsonSchema;
use serde::Serialize;
use std::collections::BTreeSet;

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Status {
    pub cluster: String,
    pub version: String,
    pub mode: String,
    pub revision: u64,
    pub leader: Option<u64>,
    pub term: u64,
    pub answered_by: u64,
    pub decisions: u64,
    pub simulated: u64,
    pub allowlist: u64,
    pub sensors: u32,
    pub sensors_connected: u32,
    pub responders: u32,
    pub responders_connected: u32,
    pub responders_effective: u32,
    /// Agents whose last certificate has expired. They are not counted in `sensors` and `responders`.
    pub sensors_gone: u32,
    pub responders_gone: u32,
    pub decoys: u32,
    pub decoys_connected: u32,
    /// What became of the evidence.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub evidence: Option<EvidenceSums>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limits: Option<v1::SafetyLimits>,
    /// The bytes of memory that NetGuard takes on the host that answered, if it has a budget.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub memory_budget: Option<u64>,
    /// The same for its disk.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disk_budget: Option<u64>,
    pub rollouts: u32,
    pub coordinators: Vec<Coordinator>,
    /// The protocol version that the coordinators use with each other.
    pub cluster_version: u32,
    /// The logs that sensors read, or cannot read.
    pub logs: Vec<HostLog>,
    /// The services that listen on the hosts, and what protects them.
    pub services: Vec<HostService>,
    /// The database of countries and networks of the coordinator that answered.
    pub locations: LocationSource,
    /// Problems that need attention, each with what to do; empty if there are none.
    pub attention: Vec<String>,
    /// Those of them that are not about missing sensors and responders, for readers who list these by name.
    #[serde(skip)]
    pub attention_besides_agents: Vec<String>,
    /// The kinds of the alerts that are about problems in `attention_besides_agents`, for readers who list both.
    #[serde(skip)]
    pub alert_kinds: BTreeSet<String>,
    /// What is worth knowing although it is no problem, each with what to do.
    pub notices: Vec<String>,
    /// What is missing for a restore.
    #[serde(skip)]
    pub backup_warning: String,
}

/// A log, and the hosts on which it is in the same state.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct HostLog {
    /// A path, `journal`, or the address of a listener.
    pub log: String,
    /// `read`, `unreadable`, `not_understood`, `hides_clients`, `not_read`, `behind` or `cannot_block`.
    pub state: &'static str,
    pub hosts: u32,
    /// The names of the first few hosts.
    pub named: Vec<String>,
    /// Why it is in another state than `read`; otherwise empty.
    pub why: String,
    /// The command or the setting that mends it; empty if there is none.
    pub remedy: String,
}

shown! {
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Coordinator from coordinator: v1::Coordinator {
        pub id: u64,
        /// The name of its host, if that is known.
        #[serde(skip_serializing_if = "String::is_empty")]
        pub host: String,
        pub membership: String,
        pub leader: bool,
        pub live: bool,
        pub matched: u64,
        pub peer_address: String,
        pub agent_address: String,
        /// How far its clock is ahead of the majority's.
        pub clock_ahead_ms: i64,
        /// The newest protocol version that its program supports; `None` if unknown.
        pub newest_version: Option<u32> = Some(coordinator.newest_version).filter(|version| *version != 0),
        /// The agents that are connected to it, if it answered.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub agents: Option<u32>,
    }
}

/// The coordinators, with the protocol versions that they support.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Coordinators {
    pub coordinators: Vec<Coordinator>,
    /// The protocol version that the coordinators use with each other.
    pub version: u32,
    /// The newest version that all of them support; `None` if that is unknown of one.
    pub common_version: Option<u32>,
}

/// Names a coordinator by its number, with its host if that is known.
fn title(id: u64, host: &str) -> String {
    if host.is_empty() { id.to_string() } else { format!("{id} ({host})") }
}

impl Status {
    /// Names a coordinator for people.
    #[must_use]
    pub fn coordinator_title(&self, id: u64) -> String {
        title(id, self.coordinators.iter().find(|it| it.id == id).map_or("", |it| &it.host))
    }

    /// Whether the fleet has more hosts than people are shown one by one.
    #[must_use]
    pub fn is_large(&self) -> bool {
        self.sensors.max(self.responders) > SMALL_FLEET
    }

    /// Describes the safety limits of a large fleet, which can exceed those of its policy.
    #[must_use]
    pub fn describe_limits(&self) -> Option<String> {
        let limits = self.limits.filter(|_| self.is_large())?;
        Some(format!("{} automatic decisions a minute", limits.decisions_per_minute))
    }
}

impl From<v1::Status> for Status {
    fn from(status: v1::Status) -> Self {
        let (coordinators, others) = (find_coordinator_problems(&status), find_other_problems(&status));
        Self {
            attention: [
                coordinators.clone(),
                find_agent_problems(&status),
                others.clone(),
                status.critical_alerts.clone(),
            ]
            .concat(),
            attention_besides_agents: [coordinators, others].concat(),
            alert_kinds: find_alert_kinds(&status),
            notices: find_notices(&status),
            logs: status.logs.iter().filter_map(HostLog::read).collect(),
            services: status.services.into_iter().map(Into::into).collect(),
            cluster_version: status.cluster_version,
            locations: status.locations.unwrap_or_default().into(),
            backup_warning: status.backup_warning,
            memory_budget: Some(status.memory_budget).filter(|bytes| *bytes > 0),
            disk_budget: Some(status.disk_budget).filter(|bytes| *bytes > 0),
            cluster: status.cluster,
            version: status.version,
            mode: status.mode,
            revision: status.revision,
            leader: (status.leader != 0).then_some(status.leader),
            term: status.term,
            answered_by: status.answered_by,
            decisions: status.decisions,
            simulated: status.simulated,
            allowlist: status.allowlist,
            sensors: status.sensors,
            sensors_connected: status.sensors_connected,
            responders: status.responders,
            responders_connected: status.responders_connected,
            responders_effective: status.responders_effective,
            sensors_gone: status.sensors_gone,
            responders_gone: status.responders_gone,
            decoys: status.decoys,
            decoys_connected: status.decoys_connected,
            evidence: status.evidence.map(Into::into),
            limits: status.limits,
            rollouts: status.rollouts,
            coordinators: status.coordinators.into_iter().map(Coordinator::from).collect(),
        }
    }
}

/// The command that shows the state of NetGuard's pods.
pub const LIST_PODS: &str = "kubectl get pods -A -o wide -l app.kubernetes.io/name=netguard";

/// The name of the cluster that `netguard run` creates on a single host. It enrols the agents by itself.
const SINGLE_HOST: &str = "standalone";

/// Lists what is worth knowing although it is no problem.
fn find_notices(status: &v1::Status) -> Vec<String> {
    let remedy = match status.settings_file.as_str() {
        _ if status.on_kubernetes => {
            "add one in the console under Alerts, or to the chart's value `relay.alerts`"
        }
        "" => "add one in the console under Alerts, or run `netguard init --mail ADDRESS`",
        file => {
            &format!("add one in the console under Alerts, or to `alerts` in {file} and restart netguard")
        }
    };
    let notice = || format!("No alert channel is set up, so nobody is notified: {remedy}");
    let more = status.more_logs_and_services;
    let cut = || {
        format!(
            "{more} more logs and services are not listed: `netguard hosts` finds them with --log and --service"
        )
    };
    let strict = status.simulates_strict_thresholds.then(|| {
"since the upgrade, the strict thresholds for unknown clients are only simulated: check `netguard blocklist`, \
         then run `netguard policy set strict_thresholds=enforce`".to_owned() });
    let cause = match status.cluster_version {
        ..6 => "until the upgrade is complete: see `netguard coordinators status`",
        _ => "while the policy turns the detection `compromised` off: see `netguard policy show`",
    };
    let signs = status.collects_no_signs.then(|| format!("compromised hosts are not reported {cause}"));
    let voters = status.coordinators.iter().filter(|coordinator| coordinator.membership == "voter").count();
    let pair = (voters == 2).then(|| {
        "with two coordinators, the failure of either one stops all new decisions: `netguard token create --role coordinator` prints the command that adds a third".to_owned()
    });
    status
        .no_alert_channel
        .then(notice)
        .into_iter()
        .chain(pair)
        .chain(strict)
        .chain(signs)
        .chain((more > 0).then(cut))
        .collect()
}

/// Returns the kinds of the alerts that are about the problems of [`find_other_problems`].
fn find_alert_kinds(status: &v1::Status) -> BTreeSet<String> {
    let conditions =
        status.conditions.iter().filter_map(|found| Some(found.condition.as_ref()?.name.clone()));
    let logs = status.logs.iter().filter_map(|log| LogStatus::try_from(log.status.clone()?).ok());
    let packs = (!status.incomplete_packs.is_empty()).then(|| "pack.incomplete".to_owned());
    conditions.chain(logs.filter_map(|log| log.condition())).chain(packs).collect()
}

/// Lists the problems of the coordinators.
fn find_coordinator_problems(status: &v1::Status) -> Vec<String> {
    let mut found = Vec::new();
    if status.leader == 0 {
        let (own, live) = (status.answered_by, status.coordinators.iter().filter(|it| it.live).count());
        let cause = if live * 2 > status.coordinators.len() {
            "The others do not reach it, or an election is under way. If this stays so, run `netguard status` on its host"
        } else {
            "If the others are down, no new decisions are made: start them, since a majority has to run. `netguard status` on its host says what else can have happened: see docs/recovery.md"
        };
        found.push(format!("there is no leader in contact with coordinator {own}, so the state of hosts and relays is unknown. {cause}"));
    }
    let down = status.coordinators.iter().filter(|coordinator| !coordinator.live);
    let down: Vec<String> = down.map(|coordinator| title(coordinator.id, &coordinator.host)).collect();
    if !down.is_empty() {
        let ids = down.join(", ");
        let (subject, hosts) = match down.len() {
            1 => (format!("coordinator {ids} is"), "its host"),
            _ => (format!("coordinators {ids} are"), "their hosts"),
        };
        found.push(if status.on_kubernetes {
            format!("{subject} down or restarting: see `{LIST_PODS}`")
        } else {
            format!("{subject} down: run `systemctl status netguard-coordinator` on {hosts}")
        });
    }
    for coordinator in status.coordinators.iter().filter(|coordinator| coordinator.clock_off) {
        let (id, seconds) = (coordinator.id, coordinator.clock_ahead_ms.unsigned_abs() / 1_000);
        let way = if coordinator.clock_ahead_ms > 0 { "ahead" } else { "behind" };
        found.push(format!(
            "the clock of coordinator {id} is {seconds} s {way}: check the time service on its host (`timedatectl`)"
        ));
    }
    if status.clocks_differ {
        found.push(
            "the clocks of the coordinators differ, and no majority agrees: check the time service on their hosts (`timedatectl`)"
                .to_owned(),
        );
    }
    found
}

/// Lists missing sensors and responders, and those that do not enforce everything.
fn find_agent_problems(status: &v1::Status) -> Vec<String> {
    if status.leader == 0 {
        return Vec::new();
    }
    let mut found: Vec<_> = status.absent.iter().filter_map(describe_condition).collect();
    for (role, enrolled, connected, gone) in [
        ("sensor", status.sensors, status.sensors_connected, status.sensors_gone),
        ("responder", status.responders, status.responders_connected, status.responders_gone),
    ] {
        if enrolled == 0 && gone > 0 {
            found.push(format!("all {gone} {role}s are gone (their certificates have expired): `netguard {role}s` shows since when"));
        } else if enrolled == 0 && status.cluster == SINGLE_HOST {
            found.push(format!(
                "the {role} of this host is not connected yet: if this stays so for a minute, look into the log of `netguard run`"
            ));
        } else if enrolled == 0 {
            found.push(format!(
                "no {role} has joined yet: run `netguard token create --role {role}`, and enrol a host with the token"
            ));
        } else if connected < enrolled && status.absent.is_empty() {
            let away = enrolled - connected;
            found.push(format!(
                "{away} of {enrolled} {role}s are not connected: `netguard {role}s` shows which"
            ));
        }
    }
    let in_time = status.responders_effective.saturating_add(status.responders_catching_up);
    if in_time < status.responders_connected {
        let behind = status.responders_connected - in_time;
        let connected = status.responders_connected;
        found.push(format!(
            "{behind} of {connected} responders do not enforce all decisions (`netguard responders`)"
        ));
    }
    found
}

/// Lists the problems on connected hosts, in packs, and of decoys.
fn find_other_problems(status: &v1::Status) -> Vec<String> {
    let mut found = Vec::new();
    found.extend(status.conditions.iter().filter_map(describe_condition));
    found.extend(status.logs.iter().filter_map(describe_log));
    found.extend(status.incomplete_packs.iter().map(|pack| {
        let v1::IncompletePack { name, off, example } = pack;
        let are = if *off == 1 { "parser or rule is" } else { "parsers and rules are" };
        format!("{off} {are} off in the pack {name}, such as {example} (`netguard packs show {name}`)")
    }));
    if status.decoys_connected < status.decoys && status.absent.is_empty() && status.leader != 0 {
        let (away, all) = (status.decoys - status.decoys_connected, status.decoys);
        found.push(format!("{away} of {all} decoys are not connected: `netguard decoys` shows which"));
    }
    found
}

/// Describes a condition with the hosts on which it holds. Its text says what to do about it.
fn describe_condition(reported: &v1::HostCondition) -> Option<String> {
    let description = &reported.condition.as_ref()?.what;
    Some(format!("{}: {description}", describe_hosts(&reported.named, reported.hosts)))
}

/// Describes a log that is not read or not understood, and what to do about it.
fn describe_log(log: &v1::HostLog) -> Option<String> {
    let LogStatus { state, log: name, why, remedy } = log.status.clone()?.try_into().ok()?;
    // The log of an unprotected port may be read, and lack its clients.
    let service = name.strip_prefix("for ").filter(|_| why.starts_with("port ") && !why.contains("is read"));
    let state = match state {
        LogState::Unreadable => "cannot be read",
        LogState::NotUnderstood => "is not understood",
        LogState::NotRead => "is not read",
        LogState::HidesClients => "names a proxy instead of its clients",
        LogState::Behind => "is judged too slowly",
        LogState::CannotBlock => "has a rule that cannot block",
        LogState::Read | LogState::BehindProxy | LogState::Gone => return None,
    };
    let remedy = if remedy.is_empty() { remedy } else { format!(" ({remedy})") };
    let subject = service.map_or_else(|| format!("the log {name} {state}"), str::to_owned);
    Some(format!("{}: {subject}: {why}{remedy}", describe_hosts(&log.named, log.hosts)))
}

/// Names the first hosts, and counts the others.
fn describe_hosts(named: &[String], hosts: u32) -> String {
    let names = named.join(", ");
    match hosts.saturating_sub(u32::try_from(named.len()).unwrap_or(u32::MAX)) {
        0 => names,
        more => format!("{names} and {more} more"),
    }
}

impl HostLog {
    /// Returns `None` for a state that only newer versions know.
    fn read(wire: &v1::HostLog) -> Option<Self> {
        let status = LogStatus::try_from(wire.status.clone()?).ok()?;
        Some(Self {
            log: status.log,
            state: status.state.name(),
            hosts: wire.hosts,
            named: wire.named.clone(),
            why: status.why,
            remedy: status.remedy,
        })
    }
}

impl From<Status> for Coordinators {
    fn from(status: Status) -> Self {
        let known: Option<Vec<u32>> = status.coordinators.iter().map(|each| each.newest_version).collect();
        let common_version = known.and_then(|known| known.into_iter().min());
        Self { coordinators: status.coordinators, version: status.cluster_version, common_version }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_responder_that_lacks_only_the_latest_changes_is_no_problem() {
        let problems = |responders_catching_up| {
            find_agent_problems(&v1::Status {
                leader: 1,
                sensors: 3,
                sensors_connected: 3,
                responders: 3,
                responders_connected: 3,
                responders_effective: 1,
                responders_catching_up,
                ..v1::Status::default()
            })
        };
        assert_eq!(problems(2), [""; 0]);
        assert!(problems(1)[0].starts_with("1 of 3 responders do not enforce"));
    }

    #[test]
    fn remedies_on_kubernetes_name_pods_and_values() {
        let down = v1::Coordinator { id: 2, host: "netguard-2".to_owned(), ..v1::Coordinator::default() };
        let status = Status::from(v1::Status {
            on_kubernetes: true,
            no_alert_channel: true,
            leader: 1,
            coordinators: vec![down],
            ..v1::Status::default()
        });
        assert!(status.attention[0].contains("(netguard-2) is down or restarting: see `kubectl get pods"));
        assert!(status.notices[0].ends_with("`relay.alerts`"), "{:?}", status.notices);
    }

    #[test]
    fn a_missing_channel_is_a_notice_and_no_problem() {
        for (file, remedy) in [("", "init --mail"), ("/etc/one.yaml", "`alerts` in /etc/one.yaml")] {
            let with = v1::Status { settings_file: file.to_owned(), leader: 1, ..v1::Status::default() };
            let without = Status::from(v1::Status { no_alert_channel: true, ..with.clone() });
            let with = Status::from(with);
            assert!(with.notices.is_empty() && without.notices[0].contains(remedy), "{:?}", without.notices);
            assert_eq!(with.attention, without.attention);
        }
    }

    #[test]
    fn only_a_fleet_is_advised_to_create_tokens() {
        let problems_of = |cluster: &str| {
            let status = v1::Status { cluster: cluster.to_owned(), leader: 1, ..v1::Status::default() };
            find_agent_problems(&status).join("\n")
        };
        let (fleet, single_host) = (problems_of("prod"), problems_of(SINGLE_HOST));
        assert!(fleet.contains("netguard token create --role sensor"), "{fleet}");
        assert!(single_host.contains("the sensor of this host"), "{single_host}");
        assert!(!single_host.contains("token create"), "{single_host}");
    }

    #[test]
    fn without_a_leader_the_agents_are_unknown_and_not_missing() {
        let problems = Status::from(v1::Status::default()).attention.join("\n");
        assert!(problems.contains("is unknown") && !problems.contains("token create"), "{problems}");
    }
}
