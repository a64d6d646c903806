//! Gives each state of a host its message and its remedy.

use super::{
    address,
    host::Host,
    state::{Damaged, Others, Removed, Replaced, State},
};
use netguard_client::membership::Refusal;
use netguard_cluster::backup;
use netguard_core::{content::ContentDigest, identity::Role};
use netguard_daemon::ownership::check_writing;
use serde::Serialize;
use std::{
    fmt, fs,
    path::{Path, PathBuf},
};

/// What is the matter with a host, and the commands that mend it, in their order. A healthy host has none.
#[derive(Debug, Serialize)]
pub(super) struct Advice {
    message: String,
    remedy: Vec<Step>,
    /// The case in which the remedy applies, if NetGuard cannot know whether it does.
    #[serde(skip_serializing_if = "Option::is_none")]
    applies_if: Option<&'static str>,
    /// The end of a log.
    #[serde(skip)]
    details: Option<String>,
}

/// A command. One with the argument `-` reads the token that the command before it has printed.
#[derive(Debug, Serialize)]
struct Step {
    on: Location,
    command: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Location {
    ThisHost,
    /// Any coordinator that works.
    Coordinator,
}

impl fmt::Display for Advice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.", self.message)?;
        for (number, Step { on, command }) in self.remedy.iter().enumerate() {
            let run = match (number, self.applies_if) {
                (0, Some(case)) => format!("If {case}, run"),
                (0, None) => "Run".to_owned(),
                _ => "Then run".to_owned(),
            };
            let place = match on {
                Location::Coordinator => " on a coordinator that works",
                Location::ThisHost if command.split(' ').any(|word| word == "-") => {
                    " here, and paste the token"
                }
                Location::ThisHost => "",
            };
            write!(f, "\n{run} `{command}`{place}.")?;
        }
        self.details.iter().try_for_each(|details| write!(f, "\n{details}"))
    }
}

impl std::error::Error for Advice {}

fn on_coordinator(command: impl Into<String>) -> Step {
    Step { on: Location::Coordinator, command: command.into() }
}

fn quoted(path: &Path) -> String {
    let text = path.to_string_lossy();
    shlex::try_quote(&text).map_or_else(|_| text.to_string(), Into::into)
}

impl Host {
    pub(super) fn advice(&self, state: &State) -> Advice {
        let details = match state {
            State::Stopped(role) if !self.is_all_stopped() => Some(self.service(*role).end_of_log()),
            _ => None,
        };
        let applies_if = match state {
            State::New => Some("this host is to be protected alone"),
            State::CutOff(_) => Some("the coordinators have moved, and ADDRESS is the new address of one"),
            State::Moved { is_other_machine: true, .. } => Some("it is the same host"),
            State::Copied { is_the_copy: false } => Some("this machine is the copy"),
            State::Reverted { others: Others::Minority, .. }
            | State::Damaged { part: Damaged::Node | Damaged::Data, others: Others::Minority, .. } => {
                Some("no majority of the coordinators can be started without this one")
            }
            _ => None,
        };
        Advice { message: self.message(state), remedy: self.remedy(state), applies_if, details }
    }

