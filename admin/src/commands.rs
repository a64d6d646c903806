//! The commands: each sends its requests and prints the result. There is one file for each noun.

mod access;
mod admins;
mod agents;
mod alerts;
mod allowlist;
mod allowlist_file;
mod api_tokens;
mod audit;
mod authorities;
mod block_around;
mod bouncers;
mod campaigns;
mod capture;
mod change;
mod config;
mod consoles;
mod content;
mod controller_config;
mod coordinators;
mod decision_table;
mod decisions;
mod decoys;
mod detections;
mod doctor;
mod explain;
mod explain_briefly;
mod export;
mod feeds;
mod flows;
mod honeytokens;
mod hosts;
mod import;
mod locations;
mod models;
mod outputs;
mod people;
mod policy;
mod preview;
mod proxy_config;
mod quality;
mod registry;
mod relays;
mod report;
mod request;
mod rollouts;
pub(crate) mod services;
mod snapshot;
mod status;
mod support;
mod suspects;
mod tokens;
mod top;
mod unblock;
mod watch;

use crate::{
    Failure,
    args::{
        AdminCommand, AllowlistCommand, AuditCommand, BlocklistArgs, BouncerCommand, ClusterCommand, Command,
        ContentCommand, ModeName, PolicyCommand, Shell, SnapshotCommand, TokenCommand,
    },
    cluster::Cluster,
    output::Output,
};
pub(crate) use config::show_schema;
pub(crate) use doctor::run as doctor;
pub(crate) use feeds::{show_catalogue, test_feed};

use clap::CommandFactory as _;
use netguard_proto::v1::{ListEventsRequest, ListFlowsRequest, WatchRequest};

/// The time between the queries of a command that waits for the cluster.
const POLL_INTERVAL: std::time::Duration = std::time::Duration::from_secs(1);

/// Refuses `--preview` for a command that would make its change all the same.
pub(crate) fn check_preview(command: &Command, output: &Output<'_>) -> Result<(), Failure> {
    if output.is_preview && !preview::has_preview(command) {
        return Err(Failure::usage(
            "--preview is not possible with this command; nothing was changed. Some commands have --dry-run instead: see --help",
        ));
    }
    Ok(())
}

