//! `netguard-lab logs hub`: passes the logs of the hub's own tests to NetGuard and to the real CrowdSec, with the
//! same rules. Compares the scenarios that match for each source, and the fields that the parsers find.

mod assertions;
mod fields;
mod loadable;
mod sample;
mod usable;

use super::{
    CommonArgs,
    crowdsec::{self, Alert, CrowdSec},
    finish,
    rule_set::RuleSet,
};
use crate::{
    figures::write_section,
    world::{World, in_world_with_hosts, tools},
};
use anyhow::{Context, bail};
use clap::Args;
use netguard_rules::logs::{LogMatch, LogPack, LogRules};
use sample::Sample;
use serde::Serialize;
use std::{collections::BTreeSet, fmt::Write as _, path::PathBuf, process::ExitCode, sync::Arc};
use usable::Usable;

/// Options of `netguard-lab logs hub`.
#[derive(Debug, Clone, Args)]
pub struct HubArgs {
    /// Directory with the samples (`logs/crowdsec`) and the rules of today's hub (`hub`).
    #[arg(long, env = "NETGUARD_DATA")]
    pub data: PathBuf,
    /// Directory of CrowdSec, as scripts/setup/unpack.sh crowdsec unpacks it.
    #[arg(long, default_value = crowdsec::DIRECTORY)]
    pub crowdsec: PathBuf,
    /// Write the figures to the section that is marked for them in this file, such as docs/benchmarks.md.
    #[arg(long)]
    pub write: Option<PathBuf>,
    #[command(flatten)]
    pub common: CommonArgs,
}

/// The minimum shares of equal results.
const EQUAL_ALERTS: f64 = 0.98;
const EQUAL_FIELDS: f64 = 0.98;
/// The minimum shares of the parsers and scenarios that can be used unchanged.
const USABLE_OF_DEBIAN: f64 = 1.0;
const USABLE_OF_TODAY: f64 = 0.95;
/// CrowdSec reads this number of samples at the same time, each in a namespace of its own.
const WORKERS: u8 = 2;

/// The figures. Their JSON form is a stable interface that other programs read.
#[derive(Debug, Clone, PartialEq, Serialize)]
struct HubFigures {
    ok: bool,
    usable: [Usable; 2],
    rule_sets: Vec<Comparison>,
    fields: fields::FieldFigures,
}

/// The agreement of both with one set of rules.
#[derive(Debug, Clone, PartialEq, Serialize)]
struct Comparison {
    rules: &'static str,
    files: usize,
    samples: usize,
    /// Scenarios that both found for the same source of a sample.
    equal: usize,
    differences: Vec<Difference>,
}

/// A scenario that only one of them found.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
struct Difference {
    sample: String,
    scenario: String,
    source: String,
    found_by: &'static str,
}

/// Runs both comparisons and prints the differences.
pub(super) async fn run(args: &HubArgs) -> anyhow::Result<ExitCode> {
    tools::require(tools::WORLD, false)?;
    crowdsec::require(&args.crowdsec)?;
    let samples = Sample::read_all(&args.data.join("logs/crowdsec"))?;
    let debian = args.crowdsec.join("usr/share/crowdsec/hub");
    let usable = [
        Usable::count(("Debian's", USABLE_OF_DEBIAN), &debian, &args.crowdsec)?,
        Usable::count(("today's", USABLE_OF_TODAY), &args.data.join("hub"), &args.crowdsec)?,
    ];
    usable.iter().for_each(|usable| println!("{}", usable.describe()));
    let fields = fields::compare(&samples, &args.data.join("hub"), &args.crowdsec)?;
    let rule_sets = in_world_with_hosts(WORKERS, async |world| {
        let scratch = world.scratch();
        let debian = RuleSet::debian(&args.crowdsec, scratch.join("debian"))?;
        let mut today = RuleSet::copy(&args.data.join("hub"), &args.crowdsec, scratch.join("today"))?;
        loadable::keep(world, &args.crowdsec, &mut today)?;
        today.shorten_names()?;
        Ok(vec![
            compare(world, args, "Debian's", &debian, &samples).await?,
            compare(world, args, "today's", &today, &samples).await?,
        ])
    })
    .await?;
    let mut failures = fields.failures(EQUAL_FIELDS);
    failures.extend(usable.iter().filter_map(Usable::failure));
    for comparison in &rule_sets {
        println!("\n{}", comparison.describe());
        if comparison.share() < EQUAL_ALERTS {
            failures.push(format!(
                "{} rules: {:.1} % of the alerts are equal, and {:.0} % should be",
                comparison.rules,
                comparison.share() * 100.0,
                EQUAL_ALERTS * 100.0
            ));
        }
    }
    println!("\n{}", fields.describe());
    if let Some(path) = &args.write {
        let command = format!("netguard-lab logs hub --data {}", args.data.display());
        write_section(path, "logs hub", &command, &table(&rule_sets))?;
    }
    finish(&HubFigures { ok: failures.is_empty(), usable, rule_sets, fields }, &failures, args.common.json)
}

