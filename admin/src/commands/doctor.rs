//! `doctor`: checks the cluster and this host, and says what to do about each problem.
//!
//! `host` checks this host.

mod host;

use crate::{
    Failure,
    args::Connection,
    cluster::{CLOCK_TOLERANCE, Cluster, StatusAnswer},
    moment,
    output::{Output, View},
};
use netguard_client::{
    identity::Identity,
    operator::{identity_directory, load_identity},
};
use netguard_core::{net::PublishedList, time::Timestamp};
use netguard_proto::v1::{self, ListAgentsRequest};
use serde::{Deserialize, Serialize};
use std::time::{Duration, SystemTime};

/// A certificate with less time left should have been renewed: one that is valid for a day is renewed with 10 to 14
/// h left.
const LATE_RENEWAL: Duration = Duration::from_secs(8 * 3600);
/// Number of agents that are listed by name; further ones are counted.
const MAX_NAMED: usize = 5;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Grade {
    Ok,
    Notice,
    Warning,
    Fault,
}

/// The result of one check.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
struct Finding {
    grade: Grade,
    #[serde(rename = "part")]
    component: String,
    text: String,
    /// What to do; empty if nothing has to be done, or if the text says it.
    remedy: String,
}

#[derive(Debug, Default, Serialize)]
struct Findings {
    findings: Vec<Finding>,
}

impl Findings {
    fn ok(&mut self, part: &str, text: impl Into<String>) {
        self.add(Grade::Ok, part, text, "");
    }

    fn add(&mut self, grade: Grade, part: &str, text: impl Into<String>, remedy: &str) {
        let (part, text, remedy) = (part.to_owned(), text.into(), remedy.to_owned());
        self.findings.push(Finding { grade, component: part, text, remedy });
    }

    fn faults(&self) -> usize {
        self.findings.iter().filter(|finding| finding.grade == Grade::Fault).count()
    }
}

impl View for Findings {
    fn text(&self, _: u64) -> String {
        let lines = self.findings.iter().map(|finding| {
            let grade = match finding.grade {
                Grade::Ok => "ok   ",
                Grade::Notice => "note ",
                Grade::Warning => "warn ",
                Grade::Fault => "FAULT",
            };
            let plain = crate::escape::one_line;
            let remedy = match finding.remedy.as_str() {
                "" => String::new(),
                remedy => format!("\n       do: {}", plain(remedy)),
            };
            format!("{grade}  {}: {}{remedy}", plain(&finding.component), plain(&finding.text))
        });
        lines.collect::<Vec<_>>().join("\n")
    }
}

/// Runs all checks and prints their results.
///
/// Errors: [`Failure::NeedsAttention`] if there is a fault.
pub(crate) async fn run(
    cluster: Result<Cluster, Failure>,
    connection: &Connection,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let mut found = Findings::default();
    let directory = identity_directory(connection.identity.as_deref());
    let host = host::Host::at(connection.data_dir.as_deref());
    if !directory.exists() && host.is_only_protected() {
        found.add(
            Grade::Notice,
            "cluster",
            "not checked, since this host is no coordinator",
            "run this command on a coordinator too",
        );
        host.check_status(&mut found).await;
    } else {
        match load_identity(&directory) {
            Ok(identity) => check_identity(&identity, SystemTime::now(), &mut found),
            Err(failure) => found.add(Grade::Fault, "your identity", failure.to_string(), ""),
        }
        match cluster {
            Ok(cluster) => check_cluster(cluster, &mut found).await,
            Err(failure) => found.add(Grade::Fault, "cluster", failure.to_string(), ""),
        }
    }
    check_lists(Timestamp::from_micros(moment::now()), &mut found);
    host.check(&mut found).await;
    output.show(&found)?;
    match found.faults() {
        0 => Ok(()),
        faults => Err(Failure::NeedsAttention(format!(
            "faults found: {faults}; see the lines marked FAULT for what to do"
        ))),
    }
}

