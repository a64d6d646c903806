//! Plants campaigns among made-up attackers, lets a judge find their traits, and compares the groups with those of DBSCAN.

use super::{Measured, Options};
use anyhow::Context as _;
use netguard_core::{
    decision::{DecisionId, Proof},
    event::DecisionEvent,
    evidence::{EvidenceRecord, Fact, LoginShape},
    location::Location,
    net::Prefix,
    policy::Policy,
    subject::Subject,
    time::Timestamp,
    trace::TraceParent,
};
use netguard_intel::campaigns::Campaigns;
use netguard_judge::{Arrival, Fleet, Judge};
use netguard_testkit::random::SeededRandom;
use serde::Serialize;
use serde_json::json;
use std::{
    collections::BTreeMap,
    net::{IpAddr, Ipv4Addr},
    path::Path,
    process::Command,
    time::Instant,
};

const PYTHON: &str = "target/tools/console/intel/bin/python";
const DBSCAN: &str = include_str!("../../../scripts/peers/intel/dbscan.py");
const CAMPAIGNS: usize = 20;
/// Half of the other sources use one of this number of common tools, and each of the rest has a list of its own.
const COMMON_TOOLS: usize = 6;

/// A list of ports, user names or paths, and the client that tries them.
#[derive(Debug, Clone, Serialize)]
struct Tool {
    kind: u64,
    client: u64,
    values: Vec<u64>,
}

impl Tool {
    /// Draws 24 of 1,000 values. A few are in many lists, as `root` and port 22 are: the first ten make a fifth of all draws.
    fn new(random: &mut SeededRandom) -> Self {
        let mut values = Vec::new();
        while values.len() < 24 {
            let value = 1 + (random.number() % 1_000).pow(3) / 1_000_000;
            if !values.contains(&value) {
                values.push(value);
            }
        }
        Self { kind: random.number() % 3, client: random.number() % 8, values }
    }

    /// Returns what is seen of one source: it is stopped after 16 to 20 values, and one in twenty is missed.
    fn seen(&self, random: &mut SeededRandom) -> Self {
        let stopped_after = 16 + random.number() % 5;
        let values = self.values.iter().filter(|_| !random.number().is_multiple_of(20));
        Self { values: values.zip(0..stopped_after).map(|(value, _)| *value).collect(), ..*self }
    }

    /// Returns the evidence of a source that also guesses enough passwords for a block.
    fn evidence(&self, source: IpAddr, at: Timestamp) -> EvidenceRecord {
        let mut record = EvidenceRecord::new(Subject::Source(source), at, at);
        record.add_shape(LoginShape { port: 22, sessions: 50, short_sessions: 50, long_sessions: 0 });
        (record.proof, record.client) = (Proof::Handshake, format!("SSH-2.0-tool{}", self.client));
        let list = match self.kind {
            0 => &mut record.failed_ports,
            1 => record.objects_mut(Fact::LoggedUser),
            _ => record.objects_mut(Fact::WebScan),
        };
        self.values.iter().for_each(|value| list.insert(*value));
        record
    }
}

/// In percent: the pairs in a group that belong to one campaign, and the pairs of a campaign that are in one group.
#[derive(Debug, Clone, Copy, Serialize)]
struct Quality {
    right: f64,
    found: f64,
}

/// The group of each source, if it has one.
type Labels = Vec<Option<usize>>;

impl Quality {
    fn of(groups: &Labels, planted: &Labels) -> Self {
        let both = pairs(groups.iter().zip(planted).map(|(group, planted)| group.zip(*planted)));
        let percent = |labels: &Labels| 100.0 * both / pairs(labels.iter().copied()).max(1.0);
        Self { right: percent(groups), found: percent(planted) }
    }

    fn words(self) -> String {
        format!("{:.1} % of pairs right, {:.1} % found", self.right, self.found)
    }
}

fn pairs<T: Ord>(labels: impl Iterator<Item = Option<T>>) -> f64 {
    let mut sizes: BTreeMap<T, f64> = BTreeMap::new();
    labels.flatten().for_each(|label| *sizes.entry(label).or_default() += 1.0);
    sizes.values().map(|size| size * (size - 1.0) / 2.0).sum()
}

