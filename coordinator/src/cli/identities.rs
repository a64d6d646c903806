//! The commands that create an identity: of a coordinator, an admin or a bouncer.

use crate::config::DEFAULT_DATA_DIR;
use anyhow::Context;
use clap::Args;
use netguard_client::enrolment::enrol_client;
use netguard_cluster::{
    node::HostPort,
    setup::{self, InitSettings, JoinSettings},
};
use netguard_core::identity::Role;
use netguard_daemon::{
    identity::IdentityDir,
    joining::{JoinOptions, TokenOptions},
    say,
};
use std::path::PathBuf;
use time::OffsetDateTime;

#[derive(Debug, Args)]
pub(super) struct InitArgs {
    /// Name of the cluster: 1 to 63 characters of a-z, 0-9, '.', '_', '-'
    #[arg(long, env = "NETGUARD_CLUSTER")]
    cluster: String,
    /// Directory for the coordinator's identity and state
    #[arg(long, env = "NETGUARD_DATA_DIR", default_value = DEFAULT_DATA_DIR)]
    pub(super) data_dir: PathBuf,
    /// Address at which agents and admins will reach this coordinator, host:port
    #[arg(long, env = "NETGUARD_ADVERTISE_AGENTS")]
    advertise_agents: HostPort,
    /// Address at which other coordinators will reach it, host:port
    #[arg(long, env = "NETGUARD_ADVERTISE_PEERS")]
    advertise_peers: HostPort,
    /// Directory for the owner's identity: key.pem, cert.pem, ca.pem
    #[arg(long, env = "NETGUARD_ADMIN_DIR")]
    pub(super) admin_dir: PathBuf,
    /// Name of the owner in the audit trail
    #[arg(long, default_value = "owner")]
    admin_name: String,
}

#[derive(Debug, Args)]
pub(super) struct JoinArgs {
    /// Directory for the coordinator's identity and state
    #[arg(long, env = "NETGUARD_DATA_DIR", default_value = DEFAULT_DATA_DIR)]
    pub(super) data_dir: PathBuf,
    /// Any coordinator of the cluster: host:port of its listener for agents [default: those in the token]
    #[arg(long, env = "NETGUARD_SERVER")]
    server: Option<String>,
    #[command(flatten)]
    token: TokenOptions,
    /// Address at which agents and admins will reach this coordinator, host:port
    #[arg(long, env = "NETGUARD_ADVERTISE_AGENTS")]
    advertise_agents: HostPort,
    /// Address at which other coordinators will reach it, host:port
    #[arg(long, env = "NETGUARD_ADVERTISE_PEERS")]
    advertise_peers: HostPort,
}

#[derive(Debug, Args)]
pub(super) struct EnrollAdminArgs {
    #[command(flatten)]
    joining: JoinOptions,
    /// admin:viewer, admin:operator or admin:owner
    #[arg(long)]
    role: Role,
    /// Directory for the identity: key.pem, cert.pem, ca.pem
    #[arg(long)]
    out: PathBuf,
}

#[derive(Debug, Args)]
pub(super) struct IssueAdminArgs {
    /// Data directory of a coordinator, which has the certificate authorities
    #[arg(long, env = "NETGUARD_DATA_DIR", default_value = DEFAULT_DATA_DIR)]
    pub(super) data_dir: PathBuf,
    /// admin:viewer, admin:operator or admin:owner
    #[arg(long)]
    role: Role,
    /// Name of the admin in the audit trail
    #[arg(long)]
    name: String,
    /// Directory for the identity: key.pem, cert.pem, ca.pem
    #[arg(long)]
    pub(super) out: PathBuf,
    /// Do not encrypt the private key with the key of this host, so that the admin can use it on another one
    #[arg(long)]
    unencrypted: bool,
}

#[derive(Debug, Args)]
pub(super) struct IssueBouncerArgs {
    /// Data directory of a coordinator, which has the certificate authorities
    #[arg(long, env = "NETGUARD_DATA_DIR", default_value = DEFAULT_DATA_DIR)]
    pub(super) data_dir: PathBuf,
    /// Name of the bouncer, as given to `netguard bouncers add`
    #[arg(long)]
    name: String,
    /// Directory for key.pem, cert.pem and ca.pem
    #[arg(long)]
    pub(super) out: PathBuf,
}