fn check_lists(now: Timestamp, found: &mut Findings) {
    let ages =
        PublishedList::all().filter_map(|list| Some(format!("{} {}", list.name, list.age_in_days(now)?)));
    let text = format!("their ages in days are {}", ages.collect::<Vec<_>>().join(", "));
    if PublishedList::all().all(|list| list.age_in_days(now) < Some(365)) {
        return found.ok("built-in lists", text);
    }
    found.add(
        Grade::Notice,
        "built-in lists",
        text,
        "upgrade NetGuard, or follow a list with `netguard feeds add NAME`",
    );
}

fn check_identity(identity: &Identity, now: SystemTime, found: &mut Findings) {
    match identity.not_after.duration_since(now) {
        Ok(left) => found.ok(
            "your identity",
            format!("{} is valid for another {}", identity.spiffe, moment::format_duration(left)),
        ),
        Err(_) => {
            let remedy = "run `netguard coordinator issue-admin` on a coordinator for a new certificate";
            found.add(Grade::Fault, "your identity", format!("{} has expired", identity.spiffe), remedy);
        }
    }
}

async fn check_cluster(mut cluster: Cluster, found: &mut Findings) {
    for (server, answered) in cluster.query_each().await {
        match answered {
            Ok(answered) => check_coordinator(&server, &answered, found),
            Err(failure) => {
                let remedy =
                    "check that it runs (systemctl status netguard-coordinator) and that port 7443 is open";
                found.add(Grade::Fault, &format!("coordinator {server}"), failure.to_string(), remedy);
            }
        }
    }
    // An error was reported for each coordinator above.
    let Ok(status) = super::status::fetch(&mut cluster).await else { return };
    if status.attention.is_empty() {
        found.ok("cluster", "no problems");
    }
    for problem in status.attention {
        found.add(Grade::Fault, "cluster", problem, "");
    }
    if !status.backup_warning.is_empty() {
        found.add(Grade::Warning, "backups", status.backup_warning, "");
    }
    for notice in status.notices {
        found.add(Grade::Notice, "cluster", notice, "");
    }
    for role in ["sensor", "responder"].into_iter().chain((status.decoys > 0).then_some("decoy")) {
        let request = || ListAgentsRequest { role: role.to_owned(), hosts: None };
        let listed = cluster
            .call(crate::cluster::Retry::Safe, async |mut client| client.list_agents(request()).await)
            .await;
        match listed {
            Ok(mut listed) => {
                // The conditions that the status has are named above.
                for agent in &mut listed.agents {
                    agent.conditions.retain(|name| !status.alert_kinds.contains(name));
                    if status.alert_kinds.contains("evidence.ignored") {
                        agent.quarantined_for.clear();
                    }
                }
                check_agents(role, &listed.agents, moment::by(&cluster.clock()), found);
            }
            Err(failure) => found.add(Grade::Fault, &format!("{role}s"), failure.to_string(), ""),
        }
    }
}

/// Checks the version and the clock of one coordinator.
fn check_coordinator(server: &str, answered: &StatusAnswer, found: &mut Findings) {
    let part = format!("coordinator {server}");
    let ours = env!("CARGO_PKG_VERSION");
    if answered.status.version != ours {
        let text = format!("it runs version {}, and this program is version {ours}", answered.status.version);
        found.add(Grade::Warning, &part, text, "install the same version everywhere");
    }
    let Some(theirs) = answered.coordinator_clock else { return found.ok(&part, "answers") };
    let (difference, which) = match answered.received_at.duration_since(theirs) {
        Ok(ahead) => (ahead, "ahead of"),
        Err(behind) => (behind.duration(), "behind"),
    };
    if difference <= CLOCK_TOLERANCE {
        return found.ok(&part, "answers, and its clock agrees with this host's");
    }
    let text =
        format!("this host's clock is {} {which} the coordinator's", moment::format_duration(difference));
    let remedy = "run `timedatectl set-ntp true` on the host whose clock is wrong: certificates and decisions expire by the clock";
    found.add(Grade::Fault, &part, text, remedy);
}

