//! `policy`: shows, compares, changes and tests the policy of the cluster.

mod history;
mod preview;

use crate::{
    Failure,
    args::{ModeName, PolicyCommand},
    cluster::{Cluster, Retry},
    escape,
    output::{Format, Output, View, table},
};
use netguard_client::policy::{self, Setting, complete, difference, parse, parse_file, with_settings};
use netguard_proto::{
    json::{PolicyDifference, PolicyDocument, WriteResult},
    v1::{self, ApplyPolicyRequest, GetPolicyRequest, TestPolicyRequest},
};
use serde_norway::Value;
use std::{
    fs::File,
    io::{self, Read as _},
    path::{Path, PathBuf},
};

/// Maximum size of a policy file, in bytes.
const MAX_BYTES: u64 = 1 << 20;

impl View for PolicyDocument<Value> {
    /// Returns a file that `policy apply` can read.
    fn text(&self, _: u64) -> String {
        let by =
            if self.applied_by.is_empty() { "default".into() } else { escape::one_line(&self.applied_by) };
        let at = self.applied_at.as_deref().map(|at| format!(", {at}")).unwrap_or_default();
        format!("# version {}, {by}{at}\n{}", self.version, escape::lines(&self.yaml))
    }
}

impl View for PolicyDifference {
    fn text(&self, _: u64) -> String {
        if self.changes.is_empty() {
            return format!("no difference from version {}", self.version);
        }
        let shown = |value: &Option<String>| value.clone().unwrap_or_else(|| "(default)".to_owned());
        let rows = self
            .changes
            .iter()
            .map(|change| [change.setting.clone(), shown(&change.from), shown(&change.to)]);
        table(["SETTING", "CURRENT", "NEW"], rows)
    }
}

pub(super) async fn execute(
    command: PolicyCommand,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    match command {
        PolicyCommand::Show { version } => {
            let document = get(version, cluster).await?;
            if output.format == Format::Yaml {
                return output.write(&escape::lines(&document.yaml));
            }
            let policy = parse("the cluster's policy", &document.yaml)?;
            output.show(&PolicyDocument::new(document, Value::Mapping(policy)))
        }
        PolicyCommand::Apply { file, mode, dry_run, base } => {
            let (yaml, base) = match (&file, mode) {
                (Some(file), mode) => {
                    let (name, mut text) = (file.display().to_string(), read(file)?);
                    policy::refuse_empty(&name, &text).map_err(Failure::Usage)?;
                    if let Some(mode) = mode {
                        text = with_settings(parse_file(&name, &text)?, &[mode_setting(mode)])?;
                    }
                    (text, base)
                }
                (None, Some(mode)) => {
                    let current = get(0, cluster).await?;
                    let yaml =
                        with_settings(parse("the cluster's policy", &current.yaml)?, &[mode_setting(mode)])?;
                    // If somebody else changed the policy in the meantime, this change is refused and theirs stays.
                    (yaml, if base == 0 { current.version } else { base })
                }
                (None, None) => return Err(Failure::usage("give a file, or --mode")),
            };
            apply(yaml, base, dry_run, cluster, output).await
        }
        PolicyCommand::Set { settings, dry_run } => {
            let settings = settings.iter().map(|text| parse_setting(text)).collect::<Result<Vec<_>, _>>()?;
            let current = get(0, cluster).await?;
            let yaml = with_settings(parse("the cluster's policy", &current.yaml)?, &settings)?;
            apply(yaml, current.version, dry_run, cluster, output).await
        }
        PolicyCommand::Test { file, settings, since, capture, own, sensor } => {
            let settings = settings.iter().map(|text| parse_setting(text)).collect::<Result<Vec<_>, _>>()?;
            let is_input = |path: &Option<PathBuf>| path.as_deref() == Some(Path::new("-"));
            if is_input(&file) && is_input(&capture) {
                return Err(Failure::usage(
                    "the policy and the capture cannot both be read from standard input",
                ));
            }
            let yaml = match &file {
                // The text is sent unchanged, so that errors name the lines of the file.
                Some(file) if settings.is_empty() => read(file)?,
                Some(file) => {
                    with_settings(parse_file(&file.display().to_string(), &read(file)?)?, &settings)?
                }
                None => {
                    with_settings(parse("the cluster's policy", &get(0, cluster).await?.yaml)?, &settings)?
                }
            };
            let request =
                TestPolicyRequest { yaml, since_seconds: since.unwrap_or(0), recording: Vec::new() };
            output.show(&match capture {
                Some(capture) => preview::judge_capture(request, &capture, &own, &sensor, cluster).await?,
                None => preview::judge(request, cluster).await?,
            })
        }
        PolicyCommand::History => output.show(&history::fetch(cluster).await?),
        PolicyCommand::Rollback { version } => {
            let current = get(0, cluster).await?;
            let version = version.unwrap_or(current.version.saturating_sub(1));
            if version == 0 {
                return Err(Failure::usage("there is no earlier version to apply"));
            }
            let earlier = get(version, cluster).await?;
            apply(earlier.yaml, current.version, false, cluster, output).await
        }
        PolicyCommand::Diff { file } => {
            let (name, text) = (file.display().to_string(), read(&file)?);
            policy::read(&name, &text).map_err(Failure::Usage)?;
            let new = complete(&name, &text)?;
            let current = get(0, cluster).await?;
            let old = complete("the cluster's policy", &current.yaml)?;
            output.show(&PolicyDifference { version: current.version, changes: difference(&old, &new) })
        }
    }
}

