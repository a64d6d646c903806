//! `support dump`: saves an archive for a support request, without secrets.
//!
//! Invariant: settings whose keys look like those of secrets are left out, and so are the credentials in URLs; keys,
//! tokens and certificates are never read.

mod settings;

use super::{agents, audit, policy, status};
use crate::{
    Failure,
    args::{HostArgs, PolicyCommand, SupportCommand},
    cluster::Cluster,
    moment,
    output::{Format, Output},
};
use netguard_client::progress::Progress;
use std::{
    fs::{self, DirBuilder, File},
    io::Write as _,
    os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _},
    path::{Path, PathBuf},
    process::Stdio,
    time::Duration,
};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    process::Command,
    time::timeout,
};

/// The directory of this host's settings.
const SETTINGS_DIRECTORY: &str = "/etc/netguard";
/// Default ports on which the roles of this host publish their metrics.
const METRICS_PORTS: [(&str, u16); 6] = [
    ("coordinator", 9443),
    ("sensor", 9444),
    ("responder", 9445),
    ("decoy", 9447),
    ("console", 9448),
    ("relay", 9449),
];
/// Longest wait for a program, or for the metrics of a role.
const TIMEOUT: Duration = Duration::from_secs(20);
/// Number of audit entries and of log lines in the archive.
const MAX_RECORDS: usize = 1_000;

/// Writes the archive. Where a source cannot be read, the archive contains the error.
///
/// Errors: the archive cannot be written.
pub(super) async fn execute(
    SupportCommand::Dump { out }: SupportCommand,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let name = format!("netguard-support-{}", moment::now() / 1_000_000);
    let archive = out.unwrap_or_else(|| PathBuf::from(format!("{name}.tar.gz")));
    let parent_directory = match archive.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => parent.to_owned(),
        _ => PathBuf::from("."),
    };
    let directory = parent_directory.join(&name);
    DirBuilder::new().mode(0o700).create(&directory)?;
    let filled = Progress::during("collecting", fill(&directory, cluster)).await;
    let packed = match filled {
        Ok(()) => pack(&parent_directory, &name, &archive).await,
        Err(error) => Err(error),
    };
    fs::remove_dir_all(&directory)?;
    packed?;
    output.write(&archive.display().to_string())?;
    output
        .remark("The archive contains no secrets, but addresses of your hosts and of attackers. Check it before you send it.");
    Ok(())
}

async fn fill(directory: &Path, cluster: &mut Cluster) -> Result<(), Failure> {
    for (file, command) in [
        ("status.json", Query::Status),
        ("sensors.json", Query::Agents(agents::Role::Sensor)),
        ("responders.json", Query::Agents(agents::Role::Responder)),
        ("policy.json", Query::Policy),
        ("audit.json", Query::Audit),
    ] {
        write(directory, file, &query_output(command, cluster).await)?;
    }
    for (role, port) in METRICS_PORTS {
        if let Ok(metrics) = fetch_metrics(port).await {
            write(directory, &format!("metrics-{role}.txt"), &metrics)?;
        }
    }
    for entry in fs::read_dir(SETTINGS_DIRECTORY).into_iter().flatten().flatten() {
        let path = entry.path();
        if path.extension().is_some_and(|extension| extension == "yaml")
            && let Ok(text) = fs::read_to_string(&path)
        {
            let name = format!("settings-{}", entry.file_name().to_string_lossy());
            write(directory, &name, &settings::without_secrets(&text))?;
        }
    }
    let mut versions = format!("netguard {}\n", env!("CARGO_PKG_VERSION"));
    for program in [
        "netguard",
        "netguard-coordinator",
        "netguard-sensor",
        "netguard-responder",
        "netguard-relay",
        "netguard-console",
    ] {
        versions += &program_output(program, &["--version"]).await;
    }
    versions += &program_output("uname", &["-a"]).await;
    versions += &fs::read_to_string("/etc/os-release").unwrap_or_default();
    write(directory, "versions.txt", &versions)?;
    write(
        directory,
        "preflight.json",
        &program_output("netguard-responder", &["preflight", "--output", "json"]).await,
    )?;
    write(
        directory,
        "interfaces.json",
        &program_output("netguard-sensor", &["interfaces", "--output", "json"]).await,
    )?;
    let lines = MAX_RECORDS.to_string();
    let journal = ["--no-pager", "--output", "short-iso", "--unit", "netguard*", "--lines", &lines];
    write(directory, "journal.txt", &program_output("journalctl", &journal).await)
}

/// The queries to the cluster whose results are in the archive.
enum Query {
    Status,
    Agents(agents::Role),
    Policy,
    Audit,
}

/// Returns the JSON output of the command for this query, or its error.
async fn query_output(query: Query, cluster: &mut Cluster) -> String {
    let (mut out, mut remarks) = (Vec::new(), Vec::new());
    let mut output = Output::new(Format::Json, &mut out, &mut remarks);
    let result = match query {
        Query::Status => status::show(cluster, &mut output).await,
        Query::Agents(role) => {
            agents::list(agents::Listing::Agents(role), HostArgs::default(), cluster, &mut output).await
        }
        Query::Policy => policy::execute(PolicyCommand::Show { version: 0 }, cluster, &mut output).await,
        Query::Audit => audit::show(0, MAX_RECORDS, None, cluster, &mut output).await,
    };
    match result {
        Ok(()) => String::from_utf8_lossy(&out).into_owned(),
        Err(failure) => format!("{failure}\n"),
    }
}

async fn fetch_metrics(port: u16) -> std::io::Result<String> {
    let request = async {
        let mut stream = TcpStream::connect(("127.0.0.1", port)).await?;
        stream.write_all(b"GET /metrics HTTP/1.0\r\nHost: localhost\r\n\r\n").await?;
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await?;
        Ok(answer)
    };
    timeout(TIMEOUT, request).await?
}

/// Returns what a program prints, or why it could not be run.
async fn program_output(program: &str, arguments: &[&str]) -> String {
    let mut command = Command::new(program);
    command.args(arguments).stdin(Stdio::null()).kill_on_drop(true);
    match timeout(TIMEOUT, command.output()).await {
        Ok(Ok(output)) => String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned(),
        Ok(Err(error)) => format!("{program}: {error}\n"),
        Err(_) => format!("{program}: did not end within {} s\n", TIMEOUT.as_secs()),
    }
}

fn write(directory: &Path, name: &str, text: &str) -> Result<(), Failure> {
    Ok(File::create_new(directory.join(name))?.write_all(text.as_bytes())?)
}

/// Packs a directory with `tar`, which every host has. Only the archive's owner can read it, from the first byte on.
async fn pack(parent_directory: &Path, name: &str, archive: &Path) -> Result<(), Failure> {
    let file = File::options().write(true).create_new(true).mode(0o600).open(archive).map_err(|error| {
        Failure::usage(format!("{}: {error}; choose another name with --out", archive.display()))
    })?;
    let mut tar = Command::new("tar");
    tar.arg("-C").arg(parent_directory).args(["-cz", name]).stdin(Stdio::null()).stdout(file);
    let why = match tar.status().await {
        Ok(status) if status.success() => return Ok(()),
        Ok(status) => format!("tar failed: {status}"),
        Err(error) => format!("tar cannot be run: {error}"),
    };
    // The next attempt would find the incomplete archive, and refuse to replace it.
    let _ = fs::remove_file(archive);
    Err(std::io::Error::other(why).into())
}