pub(crate) async fn execute(
    command: Command,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    output.follow(cluster.clock());
    check_preview(&command, output)?;
    match command {
        Command::Status { check: false } => status::show(cluster, output).await,
        Command::Status { check: true } => status::check(cluster, output).await,
        // These run without a cluster too: see `crate::execute`.
        Command::Doctor | Command::Login(_) | Command::Logout => Ok(()),
        Command::Support { command } => support::execute(command, cluster, output).await,
        Command::Cluster { command } => {
            coordinators::execute(command.unwrap_or(ClusterCommand::Status), cluster, output).await
        }
        Command::Backup(args) | Command::Snapshot { command: SnapshotCommand::Save(args) } => {
            snapshot::execute(args, cluster, output).await
        }
        Command::Enforce { off } => {
            let mode = Some(if off { ModeName::Simulate } else { ModeName::Enforce });
            Box::pin(policy::execute(
                PolicyCommand::Apply { file: None, mode, dry_run: false, base: 0 },
                cluster,
                output,
            ))
            .await
        }
        Command::SignIn { name } => people::sign_in(name, cluster, output).await,
        Command::Token { command } => {
            tokens::execute(command.unwrap_or(TokenCommand::List), cluster, output).await
        }
        Command::Config { command } => Box::pin(config::execute(command, cluster, output)).await,
        Command::Hosts { command: Some(command), .. } => hosts::execute(command, cluster, output).await,
        Command::Hosts { command: None, name, mut list } => {
            list.search = list.search.or(unless_list(name));
            agents::list(agents::Listing::Hosts, list, cluster, output).await
        }
        Command::Services { list } => agents::list(agents::Listing::Services, list, cluster, output).await,
        Command::Sensors { command, list } => {
            agents::execute(agents::Role::Sensor, command, list, cluster, output).await
        }
        Command::Responders { command, list } => {
            agents::execute(agents::Role::Responder, command, list, cluster, output).await
        }
        Command::Agents { command } => registry::execute(command, cluster, output).await,
        Command::Admins { command } => {
            admins::execute(command.unwrap_or(AdminCommand::List), cluster, output).await
        }
        Command::Ca { command } => authorities::execute(command, cluster, output).await,
        Command::Block { prefix, ttl, reason, throttle, canary, except_allowed, ports, outgoing } => {
            let ports = ports.or(outgoing.then_some(netguard_core::decision::Ports::Outgoing));
            let options =
                decisions::BlockOptions { prefix, ttl, reason, throttle, canary, except_allowed, ports };
            decisions::block(options, cluster, output).await
        }
        Command::Unblock { target: None, reason, filter, .. } => {
            unblock::lift_selected(filter, reason, cluster, output).await
        }
        Command::Unblock { target: Some(target), reason, only, exact, .. } if only.is_empty() => {
            decisions::unblock(target, reason, exact, cluster, output).await
        }
        Command::Prolong { target, ttl, reason } => {
            decisions::prolong(target, ttl, reason, cluster, output).await
        }
        Command::Undo { number, reason } => decisions::undo(number, reason, cluster, output).await,
        Command::Unblock { target: Some(target), reason, only, .. } => {
            decisions::unblock_imported(&target, reason, &only, cluster, output).await
        }
        Command::Blocklist(args) => {
            decisions::list(BlocklistArgs { prefix: unless_list(args.prefix), ..args }, cluster, output).await
        }
        Command::Report(args) => report::show(args, cluster, output).await,
        Command::Rollouts { command } => rollouts::execute(command, cluster, output).await,
        Command::Content { command } => {
            content::execute(command.unwrap_or(ContentCommand::List), cluster, output).await
        }
        Command::Feeds { command } => feeds::execute(command, cluster, output).await,
        Command::Campaigns { command } => campaigns::execute(command, cluster, output).await,
        Command::Decoys { command } => decoys::execute(command, cluster, output).await,
        Command::Honeytoken { command } => honeytokens::execute(command, cluster, output).await,
        Command::Models { command } => models::execute(command, cluster, output).await,
        Command::Quality(args) => quality::execute(args, cluster, output).await,
        Command::Capture { command } => capture::execute(command, cluster, output).await,
        Command::People { command } => people::execute(command, cluster, output).await,
        Command::ApiTokens { command } => api_tokens::execute(command, cluster, output).await,
        Command::Consoles { command } => consoles::execute(command, cluster, output).await,
        Command::Relays { command } => relays::execute(command, cluster, output).await,
        Command::Outputs { command } => outputs::execute(command, cluster, output).await,
        Command::Alerts { command } => alerts::execute(command, cluster, output).await,
        Command::Allowlist { command } => {
            allowlist::execute(command.unwrap_or(AllowlistCommand::List), cluster, output).await
        }
        Command::Access { command } => access::execute(command, cluster, output).await,
        Command::ProxyConfig(args) => proxy_config::print(&args, cluster, output).await,
        Command::Suspects { host, command } => {
            suspects::execute(host.unwrap_or_default(), command, cluster, output).await
        }
        Command::Forget { address } => decisions::forget(address, cluster, output).await,
        Command::Explain { subject, trace_url, all_hosts, verbose } => {
            explain::show(subject, trace_url, (all_hosts, verbose), cluster, output).await
        }
        Command::Detections { subject, last } => detections::list(subject, last, cluster, output).await,
        Command::Flows { source, destination, either, port, sensor, since, top, by_flows } => {
            let request = ListFlowsRequest {
                source: source.unwrap_or_default(),
                destination: destination.unwrap_or_default(),
                either: either.map(Into::into),
                port: port.map_or(0, u32::from),
                sensor: sensor.unwrap_or_default(),
                since_seconds: since,
                top,
                by_flows,
            };
            flows::show(request, cluster, output).await
        }
        Command::Top { once } => top::run(once, cluster, output).await,
        Command::Watch { after, since, no_follow, types, count } => {
            let (after, since_seconds) = (after.unwrap_or_default(), since.unwrap_or_default());
            let request = WatchRequest { after, types, since_seconds, until_now: no_follow };
            watch::follow(request, count, cluster, output).await
        }
        Command::Events { search, since, types, last } => {
            let since_seconds = since.unwrap_or_default();
            let request = ListEventsRequest { types, search, since_seconds, ..ListEventsRequest::default() };
            watch::list(request, last, cluster, output).await
        }
        Command::Policy { command } => policy::execute(command, cluster, output).await,
        Command::Audit { command: None, after, last, search } => {
            audit::show(after, last, search, cluster, output).await
        }
        Command::Audit { command: Some(AuditCommand::Verify { heads, ca }), .. } => {
            audit::verify(&heads, &ca, cluster, output).await
        }
        Command::Bouncers { command } => {
            bouncers::execute(command.unwrap_or(BouncerCommand::List), cluster, output).await
        }
        Command::Import {
            file,
            format,
            column,
            duration,
            reason,
            kind,
            throttle,
            ports,
            dry_run,
            strict,
        } => {
            let options = import::ImportOptions {
                format,
                column,
                ttl: duration,
                ports,
                reason,
                kind,
                throttle,
                dry_run,
                strict,
            };
            import::import(&file, options, cluster, output).await
        }
        Command::Export { format, verb, ports } => export::run(format, verb, ports, cluster, output).await,
        Command::Completions { shell } => completions(shell, crate::Cli::command(), output),
    }
}

/// Ignores the word `list` in the place of a filter, since other commands have a subcommand of that name.
fn unless_list(filter: Option<String>) -> Option<String> {
    filter.filter(|word| word != "list")
}

/// Prints a completion script. It needs no cluster.
pub(crate) fn completions(
    shell: Shell,
    mut program: clap::Command,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let shell = match shell {
        Shell::Bash => clap_complete::Shell::Bash,
        Shell::Zsh => clap_complete::Shell::Zsh,
        Shell::Fish => clap_complete::Shell::Fish,
    };
    let mut script = Vec::new();
    let name = program.get_name().to_owned();
    clap_complete::generate(shell, &mut program, name, &mut script);
    output.write(&String::from_utf8_lossy(&script))
}
