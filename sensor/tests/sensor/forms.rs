//! Reads one capture in every form that tools write. Each form gives the same records as the original, or an error that
//! names the cause.

#![allow(clippy::unwrap_used, reason = "a panic is the report")]

mod files;
mod links;
mod unreadable;

use netguard_testkit::{
    packets::{SYN, ethernet, tcp, with_checksums},
    pcap::{ByteOrder, pcap},
    programs::program,
    requirements::has_programs,
};
use std::{
    fs,
    io::Write as _,
    net::Ipv4Addr,
    path::{Path, PathBuf},
    process::{Command, Output, Stdio},
};
use tempfile::TempDir;

/// Number of ports that the scanner in the capture tries.
const PORTS: u16 = 60;
const SCANNER: Ipv4Addr = Ipv4Addr::new(203, 0, 113, 9);

/// A directory with `clean.pcap` in it.
struct TestDirectory(TempDir);

impl TestDirectory {
    fn new() -> Self {
        let place = Self(tempfile::tempdir().unwrap());
        fs::write(place.at("clean.pcap"), pcap(1, ByteOrder::Little, &scan(ethernet))).unwrap();
        place
    }

    fn at(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Runs a script in the directory.
    fn run(&self, script: &str) {
        let output = Command::new("sh").args(["-ec", script]).current_dir(self.0.path()).output().unwrap();
        assert!(output.status.success(), "{script}: {}", String::from_utf8_lossy(&output.stderr));
    }

    fn read(&self, name: &str) -> Output {
        Command::new(program("sensor")).arg("--read").arg(self.at(name)).output().unwrap()
    }
}

/// Returns the flows and the evidence that a program printed, without the statistics of the file.
fn records(output: &Output) -> Vec<String> {
    let text = String::from_utf8(output.stdout.clone()).unwrap();
    text.lines().filter(|line| !line.contains("\"event_type\":\"stats\"")).map(str::to_owned).collect()
}

/// Returns the ports that the scanner tried, sorted.
fn ports(output: &Output) -> Vec<u16> {
    let mut ports: Vec<u16> = records(output)
        .iter()
        .filter_map(|line| {
            let event: serde_json::Value = serde_json::from_str(line).unwrap();
            let is_flow = event["event_type"] == "flow" && event["src_ip"] == SCANNER.to_string();
            is_flow.then(|| u16::try_from(event["dest_port"].as_u64().unwrap()).unwrap())
        })
        .collect();
    ports.sort_unstable();
    ports
}

fn errors(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

fn piped(program: &str, arguments: &[&str], input: &Path) -> Output {
    let mut child = Command::new(program)
        .args(arguments)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let (mut stdin, bytes) = (child.stdin.take().unwrap(), fs::read(input).unwrap());
    let feeder = std::thread::spawn(move || {
        let _ = stdin.write_all(&bytes);
    });
    let output = child.wait_with_output().unwrap();
    feeder.join().unwrap();
    output
}

/// Returns the SYNs of one scanner to one port after another. `frame` adds the link layer to each packet.
fn scan(frame: impl Fn(&[u8]) -> Vec<u8>) -> Vec<Vec<u8>> {
    (1..=PORTS).map(|port| frame(&syn(port))).collect()
}

fn syn(port: u16) -> Vec<u8> {
    let server = Ipv4Addr::new(198, 51, 100, 1);
    with_checksums(tcp((SCANNER, 40_000), (server, port), SYN, (1, 0), &[]))
}

/// The MAC addresses in frames of [`ethernet`].
const DESTINATION: [u8; 6] = [2, 0, 0, 0, 0, 1];
const SOURCE: [u8; 6] = [2, 0, 0, 0, 0, 2];