pub(super) fn measure(options: &Options) -> anyhow::Result<Measured> {
    let count = if options.quick { 2_000 } else { 10_000 };
    let (planted, sources): (Labels, Vec<Tool>) = plant(count).into_iter().unzip();
    let (mut judge, mut campaigns, mut traits) = (Judge::new(0), Campaigns::default(), Vec::new());
    let (policy, trace, now) =
        (Policy::default(), TraceParent::default(), Timestamp::from_secs(1_800_000_000));
    let addresses =
        (0x0b00_0000_u32..).step_by(256).map(|number| IpAddr::from(Ipv4Addr::from(number))).take(count);
    for (sequence, (address, source)) in (1..).zip(addresses.clone().zip(&sources)) {
        let arrival = Arrival { sensor: "web-1", epoch: 1, sequence, trace: &trace, now };
        let proposal =
            judge.observe(&arrival, &source.evidence(address, now), &policy, Fleet::with_one_judge(1)).pop();
        let decision =
            proposal.context("an attacker was not blocked")?.into_decision(DecisionId(sequence.into()), now);
        campaigns.add(
            sequence,
            &DecisionEvent { decision: (&decision).into(), extended: None, location: Location::default() },
        );
        traits.push(decision.behaviour.unwrap_or_default().traits);
    }
    let began = Instant::now();
    let (found, total) = campaigns.find(&(0..u64::MAX), None, usize::MAX);
    let millis = began.elapsed().as_millis();
    let group =
        |address| found.iter().position(|campaign| campaign.sources.contains_key(&Prefix::host(address)));
    let own = Quality::of(&addresses.map(group).collect(), &planted);
    let mut rows = vec![[
        format!("{CAMPAIGNS} campaigns among {count} sources"),
        format!("{}; {total} groups in {millis} ms", own.words()),
        "98 % right, 85 % found".to_owned(),
    ]];
    let mut compared = BTreeMap::new();
    if Path::new(PYTHON).exists() {
        for (input, tries) in dbscan(&json!({ "traits": traits, "lists": sources }))? {
            let tries = tries.iter().map(|labels| Quality::of(labels, &planted));
            let best = tries
                .max_by(|a, b| (a.right * a.found).total_cmp(&(b.right * b.found)))
                .context("DBSCAN gave no result")?;
            rows.push([format!("DBSCAN with its best radius, on {input}"), best.words(), String::new()]);
            compared.insert(input, best);
        }
    } else {
        rows.push([
            "DBSCAN".to_owned(),
            "not compared: run scripts/peers/intel.sh".to_owned(),
            String::new(),
        ]);
    }
    let figures =
        json!({ "sources": count, "groups": total, "millis": millis, "netguard": own, "dbscan": compared });
    Ok(Measured { rows, figures, ok: own.right >= 98.0 && own.found >= 85.0 })
}

/// Returns sources, each with the number of its campaign if it has one. Campaigns have 5 to 43 sources.
fn plant(count: usize) -> Vec<(Option<usize>, Tool)> {
    let (random, mut sources) = (&mut SeededRandom::new(1), Vec::new());
    for campaign in 0..CAMPAIGNS {
        let tool = Tool::new(random);
        sources.extend((0..5 + 2 * campaign).map(|_| (Some(campaign), tool.seen(random))));
    }
    let common: Vec<_> = (0..COMMON_TOOLS).map(|_| Tool::new(random)).collect();
    for number in sources.len()..count {
        let tool = common.get(number % (2 * COMMON_TOOLS)).cloned().unwrap_or_else(|| Tool::new(random));
        sources.push((None, tool.seen(random)));
    }
    sources
}

/// Returns the groups that scikit-learn finds with several radii, for each form of the input.
fn dbscan(sources: &serde_json::Value) -> anyhow::Result<BTreeMap<String, Vec<Labels>>> {
    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(&file, sources.to_string())?;
    let output = Command::new(PYTHON).args(["-c", DBSCAN]).arg(file.path()).output()?;
    anyhow::ensure!(output.status.success(), "DBSCAN failed: {}", String::from_utf8_lossy(&output.stderr));
    Ok(serde_json::from_slice(&output.stdout)?)
}
