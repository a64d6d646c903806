//! The command line of `netguard-admin`. Comments on options and commands are their help texts.

mod access;
mod alerts;
mod audit;
mod authorities;
mod capture;
mod config;
mod content;
mod decoys;
mod feeds;
mod help;
mod hosts;
mod login;
mod members;
mod models;
mod names;
mod outputs;
mod past;
mod people;
mod rules;
mod suspects;

pub(crate) use access::{AccessCommand, NginxForm};
pub use access::{ProxyConfigArgs, ProxyKind};
pub(crate) use alerts::{AlertCommand, SilenceArgs};
pub(crate) use audit::AuditCommand;
pub(crate) use authorities::AuthorityCommand;
pub(crate) use capture::{CaptureCommand, SaveArgs};
pub(crate) use config::{ConfigCommand, ConfigFile};
pub(crate) use content::ContentCommand;
pub(crate) use decoys::{DecoyCommand, HoneytokenCommand, PortArgs, SessionArgs};
pub(crate) use feeds::{CampaignCommand, FeedCommand, FeedName, FeedOptions, FeedTest};
pub(crate) use hosts::{HostArgs, HostCommand};
pub(crate) use login::LoginArgs;
pub(crate) use members::{
    AdminCommand, AgentCommand, BackupArgs, BouncerCommand, ClusterCommand, RegistryCommand, SnapshotCommand,
    SupportCommand, TokenCommand,
};
pub(crate) use models::{ModelCommand, QualityArgs, QualityCommand};
pub(crate) use names::{ModeName, OriginName, Shell, VerbName};
pub(crate) use outputs::OutputCommand;
pub(crate) use past::{BlocklistArgs, ReportArgs, ReportFormat};
pub(crate) use people::{ApiTokenCommand, PeopleCommand, PersonRole};
pub(crate) use rules::{AllowlistCommand, PolicyCommand, RolloutCommand};
pub(crate) use suspects::SuspectCommand;

use crate::{
    lists::{ListFormat, parse_ttl},
    moment::parse_seconds,
    output::Format,
};
use clap::{Args, Parser, Subcommand};
use help::Arranged as _;
pub use help::{EVERYDAY_COMMANDS, with_groups};
use netguard_client::trace_url::TraceUrl;
use netguard_core::decision::Ports;
use std::path::PathBuf;

/// The heading in the help for the options that all commands have.
const GLOBAL_OPTIONS: &str = "Options of all commands";

/// Query and control NetGuard on one host or on a whole fleet.
#[derive(Debug, Parser)]
#[command(
    name = "netguard-admin",
    version,
    arg_required_else_help = true,
    arranged(),
    after_help = "Examples:\n  \
        netguard status\n  \
        netguard block 203.0.113.7 --for 4h --reason 'seen in the mail log'\n  \
        netguard explain 203.0.113.7\n  \
        netguard report --since 7d\n  \
        netguard -o json blocklist | jq -r '.decisions[].target'\n  \
        netguard enforce\n\n\
        Exit codes: 0 done, 1 refused by the cluster (doctor and status --check: something needs attention), 2 wrong usage, 3 no coordinator reached."
)]
pub struct Cli {
    #[command(flatten)]
    pub connection: Connection,
    #[command(subcommand)]
    pub command: Command,
}

