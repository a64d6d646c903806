//! `status --check` and `blocklist` on a host that may not query the fleet, with what that host knows.

use super::{
    Status,
    format::Format,
    host::{Host, Place},
};
use anyhow::Context as _;
use clap::{ArgMatches, ValueEnum as _, parser::ValueSource};
use netguard_cluster::wall_clock::now;
use netguard_core::{escape::one_line, identity::Role, time::format_rounded};
use netguard_daemon::{remark, say};
use netguard_responder::local::{self, Found};
use serde_json::json;

/// The options that need no coordinator.
const KNOWN: [&str; 6] = ["check", "count", "data_dir", "enforced", "limit", "output"];

pub(crate) async fn show(matches: &ArgMatches, place: Place) -> anyhow::Result<()> {
    let (command, options) = matches.subcommand().context("the command is missing")?;
    let typed = options
        .ids()
        .map(clap::Id::as_str)
        .filter(|id| options.value_source(id) == Some(ValueSource::CommandLine));
    // The names of groups begin with a capital.
    let typed: Vec<_> = typed.filter(|id| id.starts_with(char::is_lowercase)).collect();
    anyhow::ensure!(
        typed.iter().all(|id| KNOWN.contains(id)),
        "this host is no coordinator, and can only show all of its own state: run this on a coordinator, or use `netguard explain ADDRESS`"
    );
    let text = |id: &str| options.try_get_raw(id).ok()??.next()?.to_str();
    // JSON is valid YAML too.
    let output = Format::from_str(text("output").unwrap_or("table"), true).unwrap_or(Format::Json);
    if command == "status" {
        return Status { place, output, is_check: typed.contains(&"check") }.run().await;
    }
    let mut rules = local::list(&Host::find(&place, None)?.directory(Role::Responder)?).await?;
    let total = rules.len();
    rules.truncate(
        text("limit").and_then(|limit| limit.parse().ok()).filter(|limit| *limit > 0).unwrap_or(total),
    );
    if typed.contains(&"count") {
        say!("{total}");
    } else if output == Format::Json {
        say!("{:#}", json!({ "total": total, "rules": rules }));
    } else {
        print_table(&rules);
        remark!(
            "{} of {total} rules in the firewall of this host. A coordinator also lists simulated decisions, and their evidence.",
            rules.len()
        );
    }
    Ok(())
}

fn print_table(rules: &[Found]) {
    let Some(width) = rules.iter().map(|found| found.rule.len()).max() else { return };
    say!("{:width$}  {:8}  REASON", "RULE", "ENDS IN");
    for found in rules {
        let why_not = found.why_not.as_ref().map(|why| format!(" (not enforced: {why})")).unwrap_or_default();
        let reason = format!("{}{why_not}", found.reason.as_deref().unwrap_or("-"));
        say!(
            "{:width$}  {:8}  {}",
            found.rule,
            format_rounded(found.expires_at.since(now())),
            one_line(&reason)
        );
    }
}
