//! Tests programs whose output is piped to a reader that ends early, such as `head`.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use netguard_testkit::{
    packets::{address, ethernet, udp, with_checksums},
    pcap::{ByteOrder, ETHERNET, pcap},
};
use std::{
    fs,
    io::{Read as _, pipe},
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

/// Returns the program that contains all others and runs the one whose name it is started with.
fn netguard_program() -> PathBuf {
    let program = Path::new(env!("CARGO_BIN_EXE_netguard-lab")).with_file_name("netguard");
    assert!(program.is_file(), "build it first: cargo build -p netguard");
    program
}

/// Returns a capture with one UDP packet from 192.0.2.1 to 192.0.2.2.
fn sample_capture() -> Vec<u8> {
    let packet = udp((address("192.0.2.1"), 12_345), (address("192.0.2.2"), 53), b"");
    pcap(ETHERNET, ByteOrder::Little, &[ethernet(&with_checksums(packet))])
}

/// Runs a command, and returns its exit code and its standard error. With `closed`, its standard output is a
/// closed pipe.
fn run(dir: &Path, line: &[&str], closed: bool) -> (Option<i32>, String) {
    let (program, arguments) = line.split_first().unwrap();
    let (reader, writer) = pipe().unwrap();
    let mut command = Command::new(dir.join(program));
    command.args(arguments).current_dir(dir).stdin(Stdio::null()).stderr(Stdio::piped());
    if closed {
        drop(reader);
        command.stdout(writer);
    } else {
        command.stdout(Stdio::null());
    }
    let mut child = command.spawn().unwrap();
    drop(command);
    let mut stderr = String::new();
    child.stderr.take().unwrap().read_to_string(&mut stderr).unwrap();
    (child.wait().unwrap().code(), stderr)
}

#[test]
fn no_program_reports_an_error_if_the_reader_of_its_output_has_ended() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    for name in [
        "netguard",
        "netguard-admin",
        "netguard-console",
        "netguard-coordinator",
        "netguard-decoy",
        "netguard-relay",
        "netguard-responder",
        "netguard-sensor",
    ] {
        symlink(netguard_program(), dir.join(name)).unwrap();
    }
    symlink(env!("CARGO_BIN_EXE_netguard-lab"), dir.join("netguard-lab")).unwrap();
    fs::write(dir.join("one.pcap"), sample_capture()).unwrap();
    let init = |name: &str| {
        let line = "netguard-coordinator init --cluster prod --advertise-agents 127.0.0.1:1 --advertise-peers 127.0.0.1:2";
        format!("{line} --data-dir {name} --admin-dir {name}-admin")
    };
    let same = |line: &str| (line.to_owned(), line.to_owned());
    let lines = [
        same("netguard --help"),
        same("netguard-admin completions bash"),
        same("netguard-console run --test --output json --config none.yaml"),
        same("netguard-coordinator --help"),
        (init("first"), init("second")),
        same("netguard-relay run --test --output json --config none.yaml"),
        same("netguard-responder preflight --output json"),
        same("netguard-responder preflight"),
        same("netguard-sensor interfaces"),
        same("netguard-sensor --read one.pcap"),
        same("netguard-sensor --read one.pcap --evidence"),
        same("netguard-lab evaluate one.pcap"),
    ];
    for (with_reader, without_reader) in lines {
        let (open, closed) = (
            run(dir, &with_reader.split(' ').collect::<Vec<_>>(), false),
            run(dir, &without_reader.split(' ').collect::<Vec<_>>(), true),
        );
        assert_eq!(closed.0, open.0, "{without_reader}: {}", closed.1);
        let stderr = closed.1.to_lowercase();
        assert!(
            !stderr.contains("panicked") && !stderr.contains("broken pipe"),
            "{without_reader}: {stderr}"
        );
    }
}