/// Which coordinators to query, with which identity, and how to print the answer.
#[derive(Debug, Clone, Args)]
pub struct Connection {
    /// Coordinators to query; when one is unreachable, the next one is tried [default: 127.0.0.1:7443, then the
    /// other members of its cluster]
    #[arg(long, global = true, help_heading = GLOBAL_OPTIONS, env = "NETGUARD_SERVER", value_name = "HOST:PORT[,…]", value_delimiter = ',')]
    pub server: Vec<String>,
    /// Directory with key.pem, cert.pem and ca.pem [default: ~/.config/netguard, else /etc/netguard/admin, else that of
    /// `netguard run`; root on a coordinator needs none]
    #[arg(long, global = true, help_heading = GLOBAL_OPTIONS, env = "NETGUARD_IDENTITY", value_name = "DIR")]
    pub identity: Option<PathBuf>,
    /// Directory that this host was set up with, if it is not the default one
    #[arg(long, global = true, help_heading = GLOBAL_OPTIONS, env = "NETGUARD_DATA_DIR", value_name = "DIR")]
    pub data_dir: Option<PathBuf>,
    /// Output format
    #[arg(short, long, global = true, help_heading = GLOBAL_OPTIONS, value_enum, default_value = "table")]
    pub output: Format,
    /// Accept the answer of one coordinator without confirmation that it is current
    #[arg(long, global = true, help_heading = GLOBAL_OPTIONS)]
    pub stale: bool,
    /// Show what the command would change and which sources, hosts and users it affects, without changing anything
    #[arg(long, global = true, help_heading = GLOBAL_OPTIONS)]
    pub preview: bool,
    /// Show whole tables, also if they are wider than the terminal
    #[arg(long, global = true, help_heading = GLOBAL_OPTIONS)]
    pub wide: bool,
}