pub(super) async fn get(version: u64, cluster: &mut Cluster) -> Result<v1::PolicyDocument, Failure> {
    cluster.call(Retry::Safe, async |mut client| client.get_policy(GetPolicyRequest { version }).await).await
}

async fn apply(
    yaml: String,
    base_version: u64,
    dry_run: bool,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let dry_run = dry_run || output.is_preview;
    let request = ApplyPolicyRequest { yaml, base_version, dry_run };
    // If the answer to the first call is lost, a repeated call is refused, since its base version is outdated by then.
    let retry = if dry_run || base_version == 0 { Retry::Safe } else { Retry::Never };
    let written = cluster.call(retry, async |mut client| client.apply_policy(request.clone()).await).await?;
    output.show(&WriteResult::from(written))
}

fn read(path: &Path) -> Result<String, Failure> {
    let unreadable = |error: io::Error| Failure::usage(format!("{}: {error}", path.display()));
    let mut bytes = Vec::new();
    if path == Path::new("-") {
        io::stdin().take(MAX_BYTES + 1).read_to_end(&mut bytes).map_err(unreadable)?;
    } else {
        let metadata = std::fs::metadata(path).map_err(unreadable)?;
        if metadata.is_dir() {
            return Err(Failure::usage(format!("{}: is a directory", path.display())));
        }
        File::open(path)
            .and_then(|file| file.take(MAX_BYTES + 1).read_to_end(&mut bytes))
            .map_err(unreadable)?;
    }
    if bytes.len() as u64 > MAX_BYTES {
        return Err(Failure::usage(format!(
            "{}: larger than {MAX_BYTES} bytes, so it is not a policy",
            path.display()
        )));
    }
    String::from_utf8(bytes).map_err(|_| Failure::usage(format!("{}: not UTF-8 text", path.display())))
}

fn mode_setting(mode: ModeName) -> Setting {
    let mode = match mode {
        ModeName::Simulate => "simulate",
        ModeName::Enforce => "enforce",
    };
    (vec!["mode".to_owned()], mode.into())
}

/// Splits the name of a setting at its dots, except for those in the name of a site.
fn split_path(path: &str) -> Vec<String> {
    const SITE_FIELDS: [&str; 5] = ["requests_per_second", "mode", "always", "never", "contact"];
    let names = match path.strip_prefix("sites.").map(|rest| (rest, rest.rsplit_once('.'))) {
        Some((_, Some((site, field)))) if SITE_FIELDS.contains(&field) || field.contains('_') => {
            vec!["sites", site, field]
        }
        Some((site, _)) => vec!["sites", site],
        None => path.split('.').collect(),
    };
    names.into_iter().map(str::to_owned).collect()
}

/// Parses a setting such as `kinds.port_scan.threshold=30`.
fn parse_setting(text: &str) -> Result<Setting, Failure> {
    let bad = || {
        Failure::usage(format!(
            "`{text}` is not of the form setting=value, like mode=enforce or 'trusted.proxies=[192.0.2.128/25]'"
        ))
    };
    let (path, value) = text.split_once('=').ok_or_else(bad)?;
    let path = split_path(path);
    let takes_mapping = path.first().is_some_and(|it| ["access", "sites", "groups"].contains(&it.as_str()));
    if path.iter().any(String::is_empty) || value.is_empty() {
        return Err(bad());
    }
    match serde_norway::from_str(value) {
        Ok(value @ Value::Mapping(_)) if takes_mapping => Ok((path, value)),
        Ok(Value::Mapping(_) | Value::Tagged(_)) | Err(_) => Err(bad()),
        Ok(value) => Ok((path, value)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn single_settings_are_changed_in_place() {
        let policy = parse("x", "mode: simulate\nkinds:\n  port_scan:\n    weight: 60\n").unwrap();
        let settings = ["mode=enforce", "kinds.port_scan.threshold=30", "kinds.syn_flood.mode=off"];
        let settings: Vec<_> = settings.iter().map(|text| parse_setting(text).unwrap()).collect();
        let yaml = with_settings(policy, &settings).unwrap();
        assert_eq!(
            yaml,
            "mode: enforce\nkinds:\n  port_scan:\n    weight: 60\n    threshold: 30\n  syn_flood:\n    mode: off\n"
        );
        for bad in ["mode", "=x", "mode=", "a..b=1", "a=[1", "a={b: 1}"] {
            assert!(matches!(parse_setting(bad), Err(Failure::Usage(_))), "{bad}");
        }
        let list = parse_setting("trusted.proxies=[192.0.2.128/25, 2001:db8::/64]").unwrap();
        assert_eq!(
            with_settings(parse("x", "trusted: {proxies: [192.0.2.1]}").unwrap(), &[list]).unwrap(),
            "trusted:\n  proxies:\n  - 192.0.2.128/25\n  - 2001:db8::/64\n"
        );
        let deep = parse_setting("mode.x=1").unwrap();
        assert!(with_settings(parse("x", "mode: simulate\n").unwrap(), &[deep]).is_err());
    }
}