    fn message(&self, state: &State) -> String {
        let name = self.name_in_fleet();
        match state {
            State::New => format!(
                "NetGuard is not set up in {}. `netguard init` begins a fleet, `netguard join` joins one, `netguard restore FILE` restores a backup, and --data-dir names another directory",
                self.home.display()
            ),
            State::Alone => "this host is in no fleet".to_owned(),
            State::Member => format!("this host is {name} in its fleet"),
            State::Coordinator => format!("this host is {name}, a coordinator of its fleet"),
            State::Joining if self.is_joining() => {
                "this coordinator is not admitted yet: open TCP 7444 between the coordinators in both directions".to_owned()
            }
            State::Joining => "this host lacks a sensor or a responder of its fleet".to_owned(),
            State::Stopped(_) if self.is_all_stopped() => "NetGuard is stopped on this host".to_owned(),
            State::Stopped(role) => {
                let disk = self.directory(*role).and_then(|directory| check_writing(&directory)).err();
                format!("the {role} of this host does not run{}", disk.map(|why| format!(": {why:#}")).unwrap_or_default())
            }
            State::CutOff(servers) if servers.is_empty() => "this host knows no coordinator".to_owned(),
            State::CutOff(servers) => format!(
                "no coordinator answers at {}.\nIf they are down, start them{}",
                servers.join(", "),
                if self.is_coordinator() { ".\nIf they are lost for good, run `netguard recover`" } else { "" }
            ),
            State::Moved { is_other_machine: true, .. } => format!(
                "this machine has the identity of {name}, but other ids than when it joined.\nIf it is a copy, run `{}` with a token from `netguard token create`",
                self.here(&format!("join - --new-host --name {}", self.unused_name())).command
            ),
            State::Moved { lost_address, .. } => format!(
                "the fleet connects to this coordinator at {}, which is no address of this machine any more",
                lost_address.as_ref().map(ToString::to_string).unwrap_or_default()
            ),
            State::Copied { is_the_copy: true } => {
                format!("this machine is a copy of {name}, and needs an identity of its own. You can choose another name")
            }
            State::Copied { is_the_copy: false } => {
                format!("two machines have the identity of {name}.\nIf this one is the original, it needs nothing: run `netguard status` on the other one")
            }
            State::Reverted { why, .. } => format!("the coordinator does not start, since {why}"),
            State::Damaged { part: Damaged::Data, why, others: Others::None } => {
                let loss = match self.newest_backup() {
                    Some(_) => "Changes after its last backup are lost",
                    None => "There is no intact backup here: `netguard restore FILE` takes one from elsewhere. Without one, begin anew",
                };
                format!("{why}. No other coordinator has this data. {loss}")
            }
            State::Damaged { why, .. } => why.clone(),
            State::Removed(Removed::Coordinator) => "the fleet no longer has the coordinator of this host".to_owned(),
            State::Removed(Removed::Agents(Refusal::Expired)) => {
                "the certificates of this host have expired, and can no longer be renewed".to_owned()
            }
            State::Removed(Removed::Agents(Refusal::Revoked)) => "the fleet has revoked this host".to_owned(),
            State::Removed(Removed::Agents(_)) => {
                "the fleet no longer knows this host. If it is not to return, run `netguard leave` instead".to_owned()
            }
            State::Replaced(Replaced::ByMachine) => format!(
                "another machine has replaced this one as {name}. If it is not to return under another name, run `netguard leave` instead"
            ),
            State::Replaced(Replaced::ByRecovery { why }) => {
                format!("{why}, so it confirms no change")
            }
        }
    }