/// Checks what agents report about themselves, and whether they renewed their certificates.
fn check_agents(role: &str, agents: &[v1::Agent], now: u64, found: &mut Findings) {
    let agents: Vec<_> = agents.iter().filter(|agent| !agent.revoked).collect();
    let late = u64::try_from(LATE_RENEWAL.as_micros()).unwrap_or(u64::MAX);
    let mut add_matching = |grade, problem: &str, remedy: &str, applies: &dyn Fn(&v1::Agent) -> bool| {
        let ids: Vec<_> =
            agents.iter().filter(|agent| applies(agent)).map(|agent| agent.id.as_str()).collect();
        if ids.is_empty() {
            return;
        }
        let more = match ids.len().saturating_sub(MAX_NAMED) {
            0 => String::new(),
            more => format!(" and {more} more"),
        };
        let first = ids.get(..MAX_NAMED).unwrap_or(&ids).join(", ");
        found.add(grade, &format!("{role}s"), format!("{problem}: {first}{more}"), remedy);
    };
    let renew = format!(
        "check the log on these hosts (journalctl -u netguard-{role}) and their clocks, a common cause"
    );
    add_matching(Grade::Fault, "did not renew their certificates in time", &renew, &|agent| {
        agent.connected && agent.certificate_expires_at != 0 && agent.certificate_expires_at < now + late
    });
    add_matching(
        Grade::Warning,
        "run another version than this program",
        "install the same version everywhere",
        &|agent| agent.connected && !agent.version.is_empty() && agent.version != env!("CARGO_PKG_VERSION"),
    );
    add_matching(
        Grade::Fault,
        "their evidence is ignored, since it was malformed or about other networks than theirs",
        "`netguard sensors` shows the details",
        &|agent| !agent.quarantined_for.is_empty(),
    );
    let next_step = format!("`netguard {role}s` shows the cause");
    add_matching(Grade::Warning, "they report a problem", &next_step, &|agent| !agent.conditions.is_empty());
}

#[cfg(test)]
mod tests {
    use super::*;

    pub(super) fn findings_of(check: impl FnOnce(&mut Findings)) -> Findings {
        let mut found = Findings::default();
        check(&mut found);
        found
    }

    #[test]
    fn a_clock_difference_is_found_in_both_directions() {
        let at = SystemTime::UNIX_EPOCH + Duration::from_secs(1_000_000);
        let version = env!("CARGO_PKG_VERSION").to_owned();
        let status = v1::Status { version, ..v1::Status::default() };
        let findings_for_clock = |clock| {
            let answered =
                StatusAnswer { status: status.clone(), received_at: at, coordinator_clock: Some(clock) };
            findings_of(|found| check_coordinator("a:1", &answered, found))
        };
        assert_eq!(findings_for_clock(at - Duration::from_secs(2)).faults(), 0);
        assert_eq!(findings_for_clock(at - Duration::from_secs(90)).faults(), 1);
        assert_eq!(findings_for_clock(at + Duration::from_secs(90)).faults(), 1);
    }

    #[test]
    fn agents_are_listed_with_their_problem() {
        let agent = |id: usize| v1::Agent {
            id: format!("web-{id}"),
            connected: true,
            certificate_expires_at: 5,
            ..v1::Agent::default()
        };
        let all: Vec<_> = (0..7).map(agent).collect();
        let found = findings_of(|found| check_agents("sensor", &all, 1, found));
        assert_eq!(found.findings.len(), 1);
        assert!(
            found.text(0).contains("web-0, web-1, web-2, web-3, web-4 and 2 more\n       do: "),
            "{}",
            found.text(0)
        );
    }
}
