//! `--preview`: shows what a command would do.

use super::decision_table::decisions_table;
use crate::output::Columns;
use crate::{
    Failure,
    args::{
        AdminCommand, AgentCommand, AlertCommand, AllowlistCommand, ApiTokenCommand, BouncerCommand,
        CaptureCommand, Command, ContentCommand, DecoyCommand, FeedCommand, HoneytokenCommand, ModelCommand,
        PeopleCommand, PolicyCommand, RolloutCommand, TokenCommand,
    },
    cluster::{Cluster, Retry},
    escape,
    moment::format_utc,
    output::{Format, Output, View, table},
};
use netguard_core::plural::counted;
use netguard_proto::{
    json::{AffectedPeers, Preview, PreviewedDecisions},
    v1::{PreviewRequest, preview_request::Change},
};

/// Returns whether a command shows what it would do instead of doing it. All others are refused with `--preview`, so that
/// none of them changes something.
pub(super) fn has_preview(command: &Command) -> bool {
    match command {
        Command::Block { .. } | Command::Prolong { .. } | Command::Undo { .. } | Command::Forget { .. } => {
            true
        }
        Command::Access { command } => command.is_some(),
        Command::Policy { command } => {
            matches!(command, PolicyCommand::Set { .. } | PolicyCommand::Apply { .. })
        }
        Command::Suspects { command, .. } => command.is_some(),
        Command::Hosts { command, .. } => command.is_some(),
        Command::Config { command } => matches!(command, crate::args::ConfigCommand::Apply(_)),
        Command::Admins { command: Some(command) } => matches!(command, AdminCommand::Revoke { .. }),
        Command::Unblock { target, only, .. } => target.is_some() && only.is_empty(),
        Command::Allowlist { command: Some(command) } => {
            matches!(command, AllowlistCommand::Add { from: None, .. } | AllowlistCommand::Remove { .. })
        }
        Command::Rollouts { command } => {
            matches!(command, Some(RolloutCommand::Promote { .. } | RolloutCommand::Revert { .. }))
        }
        Command::Alerts { command } => matches!(
            command,
            Some(
                AlertCommand::Acknowledge { .. }
                    | AlertCommand::Resolve { .. }
                    | AlertCommand::Silence(_)
                    | AlertCommand::Unsilence { .. }
                    | AlertCommand::RemoveChannel { .. }
            )
        ),
        Command::People { command } => !matches!(command, None | Some(PeopleCommand::List)),
        Command::Feeds { command } => {
            !matches!(command, None | Some(FeedCommand::List | FeedCommand::Show(_)))
        }
        Command::Decoys { command } => matches!(
            command,
            Some(DecoyCommand::Open(_) | DecoyCommand::Close(_) | DecoyCommand::Revoke { .. })
        ),
        Command::Honeytoken { command } => !matches!(command, None | Some(HoneytokenCommand::List)),
        Command::Models { command } => !matches!(
            command,
            None | Some(ModelCommand::List | ModelCommand::Show { .. } | ModelCommand::Drift)
        ),
        Command::Quality(args) => args.command.is_some(),
        Command::Capture { command } => {
            matches!(command, Some(CaptureCommand::Stop { .. } | CaptureCommand::Start { .. }))
        }
        Command::ApiTokens { command } => matches!(command, Some(ApiTokenCommand::Revoke { .. })),
        Command::Token { command: Some(command) } => matches!(command, TokenCommand::Revoke { .. }),
        Command::Bouncers { command: Some(command) } => matches!(command, BouncerCommand::Delete { .. }),
        Command::Content { command: Some(command) } => matches!(
            command,
            ContentCommand::Promote { .. } | ContentCommand::Rollback { .. } | ContentCommand::Remove { .. }
        ),
        Command::Sensors { command, .. }
        | Command::Responders { command, .. }
        | Command::Relays { command }
        | Command::Consoles { command } => matches!(command, Some(AgentCommand::Revoke { .. })),
        _ => false,
    }
}

/// Shows what a change would do.
///
/// Errors: the cluster would refuse it.
pub(super) async fn show(
    change: Change,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let request = PreviewRequest { change: Some(change), after: Vec::new() };
    let found = cluster.call(Retry::Safe, async |mut client| client.preview(request.clone()).await).await?;
    let preview = Preview::from(found);
    match preview.refused.clone() {
        None => output.show(&preview),
        Some(why) => {
            // Programs get the whole answer, and both get the exit code of a refusal.
            if output.format != Format::Table {
                output.show(&preview)?;
            }
            Err(Failure::Refused(why))
        }
    }
}

impl View for Preview {
    fn text(&self, now: u64) -> String {
        let mut parts = vec!["Nothing was changed. The command would have this outcome:".to_owned()];
        parts.push(escape::lines(&self.outcome));
        parts.extend(self.notes.iter().map(|note| format!("  {}", escape::one_line(note))));
        if self.unchanged {
            parts.push("Everything is like that already.".to_owned());
        }
        if self.made.count > 0 {
            let first = match self.canaries.as_slice() {
                [] => String::new(),
                canaries => format!(", first {}", escape::one_line(&canaries.join(", "))),
            };
            parts.push(format!("Enforced by {}{first}", counted(self.hosts, "host")));
        }
        parts.extend(
            self.affected.iter().flat_map(|it| [describe_peers(it), AffectedPeers::DELAY.to_owned()]),
        );
        parts.extend(decisions("would end", &self.ended, now));
        parts.extend(decisions("about the same addresses would stay in force", &self.staying, now));
        parts.extend(self.undo.as_ref().map(|undo| format!("To take it back: {}", escape::one_line(undo))));
        parts.join("\n")
    }
}

fn decisions(fate: &str, list: &PreviewedDecisions, now: u64) -> Option<String> {
    let listed = list.decisions.len() as u64;
    let only = if list.count > listed { format!(", of which these are {listed}") } else { String::new() };
    (list.count > 0).then(|| {
        format!(
            "{} {fate}{only}:\n{}",
            counted(list.count, "decision"),
            decisions_table(&mut Columns::default(), &list.decisions, now)
        )
    })
}

/// Describes who communicated, and how far back that is known.
fn describe_peers(peers: &AffectedPeers) -> String {
    let since = format_utc(peers.since_us).map_or_else(
        || "as far as is known: there are no flows".to_owned(),
        |since| format!("since {since}"),
    );
    let silent = match peers.silent.len() {
        0 => String::new(),
        silent => format!(", without what only {silent} silent coordinators know"),
    };
    if peers.addresses == 0 {
        return format!("It would stop nobody who communicated with your hosts, {since}{silent}");
    }
    let at_least = if peers.has_more { "at least " } else { "" };
    let noun = if peers.addresses == 1 { "address" } else { "addresses" };
    let rows = peers.conversations.iter().map(|row| {
        [
            row.source.clone(),
            row.destination.clone(),
            format!("{}/{}", row.protocol, row.destination_port),
            row.sensor.clone(),
            row.volume.flows.to_string(),
            row.volume.bytes().to_string(),
        ]
    });
    format!(
        "It would stop {at_least}{} {noun} that communicated with your hosts, {since}{silent}:\n{}",
        peers.addresses,
        table(["FROM", "TO", "SERVICE", "SEEN BY", "FLOWS", "BYTES"], rows)
    )
}