pub(super) fn init(args: InitArgs) -> anyhow::Result<()> {
    require_ports(&[&args.advertise_agents, &args.advertise_peers])?;
    let init = InitSettings {
        cluster: args.cluster,
        data_dir: args.data_dir,
        advertise_agents: args.advertise_agents,
        advertise_peers: args.advertise_peers,
        admin_dir: args.admin_dir,
        admin_name: args.admin_name,
    };
    let owner = setup::init(&init)?;
    let (data, admin) = (init.data_dir.display(), init.admin_dir.display());
    say!("Created cluster {}. This host is its first coordinator, node 1.\n", init.cluster);
    say!(
        "  data directory   {data}   (ca/ contains the cluster's private keys: back it up and keep it secret)"
    );
    say!("  agents, admins   {}", init.advertise_agents);
    say!("  coordinators     {}", init.advertise_peers);
    say!(
        "  owner {:<10} {admin}   (valid until {}; renew with issue-admin)",
        init.admin_name,
        format_expiry(&owner)
    );
    say!("\nNext:\n");
    say!("  netguard-coordinator run --data-dir {data}");
    say!("  netguard --server {} --identity {admin} status", init.advertise_agents);
    say!("  netguard --server {} --identity {admin} token create --role sensor", init.advertise_agents);
    Ok(())
}

pub(super) async fn join(args: JoinArgs) -> anyhow::Result<()> {
    require_ports(&[&args.advertise_agents, &args.advertise_peers])?;
    let ticket = args.token.read()?;
    let server = args.server.or_else(|| ticket.servers().first().cloned());
    let join = JoinSettings {
        data_dir: args.data_dir,
        server: server.context("this token has no address of a coordinator: add --server HOST:7443")?,
        ticket,
        advertise_agents: args.advertise_agents,
        advertise_peers: args.advertise_peers,
    };
    let node = setup::join(&join).await?;
    say!("This host is enrolled as coordinator {} of cluster {}.\n\nNext:\n", node.node_id, node.cluster);
    say!("  netguard-coordinator run --data-dir {}", join.data_dir.display());
    say!(
        "  netguard --server {} --identity DIR coordinators add {} {} {}",
        join.server,
        node.node_id,
        node.advertise_peers,
        node.advertise_agents
    );
    say!(
        "\nTo replace a dead coordinator, use `coordinators replace DEAD-ID` with the same arguments instead of `coordinators add`."
    );
    Ok(())
}

pub(super) async fn enroll_admin(args: EnrollAdminArgs) -> anyhow::Result<()> {
    let (role, out) = (args.role, &args.out);
    let identity =
        args.joining.enrol(out, async |server, ticket| enrol_client(server, ticket, role, None, out).await);
    let identity = identity.await?;
    say!("Saved {} to {}, valid until {}.", identity.spiffe, out.display(), format_expiry(&identity));
    Ok(())
}

pub(super) fn issue_admin(args: &IssueAdminArgs) -> anyhow::Result<()> {
    let out = IdentityDir::at(&args.out);
    let out = if args.unencrypted { out.unencrypted() } else { out };
    let identity = setup::issue_admin_into(&args.data_dir, args.role, &args.name, &out)?;
    say!("Saved {} to {}, valid until {}.", identity.spiffe, args.out.display(), format_expiry(&identity));
    Ok(())
}

pub(super) fn issue_bouncer(args: &IssueBouncerArgs) -> anyhow::Result<()> {
    let identity = setup::issue_bouncer(&args.data_dir, &args.name, &args.out)?;
    let (name, out) = (&args.name, args.out.display());
    say!("Saved {} to {out}, valid until {}.", identity.spiffe, format_expiry(&identity));
    say!(
        "In the bouncer's settings: ca_cert_path: {out}/ca.pem, cert_path: {out}/cert.pem, key_path: {out}/key.pem"
    );
    say!(
        "The certificate is accepted while the cluster has a bouncer of this name: `netguard bouncers add {name}` adds it, `bouncers delete {name}` removes it"
    );
    Ok(())
}

/// Refuses port 0: only a process that binds the port itself can replace it with the port it got.
pub(super) fn require_ports(addresses: &[&HostPort]) -> anyhow::Result<()> {
    for address in addresses {
        anyhow::ensure!(address.port() != 0, "{address}: name the port, from 1 to 65535");
    }
    Ok(())
}

fn format_expiry(identity: &netguard_daemon::identity::Identity) -> String {
    let format = time::macros::format_description!("[year]-[month]-[day] [hour]:[minute] UTC");
    OffsetDateTime::from(identity.not_after).format(format).unwrap_or_default()
}