    fn remedy(&self, state: &State) -> Vec<Step> {
        let replace = || {
            vec![
                on_coordinator(format!("netguard hosts replace {}", self.name_in_fleet())),
                self.here("join -"),
            ]
        };
        let with_token = |is_coordinator: bool, options: &str| {
            let (role, option) =
                if is_coordinator { (" --role coordinator", " --coordinator") } else { ("", "") };
            vec![
                on_coordinator(format!("netguard token create{role}")),
                self.here(&format!("join -{option}{options}")),
            ]
        };
        match state {
            State::Alone | State::Member | State::Coordinator => Vec::new(),
            State::New if self.has_units => vec![Self::as_typed("systemctl enable --now netguard")],
            State::New => vec![self.here("run")],
            State::Stopped(_) if self.has_units && self.is_all_stopped() => vec![self.here("start")],
            State::Stopped(_) => match self.restart_command().strip_prefix("netguard ") {
                Some(arguments) => vec![self.here(arguments)],
                None => vec![Self::as_typed(self.restart_command())],
            },
            State::CutOff(_) => vec![self.here("join --server ADDRESS")],
            State::Moved { is_other_machine, lost_address } => {
                let same_host = if *is_other_machine { " --same-host" } else { "" };
                let present =
                    address::of_this_host().map_or_else(|| "ADDRESS".to_owned(), |own| own.to_string());
                let address =
                    lost_address.as_ref().map(|_| format!(" --address {present}")).unwrap_or_default();
                vec![self.here(&format!("join{same_host}{address}"))]
            }
            State::Copied { .. } | State::Replaced(Replaced::ByMachine) => {
                with_token(false, &format!(" --new-host --name {}", self.unused_name()))
            }
            State::Damaged { part: Damaged::Node, others: Others::None, .. } => {
                vec![self.here("recover")]
            }
            State::Damaged { part: Damaged::Data, others: Others::None, .. } => {
                let restore = self.newest_backup().map(|file| format!("restore {} --yes", quoted(&file)));
                vec![self.here(restore.as_deref().unwrap_or("leave --force"))]
            }
            State::Reverted { others, .. }
            | State::Damaged { part: Damaged::Node | Damaged::Data, others, .. } => {
                let recover = (*others == Others::Minority).then(|| on_coordinator("netguard recover"));
                recover.into_iter().chain(replace()).collect()
            }
            State::Replaced(Replaced::ByRecovery { .. }) => replace(),
            State::Removed(Removed::Coordinator) => with_token(true, ""),
            _ if !self.needs_token(state) => vec![self.here("join")],
            State::Removed(Removed::Agents(Refusal::Unknown)) => with_token(false, ""),
            State::Joining | State::Damaged { .. } | State::Removed(Removed::Agents(_)) => replace(),
        }
    }

    /// Returns whether `netguard join` cannot mend a state without a token. A coordinator enrols the other roles of its host, and a
    /// responder its decoy.
    pub(super) fn needs_token(&self, state: &State) -> bool {
        match state {
            State::Damaged { part: Damaged::Identity(role), .. } => {
                !self.is_coordinator() && *role != Role::Decoy
            }
            State::Joining | State::Removed(Removed::Agents(_)) => !self.is_coordinator(),
            _ => self.is_alone() || *state == State::New || state.has_unfit_coordinator(),
        }
    }

    /// Returns a command of `netguard` for this host.
    fn here(&self, arguments: &str) -> Step {
        let is_named = self.home == self.settings_dir;
        let place = if is_named { format!(" --data-dir {}", quoted(&self.home)) } else { String::new() };
        Self::as_typed(&format!("netguard {arguments}{place}"))
    }

    fn as_typed(command: &str) -> Step {
        Step { on: Location::ThisHost, command: command.to_owned() }
    }

    fn is_all_stopped(&self) -> bool {
        self.roles().unwrap_or_default().into_iter().all(|role| self.service(role).pid().is_none())
    }

    /// Returns the name of this host in its fleet, or else the one that it would get.
    fn name_in_fleet(&self) -> String {
        self.name().or_else(netguard_client::machine::host_name).unwrap_or_else(|| "NAME".to_owned())
    }

    /// Proposes a name for a copy: that of the machine if it differs, or else one that follows from its address.
    pub(super) fn unused_name(&self) -> String {
        let name = self.name_in_fleet();
        let digest = ContentDigest::of(format!("{:?}", address::of_this_host()).as_bytes()).to_string();
        netguard_client::machine::host_name()
            .filter(|own| *own != name)
            .unwrap_or_else(|| format!("{name:.58}-{digest:.4}"))
    }

    fn newest_backup(&self) -> Option<PathBuf> {
        let entries = fs::read_dir(self.directory(Role::Coordinator).ok()?.join(backup::DIRECTORY)).ok()?;
        let files = entries.flatten().map(|entry| entry.path());
        let mut backups: Vec<_> =
            files.filter(|file| file.extension().is_some_and(|end| end == "backup")).collect();
        backups.sort_by_key(|file| file.metadata().and_then(|found| found.modified()).ok());
        backups.into_iter().rev().find(|file| backup::inspect(file).is_ok())
    }
}
