//! Measures Suricata with the same packets, if it is installed: with rules for what the engine finds, without output, and
//! with one packet thread.

use super::recording::Recording;
use anyhow::{Context, ensure};
use std::{
    env,
    fs::File,
    io::{BufWriter, Write as _},
    os::unix::fs::FileExt as _,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

/// Returns the path of Suricata, if it is in `PATH`.
#[must_use]
pub fn find() -> Option<PathBuf> {
    let path = env::var_os("PATH")?;
    env::split_paths(&path).map(|directory| directory.join("suricata")).find(|path| path.is_file())
}

/// Scans, floods and guessing by their rates, and a few requests by their text.
const RULES: &str = r#"alert tcp any any -> any any (flags:S,12; threshold:type both,track by_src,count 100,seconds 60; sid:1;)
alert tcp any any -> any any (flags:S,12; threshold:type both,track by_dst,count 5000,seconds 5; sid:2;)
alert tcp any any -> any 22 (flags:S,12; threshold:type both,track by_src,count 10,seconds 60; sid:3;)
alert tcp any any -> any any (flags:0; sid:4;)
alert tcp any any -> any any (flags:FPU; sid:5;)
alert udp any any -> any any (threshold:type both,track by_dst,count 50000,seconds 5; sid:6;)
alert icmp any any -> any any (itype:8; threshold:type both,track by_src,count 100,seconds 10; sid:7;)
alert http any any -> any any (http.uri.raw; content:"../"; sid:8;)
alert http any any -> any any (http.uri; content:"union"; nocase; content:"select"; nocase; distance:0; sid:9;)
alert http any any -> any any (http.stat_code; content:"401"; threshold:type both,track by_dst,count 10,seconds 60; sid:10;)
alert dns any any -> any any (dns.query; bsize:>100; sid:11;)
"#;
/// The length of a pcap file without packets.
const HEADER_BYTES: u64 = 24;

/// Returns million packets for each second of CPU time in user space, without the time that Suricata needs to start.
///
/// Errors: Suricata cannot be started or fails.
pub fn run(program: &Path, recording: &Recording) -> anyhow::Result<f64> {
    let scratch = tempfile::tempdir()?;
    let file = File::create(scratch.path().join("mix.pcap"))?;
    let mut out = BufWriter::with_capacity(1 << 20, &file);
    recording.write_pcap(&mut out)?;
    out.flush()?;
    std::fs::write(scratch.path().join("mix.rules"), RULES)?;
    let all = cpu_seconds(program, scratch.path())?;
    file.set_len(HEADER_BYTES + first_record_bytes(&scratch.path().join("mix.pcap"))?)?;
    let seconds = all - cpu_seconds(program, scratch.path())?;
    ensure!(seconds > 0.0, "Suricata needs more packets for a measurement");
    Ok(recording.frames() as f64 / seconds / 1e6)
}

/// Suricata refuses a file without any packet.
fn first_record_bytes(pcap: &Path) -> anyhow::Result<u64> {
    let mut length = [0; 4];
    File::open(pcap)?.read_exact_at(&mut length, HEADER_BYTES + 8)?;
    Ok(16 + u64::from(u32::from_le_bytes(length)))
}

fn cpu_seconds(program: &Path, directory: &Path) -> anyhow::Result<f64> {
    let before = cpu_seconds_of_children()?;
    let output = Command::new(program)
        .current_dir(directory)
        .args([
            "--init-errors-fatal",
            "--runmode",
            "single",
            "-k",
            "none",
            "-r",
            "mix.pcap",
            "-l",
            ".",
            "-S",
            "mix.rules",
        ])
        .args(["--set", "outputs.0.fast.enabled=no", "--set", "outputs.1.eve-log.enabled=no"])
        .stdin(Stdio::null())
        .output()
        .with_context(|| format!("cannot start {}", program.display()))?;
    let printed = [output.stdout, output.stderr].concat();
    ensure!(output.status.success(), "{} failed: {}", program.display(), String::from_utf8_lossy(&printed));
    Ok(cpu_seconds_of_children()? - before)
}

/// Reads the field `cutime` of `proc_pid_stat(5)`.
fn cpu_seconds_of_children() -> anyhow::Result<f64> {
    let statistics = std::fs::read_to_string("/proc/self/stat")?;
    let ticks =
        statistics.rsplit_once(") ").and_then(|(_, fields)| fields.split(' ').nth(13)?.parse::<f64>().ok());
    Ok(ticks.context("/proc/self/stat has too few fields")? / 100.0)
}