/// Selects the decisions to remove together: those that match every option given.
#[derive(Debug, Clone, Args)]
pub struct DecisionFilter {
    /// Every decision based on evidence of this sensor alone, or mainly
    #[arg(long, value_name = "ID")]
    pub sensor: Option<String>,
    /// Every decision for this detection alone, such as port_scan
    #[arg(long)]
    pub kind: Option<String>,
    /// Every decision made within this time, including those of users
    #[arg(long, value_parser = parse_seconds, value_name = "DURATION")]
    pub since: Option<u64>,
    /// Every decision from this origin
    #[arg(long, value_enum)]
    pub origin: Option<OriginName>,
    /// Remove the decisions; without this option they are only shown
    #[arg(long)]
    pub yes: bool,
}

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Show whether your hosts are protected, and what to do about each problem
    #[command(after_help = "Examples:\n  netguard status\n  netguard status --check")]
    Status {
        /// Exit with code 1 when something needs attention, for scripts and health checks
        #[arg(long)]
        check: bool,
    },
    /// Watch attackers, decisions and hosts live on this terminal
    #[command(
        after_help = "Examples:\n  netguard top\n  netguard top --once\n\nPress ? for a list of all keys, and q to quit."
    )]
    Top {
        /// Print the view once as text and exit
        #[arg(long)]
        once: bool,
    },
    /// Check the fleet and this host for problems, with a remedy for each
    #[command(
        after_help = "Checks coordinators, certificates, clocks, versions and agents. Run as root, it also checks what the NetGuard \
                      programs on this host need: kernel, firewall, interfaces. Exit code 1 when it finds a fault.\n\nExample:\n  netguard doctor"
    )]
    Doctor,
    /// Collect information for a support request
    #[command(after_help = "Example:\n  netguard support dump")]
    Support {
        #[command(subcommand)]
        command: SupportCommand,
    },
    /// List, add, replace or remove the coordinators
    #[command(after_help = "Example:\n  netguard coordinators status")]
    #[command(name = "coordinators")]
    Cluster {
        #[command(subcommand)]
        command: Option<ClusterCommand>,
    },
    /// Switch blocking on, for all hosts; until then, automatic decisions are only shown
    #[command(after_help = "Examples:\n  netguard enforce\n  netguard enforce --off")]
    Enforce {
        /// Only show new automatic decisions again
        #[arg(long)]
        off: bool,
    },
    /// Administer NetGuard on Kubernetes from this machine, with your kubeconfig
    #[command(
        after_help = "Examples:\n  netguard login\n  netguard login --context prod --namespace security\n\nThe RBAC of Kubernetes chooses your role. All other commands then go through the API server, until `netguard logout`."
    )]
    Login(LoginArgs),
    /// Delete the identity that `login` has stored
    #[command(after_help = "Example:\n  netguard logout")]
    Logout,
    /// Print a link that signs you in to the web console; a new name gets an account as owner
    #[command(after_help = "Example:\n  netguard sign-in alice")]
    SignIn {
        /// Name of your account
        name: String,
    },
    /// Save decisions, settings and keys in one file
    #[command(
        after_help = "Examples:\n  netguard backup netguard.backup\n  netguard backup netguard.backup --key-file /root/backup.key\n\nAnybody who has the file, and its key if it is encrypted, can issue certificates for any role, and read the passwords and URLs of alert channels. `netguard restore FILE` goes back to it."
    )]
    Backup(BackupArgs),
    /// The earlier name of `backup`
    #[command(after_help = "Example:\n  netguard snapshot save netguard.backup")]
    Snapshot {
        #[command(subcommand)]
        command: SnapshotCommand,
    },
    /// Create the tokens with which hosts join the fleet
    #[command(after_help = "Examples:\n  netguard token create\n  netguard token create --uses 50 --for 1d")]
    Token {
        #[command(subcommand)]
        command: Option<TokenCommand>,
    },
    /// Keep the settings of the whole fleet in one file
    #[command(after_help = "Example:\n  netguard config export")]
    Config {
        #[command(subcommand)]
        command: ConfigCommand,
    },
    /// List, remove, rename, replace or label hosts
    #[command(
        after_help = "Examples:\n  netguard hosts\n  netguard hosts label web-1 role=web\n  netguard hosts remove web-3"
    )]
    Hosts {
        #[command(subcommand)]
        command: Option<HostCommand>,
        /// Short for --search
        name: Option<String>,
        #[command(flatten)]
        list: HostArgs,
    },
    /// List the open ports of hosts and containers, and whether each is protected
    #[command(
        after_help = "The filters select hosts.\n\nExamples:\n  netguard services\n  netguard services --search web-1\n  netguard services --state unprotected    # the hosts with such a service"
    )]
    Services {
        #[command(flatten)]
        list: HostArgs,
    },
    /// List the sensors with what they lost, or revoke one
    Sensors {
        #[command(subcommand)]
        command: Option<AgentCommand>,
        #[command(flatten)]
        list: HostArgs,
    },
    /// List the responders with what their kernels enforce, or revoke one
    Responders {
        #[command(subcommand)]
        command: Option<AgentCommand>,
        #[command(flatten)]
        list: HostArgs,
    },
    /// Accept the networks of a sensor, or drop agents that are gone
    Agents {
        #[command(subcommand)]
        command: RegistryCommand,
    },
    /// Show or replace the certificate authorities of the fleet
    Ca {
        #[command(subcommand)]
        command: AuthorityCommand,
    },
    /// List or revoke the certificates that may run these commands
    #[command(after_help = "Example:\n  netguard admins")]
    Admins {
        #[command(subcommand)]
        command: Option<AdminCommand>,
    },
    /// Manage the users of the web console
    #[command(after_help = "Example:\n  netguard people add alice --role owner")]
    People {
        #[command(subcommand)]
        command: Option<PeopleCommand>,
    },
    /// Give programs a token for the REST API
    #[command(after_help = "Example:\n  netguard api-tokens")]
    ApiTokens {
        #[command(subcommand)]
        command: Option<ApiTokenCommand>,
    },
    /// List the web consoles, or revoke one
    Consoles {
        #[command(subcommand)]
        command: Option<AgentCommand>,
    },
    /// Block an IP address or a network on every host
    #[command(
        after_help = "Examples:\n  netguard block 203.0.113.7\n  netguard block 2001:db8:1::/48 --for 30d --reason 'spam network'\n  netguard block 203.0.113.7 --throttle   # limit new connections only"
    )]
    #[command(visible_alias = "ban")]
    Block {
        /// Address or prefix
        prefix: String,
        /// Duration, such as 90s, 4h or 30d [default: from the policy]
        #[arg(long, value_parser = parse_seconds, value_name = "DURATION")]
        ttl: Option<u64>,
        /// Reason, for the record
        #[arg(long, default_value = "")]
        reason: String,
        /// Limit the rate of new connections instead of dropping all packets
        #[arg(long)]
        throttle: bool,
        /// Enforce it on a few hosts first, even if it is small (wide prefixes and long lists always start this way)
        #[arg(long)]
        canary: bool,
        /// Leave out the addresses in the prefix that must never be blocked, and block the rest
        #[arg(long)]
        except_allowed: bool,
        /// Close only one service: web, mail, ssh, or the number of a port [default: all ports]
        #[arg(long, conflicts_with = "throttle")]
        ports: Option<Ports>,
        /// Also stop what your hosts send to it, and report each host that tries
        #[arg(long, conflicts_with_all = ["throttle", "ports", "except_allowed"])]
        outgoing: bool,
    },
    /// Remove a block, for example after a false positive
    #[command(
        after_help = "Examples:\n  netguard unblock 203.0.113.7\n  netguard unblock 203.0.113.0/24   # every decision within\n  netguard unblock 6f0c1a…          # one decision by its id\n  netguard unblock --sensor web-1      # shows what only web-1 saw\n  netguard unblock --kind port_scan --since 2h --yes"
    )]
    #[command(visible_alias = "unban")]
    Unblock {
        /// Address or prefix (removes every decision within it), or the id of one decision
        #[arg(
            id = "what",
            value_name = "TARGET",
            required_unless_present_any = ["sensor", "kind", "since", "origin"],
            conflicts_with_all = ["sensor", "kind", "since", "origin"]
        )]
        target: Option<String>,
        #[command(flatten)]
        filter: DecisionFilter,
        /// Reason, for the record
        #[arg(long, default_value = "")]
        reason: String,
        /// Remove only what was imported with this reason for exactly this address or prefix; it stays blocked while there are other
        /// reasons. It is no error if there is no such import. Given several times, the first reason that exists is used
        #[arg(long, value_name = "REASON", requires = "what")]
        only: Vec<String>,
        /// Remove only the decisions about exactly this prefix, and none within it
        #[arg(long, requires = "what", conflicts_with = "only")]
        exact: bool,
    },
    /// Let a block last longer, with its origin, reason and ports as they are
    #[command(after_help = "Example:\n  netguard prolong 203.0.113.7 --for 7d")]
    Prolong {
        /// Address or prefix, or the id of one decision
        #[arg(id = "what", value_name = "TARGET")]
        target: String,
        /// Time from now until its new end, such as 4h or 30d
        #[arg(long, value_parser = parse_seconds, value_name = "DURATION")]
        ttl: u64,
        /// Reason, for the record
        #[arg(long, default_value = "")]
        reason: String,
    },
    /// Take back a block, an unblock or a change of the allowlist
    #[command(
        after_help = "Examples:\n  netguard undo      # your last change\n  netguard undo 57   # an entry of `netguard audit`"
    )]
    Undo {
        /// Number of the change in the audit trail [default: your last change]
        number: Option<u64>,
        /// Reason, for the record
        #[arg(long, default_value = "")]
        reason: String,
    },
    /// Show access rules, the rate limits of websites, and trusted lists
    #[command(
        after_help = "They are settings of the policy. Examples:\n  netguard policy set 'access.ssh={ports: [22], only: [country:DE]}'\n  netguard policy set 'sites.example.org={requests_per_second: 20}'\n  netguard access"
    )]
    Access {
        #[command(subcommand)]
        command: Option<AccessCommand>,
    },
    /// Connect a web server or reverse proxy to NetGuard, or print the lines that do
    #[command(
        after_help = "Examples:\n  netguard proxy-config nginx\n  netguard proxy-config traefik --kubernetes"
    )]
    ProxyConfig(ProxyConfigArgs),
    /// List your own hosts that may be compromised, and their outgoing activity to review
    #[command(after_help = "Examples:\n  netguard suspects\n  netguard suspects --host web-2")]
    Suspects {
        /// Only this host
        #[arg(long, global = true)]
        host: Option<String>,
        #[command(subcommand)]
        command: Option<SuspectCommand>,
    },
    /// Erase an address where that is possible, and list where it remains
    #[command(after_help = "Example:\n  netguard forget 203.0.113.7")]
    Forget {
        /// IP address; one of IPv6 stands for its /64
        address: String,
    },
    /// List what is blocked now, or with --since what was blocked before
    #[command(
        after_help = "Examples:\n  netguard blocklist\n  netguard blocklist --since 7d --service ssh\n  netguard blocklist 10.0.0.0/8 --enforced\n  netguard blocklist --search 'ssh 198.51.100.0/24'\n  netguard blocklist --kind port_scan --count\n  netguard -o json blocklist --verb throttle"
    )]
    #[command(visible_alias = "decisions")]
    Blocklist(BlocklistArgs),
    /// Sum up the attacks of a period, with likely false positives first
    #[command(
        after_help = "Examples:\n  netguard report --since 7d\n  netguard report --since 2026-01-01 --until 2026-02-01 --format markdown\n  netguard -o json report --service ssh --top 100\n\n`netguard blocklist --since 7d` lists the decisions one by one."
    )]
    Report(ReportArgs),
    /// Follow, finish or take back large changes, which a few hosts (canaries) enforce first
    #[command(after_help = "Example:\n  netguard rollouts")]
    Rollouts {
        #[command(subcommand)]
        command: Option<RolloutCommand>,
    },
    /// Add packs of detection rules: your own, those of CrowdSec or of Sigma
    #[command(after_help = "Example:\n  netguard packs")]
    #[command(name = "packs", alias = "content")]
    Content {
        #[command(subcommand)]
        command: Option<ContentCommand>,
    },
    /// Subscribe to threat feeds and to lists of trusted addresses
    #[command(after_help = "Examples:\n  netguard feeds catalogue\n  netguard feeds add spamhaus-drop")]
    Feeds {
        #[command(subcommand)]
        command: Option<FeedCommand>,
    },
    /// List groups of attackers that act alike
    Campaigns {
        #[command(subcommand)]
        command: Option<CampaignCommand>,
    },
    /// Show what attackers did at your honeypots (decoys), or open and close their ports
    #[command(after_help = "Examples:\n  netguard decoys\n  netguard decoys sessions")]
    Decoys {
        #[command(subcommand)]
        command: Option<DecoyCommand>,
    },
    /// Create fake credentials that raise an alert when they are used
    #[command(after_help = "Example:\n  netguard honeytoken")]
    Honeytoken {
        #[command(subcommand)]
        command: Option<HoneytokenCommand>,
    },
    /// Show, train and activate the models that learn the baseline of this fleet
    #[command(after_help = "Example:\n  netguard models")]
    Models {
        #[command(subcommand)]
        command: Option<ModelCommand>,
    },
    /// Show how good detection was on each day: latency, false alarms, techniques and decoys
    Quality(QualityArgs),
    /// Pause the capture of sensors, or fetch packets from one
    Capture {
        #[command(subcommand)]
        command: Option<CaptureCommand>,
    },
    /// List the relays that may send events to other systems, or revoke one
    Relays {
        #[command(subcommand)]
        command: Option<AgentCommand>,
    },
    /// Check the delivery of events to your SIEM, to Kafka and to other systems
    #[command(after_help = "Example:\n  netguard outputs")]
    Outputs {
        #[command(subcommand)]
        command: Option<OutputCommand>,
    },
    /// List, acknowledge, resolve or silence alerts
    #[command(
        after_help = "Examples:\n  netguard alerts\n  netguard alerts acknowledge 12 --for 4h\n  netguard alerts test email"
    )]
    Alerts {
        #[command(subcommand)]
        command: Option<AlertCommand>,
    },
    /// List, add or remove the addresses that are never blocked
    #[command(
        after_help = "Examples:\n  netguard allowlist\n  netguard allowlist add 198.51.100.0/24 --reason 'office'\n  netguard allowlist add 203.0.113.7 --for 7d\n  netguard allowlist remove 203.0.113.7"
    )]
    #[command(visible_alias = "whitelist")]
    Allowlist {
        #[command(subcommand)]
        command: Option<AllowlistCommand>,
    },
    /// Show why an address is blocked or not
    #[command(
        after_help = "Examples:\n  netguard explain 203.0.113.7\n  netguard explain 203.0.113.7 --verbose\n  netguard explain tcp/10.0.0.1:80\n  netguard explain 6f0c1a…   # a decision id"
    )]
    Explain {
        /// Address or prefix, a service such as tcp/10.0.0.1:80, account:NAME, host:NAME, or the id of a decision
        #[arg(value_name = "SUBJECT")]
        subject: String,
        /// URL of a trace in your tracing system, such as http://jaeger:16686/trace/{trace_id}, instead of the coordinators' `telemetry.trace_url`
        #[arg(long, env = "NETGUARD_TRACE_URL", value_name = "URL")]
        trace_url: Option<TraceUrl>,
        /// List every host, also if there are more than 100. JSON and YAML always do
        #[arg(long)]
        all_hosts: bool,
        /// Show everything: scores, evidence, times, each host, and ended decisions
        #[arg(short, long)]
        verbose: bool,
    },
    /// List what was found about accounts, hosts and networks, on which no firewall can act
    #[command(
        after_help = "Examples:\n  netguard detections\n  netguard detections account:alice\n  netguard -o json detections --last 1000"
    )]
    Detections {
        /// Only those about this account, host or network, such as account:alice, host:web-1 or 192.0.2.0/24
        #[arg(value_name = "SUBJECT")]
        subject: Option<String>,
        /// Number of most recent detections to show
        #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..=1000))]
        last: u32,
    },
    /// List which addresses communicated, as the sensors counted it
    #[command(
        after_help = "Examples:\n  netguard flows\n  netguard flows --destination 10.0.0.5 --port 22 --since 15m\n  netguard -o json flows --source 203.0.113.0/24 --top 100 --by-flows\n\nSensors count separately: a flow that two sensors saw is listed twice."
    )]
    Flows {
        /// Only flows from this address or prefix
        #[arg(long, value_name = "ADDRESS")]
        source: Option<String>,
        /// Only flows to this address or prefix
        #[arg(long, value_name = "ADDRESS")]
        destination: Option<String>,
        /// Only flows from or to this address or prefix
        #[arg(long, value_name = "ADDRESS")]
        either: Option<netguard_core::net::Prefix>,
        /// Only flows to this port
        #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
        port: Option<u16>,
        /// Only flows that this sensor saw
        #[arg(long, value_name = "ID")]
        sensor: Option<String>,
        /// How far to look back
        #[arg(long, value_parser = parse_seconds, value_name = "DURATION", default_value = "1h")]
        since: u64,
        /// Maximum number of rows to show
        #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u32).range(1..=1000))]
        top: u32,
        /// Sort by number of flows instead of bytes
        #[arg(long)]
        by_flows: bool,
    },
    /// Print events as they happen
    #[command(
        after_help = "Examples:\n  netguard watch\n  netguard watch --since 2d --type decision,unblock\n  netguard -o json watch --since 24h --no-follow   # what happened today\n  netguard -o json watch --after 41.1_1.3.7        # resume, at any coordinator\n\nCoordinators store events for 30 days (history in their configuration)."
    )]
    Watch {
        /// Resume after this cursor, which `-o json` shows for each event
        #[arg(long, value_name = "CURSOR")]
        after: Option<String>,
        /// Begin with the events that have happened since then
        #[arg(long, value_parser = parse_seconds, value_name = "DURATION", conflicts_with = "after")]
        since: Option<u64>,
        /// End after the events that have happened, instead of waiting for more
        #[arg(long)]
        no_follow: bool,
        /// Only these event types
        #[arg(long = "type", value_name = "TYPE", value_delimiter = ',')]
        types: Vec<String>,
        /// Stop after this number of events
        #[arg(long)]
        count: Option<u64>,
    },
    /// Find events that have happened
    #[command(
        after_help = "Examples:\n  netguard events\n  netguard events 203.0.113.7 --since 2d\n  netguard -o json events --type decision --since 1d --last 0\n\nIf older events are left out, standard error says so, and in JSON the first event has the field `more`."
    )]
    Events {
        /// Only events in which this text occurs, in any case
        #[arg(default_value = "", value_name = "TEXT")]
        search: String,
        /// Only events of this time
        #[arg(long, value_parser = parse_seconds, value_name = "DURATION")]
        since: Option<u64>,
        /// Only these event types
        #[arg(long = "type", value_name = "TYPE", value_delimiter = ',')]
        types: Vec<String>,
        /// Number of most recent events to show; 0 for all
        #[arg(long, visible_alias = "limit", default_value_t = 50)]
        last: usize,
    },
    /// Tune thresholds and durations, and choose what is enforced
    #[command(after_help = "Examples:\n  netguard policy set mode=enforce\n  netguard policy show")]
    Policy {
        #[command(subcommand)]
        command: PolicyCommand,
    },
    /// Show who changed what, or check that nobody has changed the record of it
    #[command(after_help = "Example:\n  netguard audit --last 10")]
    #[command(args_conflicts_with_subcommands = true)]
    Audit {
        #[command(subcommand)]
        command: Option<AuditCommand>,
        /// Only entries after this number
        #[arg(long, default_value_t = 0)]
        after: u64,
        /// Number of most recent entries to show; 0 for all
        #[arg(long, visible_alias = "limit", default_value_t = 50)]
        last: usize,
        /// Only entries with these words; an address or prefix finds those that overlap it
        #[arg(long, value_name = "WORDS")]
        search: Option<String>,
    },
    /// Give CrowdSec's bouncers and similar programs a key to read the blocks
    Bouncers {
        #[command(subcommand)]
        command: Option<BouncerCommand>,
    },
    /// Block the addresses of a list from another program
    #[command(
        after_help = "Examples:\n  netguard import drop.txt --for 1d --reason 'Spamhaus DROP'\n  ipset save bad | netguard import - --dry-run\n  cscli decisions list -o json | netguard import -\n\nEach entry is checked by itself: an address that must never be blocked is refused with its line number, and the rest is imported (with --strict: nothing)."
    )]
    Import {
        /// The list; `-` for standard input
        file: PathBuf,
        /// Format of the list
        #[arg(long, value_enum, default_value = "auto")]
        format: ListFormat,
        /// The column or field with the entries, by name or number; A,B for several, A..B for ranges, A/B for prefix lengths [default: recognised]
        #[arg(long)]
        column: Option<String>,
        /// Duration for every entry, instead of the list's own; `forever`, -1 and durations beyond the policy's maximum are
        /// shortened to that maximum [default: the list's, else the policy's]
        #[arg(long, value_parser = parse_ttl, allow_hyphen_values = true, value_name = "DURATION")]
        duration: Option<u64>,
        /// Reason for every entry, instead of the list's own
        #[arg(long, default_value = "")]
        reason: String,
        /// Detection to record, such as brute_force
        #[arg(long, default_value = "")]
        kind: String,
        /// Limit the rate of new connections instead of dropping all packets
        #[arg(long)]
        throttle: bool,
        /// Close only one service: web, mail, ssh, or the number of a port [default: all ports]
        #[arg(long, conflicts_with = "throttle")]
        ports: Option<Ports>,
        /// Show what would be refused and why, and change nothing
        #[arg(long)]
        dry_run: bool,
        /// Import nothing if any line would be refused
        #[arg(long)]
        strict: bool,
    },
    /// Print the enforced decisions as a list for another program
    #[command(
        after_help = "Examples:\n  netguard export > blocked.txt                # addresses only\n  netguard export --format csv > blocked.csv   # with durations and reasons, for `import`\n  netguard export --format ipset | ipset restore\n  netguard export --format nft | nft -f -"
    )]
    Export {
        /// Format of the list
        #[arg(long, value_enum, default_value = "text")]
        format: ListFormat,
        /// Verb of the decisions to export
        #[arg(long, value_enum, default_value = "block")]
        verb: VerbName,
        /// Export only the blocks that close these ports: web, mail, ssh, or a number
        #[arg(long)]
        ports: Option<Ports>,
    },
    /// Print the completion script for a shell
    #[command(after_help = "Example:\n  netguard completions bash > /etc/bash_completion.d/netguard")]
    Completions {
        /// The shell
        shell: Shell,
    },
}
