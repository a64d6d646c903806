//! Compares the answers of shells with those of Debian's BusyBox.
//!
//! An answer is alike if its output, followed by its errors, and its status are equal, apart from CRLF. A command
//! that is marked with `~` prints values of its machine: there every number counts as equal, as do names of days and
//! months, and the widths of columns. The decoy was developed against `tuned.txt`. It must never be fitted to `untuned.txt`.

use super::counterparts::{Counterpart, HOST_NAME};
use crate::subjects::{Measured, Options};
use anyhow::{Context, ensure};
use regex::Regex;
use serde_json::{Map, json};
use std::process::{Command, Stdio};

const REAL: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src/decoys/commands/real.sh");
const SETS: [(&str, &str, &str); 2] = [
    ("tuned", include_str!("commands/tuned.txt"), "with which the decoy was developed"),
    ("untuned", include_str!("commands/untuned.txt"), "written afterwards"),
];
const MACHINE_VALUE: &str =
    r" *(\d+|\b(Mon|Tue|Wed|Thu|Fri|Sat|Sun|Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)\b)";

/// Output followed by errors, and the status.
type Answer = (String, Option<i32>);

/// A honeypot, and a password that it accepts for root.
pub(super) struct Login {
    server: Counterpart,
    password: u8,
}

impl Login {
    pub(super) fn find(server: Counterpart) -> anyhow::Result<Self> {
        let mut login = Self { server, password: 1 };
        while login.run("echo in")?.0 != "in\n" {
            ensure!(login.password < 6, "{} accepts no password", login.server.name);
            login.password += 1;
        }
        Ok(login)
    }

    /// Runs a line through OpenSSH's client, in a connection of its own.
    pub(super) fn run(&self, line: &str) -> anyhow::Result<Answer> {
        let client = "ssh -F none -oLogLevel=QUIET -oStrictHostKeyChecking=no -oUserKnownHostsFile=/dev/null \
            -oPreferredAuthentications=password -oNumberOfPasswordPrompts=1 -oKexAlgorithms=curve25519-sha256 root@127.0.0.1";
        let mut command = self.server.command("timeout");
        answer(
            command
                .args(["20", "sshpass", &format!("-pguess{}", self.password)])
                .args(client.split(' '))
                .arg(line),
        )
    }
}

fn answer(command: &mut Command) -> anyhow::Result<Answer> {
    let output = command.stdin(Stdio::null()).output().with_context(|| format!("{command:?}"))?;
    Ok((
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).replace("\r\n", "\n"),
        output.status.code(),
    ))
}

pub(super) fn measure(options: &Options) -> anyhow::Result<Measured> {
    let (root, machine_value) = (tempfile::tempdir()?, Regex::new(MACHINE_VALUE)?);
    let real = |line: &str| answer(Command::new(REAL).arg(root.path()).args([HOST_NAME, line]));
    let version = real("busybox")?.0;
    ensure!(
        version.starts_with("BusyBox v1.35"),
        "this needs root and Debian 12's busybox-static: {version}"
    );
    let mut logins = vec![Login::find(Counterpart::decoy(&["--static", "ssh:22"])?)?];
    if !options.quick {
        logins.push(Login::find(Counterpart::cowrie()?)?);
    }
    let (mut rows, mut figures, mut ok) = (Vec::new(), Map::new(), true);
    for (set, lines, description) in SETS {
        let lines: Vec<_> = lines.lines().step_by(if options.quick { 12 } else { 1 }).collect();
        let mut differing = vec![Vec::new(); logins.len()];
        for line in &lines {
            let command = line.trim_start_matches("~ ");
            let comparable = |(text, status): Answer| {
                (
                    if command == *line { text } else { machine_value.replace_all(&text, "#").into_owned() },
                    status,
                )
            };
            let expected = comparable(real(command)?);
            for (login, differing) in logins.iter().zip(&mut differing) {
                differing.extend((comparable(login.run(command)?) != expected).then_some(command));
            }
        }
        ok &= set == "untuned" || differing[0].len() * 5 <= lines.len();
        let mut shares = Vec::new();
        for (Login { server, .. }, differing) in logins.iter().zip(differing) {
            let alike = lines.len() - differing.len();
            shares.push(format!("{} {:.1} %", server.name, 100.0 * alike as f64 / lines.len() as f64));
            figures.entry(set).or_insert(json!({ "commands": lines.len() }))[server.name] =
                json!({ "alike": alike, "differing": differing });
        }
        rows.push([
            format!("answered as by BusyBox, of {} commands {description}", lines.len()),
            shares.join(", ") + "; Cowrie imitates bash, OpenCanary has no shell",
            "≥ 80 %, above each peer".to_owned(),
        ]);
    }
    Ok(Measured { rows, figures: figures.into(), ok })
}