impl Comparison {
    /// Returns the share of alerts that both gave.
    fn share(&self) -> f64 {
        let all = self.equal + self.differences.len();
        if all == 0 { 0.0 } else { self.equal as f64 / all as f64 }
    }

    fn describe(&self) -> String {
        let mut text = format!(
            "{} rules ({} files), {} samples: {} equal alerts, {} different ones ({:.1} % equal)",
            self.rules,
            self.files,
            self.samples,
            self.equal,
            self.differences.len(),
            self.share() * 100.0
        );
        for Difference { sample, scenario, source, found_by } in &self.differences {
            let _ = write!(text, "\n  {sample}: {scenario} for {source}, found by {found_by} alone");
        }
        text
    }
}

/// Renders the shares and the differences for the docs.
fn table(rule_sets: &[Comparison]) -> String {
    let mut table =
        "| rules | files | alerts of both | of one alone | equal |\n|---|---|---|---|---|\n".to_owned();
    for comparison in rule_sets {
        let Comparison { rules, files, equal, differences, .. } = comparison;
        let _ = writeln!(
            table,
            "| {rules} | {files} | {equal} | {} | {:.1} % |",
            differences.len(),
            comparison.share() * 100.0
        );
    }
    table
}

/// Reads all samples with both programs and the same rules.
async fn compare(
    world: &World,
    args: &HubArgs,
    name: &'static str,
    rules: &RuleSet,
    samples: &[Sample],
) -> anyhow::Result<Comparison> {
    println!("{name} rules: {} files", rules.len());
    let pack = LogPack::parse("hub", &rules.bundle()?)?;
    let compiled = Arc::new(LogRules::new([Arc::new(pack)]).map_err(anyhow::Error::msg)?);
    let (half, rest) = samples.split_at(samples.len() / 2);
    let [one, other] = world.hosts.as_slice() else { bail!("the world has not {WORKERS} hosts") };
    let directory =
        |worker: &str| world.scratch().join(format!("crowdsec-{name}-{worker}").replace('\'', ""));
    let one = CrowdSec::prepare(&args.crowdsec, one, directory("one"), rules)?;
    let other = CrowdSec::prepare(&args.crowdsec, other, directory("other"), rules)?;
    let (first, second) = tokio::try_join!(crowdsec_alerts(&one, half), crowdsec_alerts(&other, rest))?;

    let mut comparison = Comparison {
        rules: name,
        files: rules.len(),
        samples: samples.len(),
        equal: 0,
        differences: Vec::new(),
    };
    for (sample, theirs) in samples.iter().zip(first.into_iter().chain(second)) {
        let ours = own_alerts(&compiled, sample)?;
        comparison.equal += ours.intersection(&theirs).count();
        let difference = |(scenario, source): &Alert, found_by| Difference {
            sample: sample.name.clone(),
            scenario: scenario.clone(),
            source: source.map_or("no address".to_owned(), |source| source.to_string()),
            found_by,
        };
        comparison.differences.extend(ours.difference(&theirs).map(|alert| difference(alert, "NetGuard")));
        comparison.differences.extend(theirs.difference(&ours).map(|alert| difference(alert, "CrowdSec")));
    }
    Ok(comparison)
}

async fn crowdsec_alerts(
    crowdsec: &CrowdSec<'_>,
    samples: &[Sample],
) -> anyhow::Result<Vec<BTreeSet<Alert>>> {
    let mut alerts = Vec::new();
    for sample in samples {
        let found = crowdsec.alerts(&sample.log, &sample.kind).await;
        alerts.push(found.with_context(|| format!("sample {}", sample.name))?);
    }
    Ok(alerts)
}

/// Returns the matches of NetGuard's rules in a sample, counted on one host.
fn own_alerts(rules: &Arc<LogRules>, sample: &Sample) -> anyhow::Result<BTreeSet<Alert>> {
    let (mut engine, mut matches) = (rules.local_engine(0), Vec::new());
    sample.for_each_line(|line| engine.on_line(line, &mut matches))?;
    let alert = |found: LogMatch| Some((rules.scenario_name(found.rule)?.to_owned(), found.source));
    Ok(matches.into_iter().filter_map(alert).collect())
}
