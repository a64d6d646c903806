//! `config`: exports, compares and applies the file that declares a fleet.
//!
//! Invariant: the cluster has previewed every step before the first one is carried out.

mod current;
mod defaults;
mod fields;
mod file;
mod plan;
mod short_forms;

use super::{content, request::new_request_id};
use crate::{
    Failure,
    args::{ConfigCommand, ConfigFile},
    cluster::{Cluster, Retry},
    output::{Format, Output, View, json},
};
use current::Current;
use file::{FleetFile, Source};
use netguard_core::escape;
use netguard_proto::{
    change::Answer,
    v1::{PreviewRequest, preview_request::Change},
};
use plan::{Action, Operation, Step};
use serde::Serialize;

#[derive(Serialize)]
struct Report {
    applied: bool,
    /// Whether the fleet was changed, or would be.
    changed: bool,
    changes: Vec<Step>,
    /// The number of entries that only `--prune` removes.
    undeclared: usize,
    undeclared_entries: Vec<Step>,
}

impl View for Report {
    fn text(&self, _: u64) -> String {
        let mut lines = Vec::new();
        for Step { action, section, name, details, .. } in &self.changes {
            let sign = match action {
                Action::Add => '+',
                Action::Change => '~',
                Action::Remove => '-',
            };
            lines.push(format!("{sign} {section} {}", escape::one_line(name)).trim_end().to_owned());
            lines.extend(details.iter().map(|detail| format!("    {}", escape::one_line(detail))));
        }
        lines.push(match (self.changes.len(), self.applied) {
            (0, _) => "nothing changes".to_owned(),
            (count, true) => format!("changes made: {count}"),
            (count, false) => format!("changes to make: {count}"),
        });
        lines.extend(
            (self.undeclared > 0).then(|| {
                format!("entries that the file lacks, and that --prune removes: {}", self.undeclared)
            }),
        );
        lines.extend(
            self.undeclared_entries
                .iter()
                .map(|entry| format!("    {} {}", entry.section, escape::one_line(&entry.name))),
        );
        lines.join("\n")
    }
}

pub(super) async fn execute(
    command: ConfigCommand,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    match command {
        ConfigCommand::Schema => show_schema(output),
        ConfigCommand::Export { file } => {
            let exported = Current::read(cluster).await?.export(cluster, output).await?;
            let text = if output.format == Format::Json {
                json(&exported, serde_json::to_string_pretty)?
            } else {
                defaults::shortened(&exported)
                    .and_then(|short| serde_norway::to_string(&short))
                    .map_err(std::io::Error::other)?
            };
            match file.filter(|file| file.as_os_str() != "-") {
                Some(file) if file.is_file() => Err(Failure::usage(format!(
                    "{} exists, and an export lacks its comments and references: name a new file",
                    file.display()
                ))),
                Some(file) => Ok(std::fs::write(file, text)?),
                None => output.bytes(text.as_bytes()),
            }
        }
        ConfigCommand::Diff(file) => {
            let report = compare(&file, cluster).await?;
            output.show(&report)?;
            if report.changed {
                Err(Failure::NeedsAttention("the fleet differs from the file".to_owned()))
            } else {
                Ok(())
            }
        }
        ConfigCommand::Apply(file) => {
            let mut report = Report { applied: !output.is_preview, ..compare(&file, cluster).await? };
            let result = if report.applied { apply(&mut report.changes, cluster).await } else { Ok(()) };
            output.show(&report).and(result)
        }
    }
}

pub(crate) fn show_schema(output: &mut Output<'_>) -> Result<(), Failure> {
    output.write(&json(&schemars::schema_for!(FleetFile), serde_json::to_string_pretty)?)
}

async fn compare(ConfigFile { file, prune }: &ConfigFile, cluster: &mut Cluster) -> Result<Report, Failure> {
    let source = Source::read(file)?;
    let wanted = source.parse()?;
    let mut steps = plan::steps(&source, wanted, &Current::read(cluster).await?)?;
    let undeclared_entries: Vec<Step> =
        steps.extract_if(.., |step| !prune && step.action == Action::Remove).collect();
    let mut changes = Vec::new();
    for mut step in steps {
        match preview(&mut step, &changes, cluster).await {
            Ok(has_effect) => changes.extend(has_effect.then_some(step)),
            Err(Failure::Refused(why)) => {
                return Err(source.fault(&step.place, format!("{} {}: {why}", step.section, step.name)));
            }
            Err(other) => return Err(other),
        }
    }
    Ok(Report {
        applied: false,
        changed: !changes.is_empty(),
        changes,
        undeclared: undeclared_entries.len(),
        undeclared_entries,
    })
}

/// Returns whether a step would change something.
async fn preview(step: &mut Step, earlier: &[Step], cluster: &mut Cluster) -> Result<bool, Failure> {
    let change = match &step.operation {
        Operation::Pack(content_type, bundle) => {
            step.details.extend(
                content::upload(step.name.clone(), content_type.clone(), bundle, true, cluster).await?.notes,
            );
            return Ok(true);
        }
        Operation::Changes(changes) => changes.first().cloned(),
    };
    // A policy needs the lists that come before it, and a list can be removed only after the policy has dropped it.
    let needed = match step.section {
        "policy" => earlier.len(),
        "feeds" => earlier.iter().position(|it| it.section == "policy").map_or(0, |place| place + 1),
        _ => 0,
    };
    let after = earlier.iter().take(needed).filter_map(|it| match (it.section, &it.operation) {
        ("feeds" | "policy", Operation::Changes(changes)) => Some(changes.clone()),
        _ => None,
    });
    let request = PreviewRequest {
        change,
        after: after.flatten().map(|it| PreviewRequest { change: Some(it), after: Vec::new() }).collect(),
    };
    let found = cluster.call(Retry::Safe, async |mut client| client.preview(request.clone()).await).await?;
    if !found.refused.is_empty() {
        return Err(Failure::Refused(found.refused));
    }
    if matches!(request.change, Some(Change::ApplyPolicy(_))) {
        step.details.extend(found.outcome.lines().skip(1).map(str::to_owned).chain(found.notes));
    } else if step.section == "labels" {
        step.details.extend(found.notes);
    }
    for (verb, decisions) in [("made", found.made), ("removed", found.ended)] {
        step.details
            .extend(decisions.filter(|it| it.count > 0).map(|it| format!("decisions {verb}: {}", it.count)));
    }
    Ok(!found.unchanged || matches!(&step.operation, Operation::Changes(changes) if changes.len() > 1))
}

/// Carries the steps out, and keeps those that are done.
async fn apply(steps: &mut Vec<Step>, cluster: &mut Cluster) -> Result<(), Failure> {
    for mut step in std::mem::take(steps) {
        match &step.operation {
            Operation::Pack(content_type, bundle) => {
                drop(content::upload(step.name.clone(), content_type.clone(), bundle, false, cluster).await?)
            }
            Operation::Changes(changes) => {
                for change in changes {
                    let id = new_request_id()?;
                    let answer = cluster.call(Retry::Safe, |client| change.clone().send(client, &id)).await?;
                    if let Answer::AddBouncer(added) = answer
                        && !added.key.is_empty()
                    {
                        step.details.push(format!("its API key, which is shown only once: {}", added.key));
                    }
                }
            }
        }
        steps.push(step);
    }
    Ok(())
}
