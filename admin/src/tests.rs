//! Tests of whole commands against a fake coordinator.

mod address_lists;
mod arguments;
mod capture;
mod changes;
mod connection;
mod decoys;
mod detailed;
mod fake;
mod first_day;
mod login;
mod models;
mod past;
mod policy;
mod reading;
mod samples;
mod watch;

use crate::{args::Cli, cluster::Cluster, commands, output::Output};
use clap::Parser as _;

/// Runs a command against `servers` without TLS, and returns its exit code, its output and its messages.
async fn run(servers: &[&str], line: &[&str]) -> (u8, String, String) {
    let cli = Cli::try_parse_from([&["netguard-admin"], line].concat()).unwrap();
    let (mut out, mut err) = (Vec::new(), Vec::new());
    let mut output =
        Output::new(cli.connection.output, &mut out, &mut err).with_preview(cli.connection.preview);
    let mut cluster = Cluster::without_tls(servers);
    let code = match commands::execute(cli.command, &mut cluster, &mut output).await {
        Ok(()) => 0,
        Err(failure) => {
            output.remark(&failure.to_string());
            failure.exit_code()
        }
    };
    if let Some(remark) = cluster.stale_warning() {
        output.remark(&remark);
    }
    (code, String::from_utf8(out).unwrap(), String::from_utf8(err).unwrap())
}
