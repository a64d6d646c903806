//! Reads files on a thread, as the sensor does.

use super::super::{DISCOVER_EVERY, FileSource, Watches, open_file::CHUNK_BYTES};
use crate::logs::{
    config::{LogFileConfig, LogsConfig},
    discovery::Discovery,
    line::LineBatch,
    metrics::LogMetrics,
    position::Positions,
    registry::Logs,
    source::{LineSink, MAX_WAITING_BATCHES, StopSignal},
};
use netguard_daemon::metrics::DropCounters;
use netguard_testkit::waiting::wait_until;
use std::{
    fs::{self, File},
    io::Write as _,
    path::PathBuf,
    thread::{self, JoinHandle},
    time::Instant,
};
use tempfile::TempDir;
use tokio::sync::mpsc;

struct Running {
    directory: TempDir,
    lines: mpsc::Receiver<LineBatch>,
    logs: Logs,
    stop: StopSignal,
    thread: Option<JoinHandle<()>>,
}

impl Running {
    /// Follows `access.log`, which is empty, and waits until it is open.
    fn start(watches: Watches) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("access.log");
        File::create(&path).unwrap();
        let file = LogFileConfig { path, program: Some("nginx".to_owned()), format: None };
        let config = LogsConfig { files: vec![file], ..LogsConfig::off() };
        let (logs, stop) = (Logs::default(), StopSignal::new().unwrap());
        let (sink, lines) = LineSink::new(logs.clone(), LogMetrics::new(DropCounters::unregistered()));
        let mut source = FileSource::new(Discovery::new(&config), sink, Positions::in_memory(), stop.clone());
        source.watches = watches;
        let thread = Some(thread::spawn(move || source.run()));
        let running = Self { directory, lines, logs, stop, thread };
        wait_until("the log is open", || !running.logs.reports().is_empty());
        running
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    fn write(&self, lines: std::ops::Range<usize>) {
        let mut text = String::new();
        lines.for_each(|line| text.push_str(&format!("{line} {}\n", "x".repeat(100))));
        let mut log = File::options().append(true).create(true).open(self.path("access.log")).unwrap();
        log.write_all(text.as_bytes()).unwrap();
    }

    /// Receives lines until the last one is there, and returns their numbers.
    fn receive(&mut self, last: usize) -> Vec<usize> {
        let mut numbers = Vec::new();
        while numbers.last() != Some(&last) {
            let batch = self.lines.blocking_recv().unwrap();
            numbers.extend(batch.lines.iter().map(|line| {
                let text = std::str::from_utf8(&line.text).unwrap();
                text.split(' ').next().unwrap().parse::<usize>().unwrap()
            }));
        }
        numbers
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.stop.stop();
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

#[test]
fn a_log_is_followed_with_and_without_notifications_of_the_kernel() {
    for watches in [Watches::new(), Watches::default()] {
        let mut running = Running::start(watches);
        running.write(0..3);
        assert_eq!(running.receive(2), [0, 1, 2]);
        fs::rename(running.path("access.log"), running.path("access.log.1")).unwrap();
        running.write(3..5);
        assert_eq!(running.receive(4), [3, 4]);
    }
}

#[test]
fn a_log_is_read_as_soon_as_its_directory_appears() {
    let root = tempfile::tempdir().unwrap();
    let (logs, stop) = (Logs::default(), StopSignal::new().unwrap());
    let (sink, mut lines) = LineSink::new(logs.clone(), LogMetrics::new(DropCounters::unregistered()));
    let discovery = Discovery::below(root.path(), &LogsConfig::default());
    fs::create_dir_all(root.path().join("var/log")).unwrap();
    File::create(root.path().join("var/log/auth.log")).unwrap();
    let source = FileSource::new(discovery, sink, Positions::in_memory(), stop.clone());
    let thread = thread::spawn(move || source.run());
    wait_until("another log is open", || !logs.reports().is_empty());
    let began = Instant::now();
    fs::create_dir(root.path().join("var/log/nginx")).unwrap();
    fs::write(root.path().join("var/log/nginx/access.log"), "first\n").unwrap();
    assert_eq!(&lines.blocking_recv().unwrap().lines[0].text[..], b"first");
    assert!(began.elapsed() < DISCOVER_EVERY, "only the next search has found it");
    stop.stop();
    thread.join().unwrap();
}

#[test]
fn configured_files_that_get_no_new_lines_are_reported_with_advice() {
    let directory = tempfile::tempdir().unwrap();
    let files = ["access.log", "access.log.2.gz", "old.log.gz"].map(|name| {
        let path = directory.path().join(name);
        fs::write(&path, "").unwrap();
        LogFileConfig { path, ..LogFileConfig::default() }
    });
    let config = LogsConfig { files: files.into(), ..LogsConfig::off() };
    let (logs, stop) = (Logs::default(), StopSignal::new().unwrap());
    let (sink, _lines) = LineSink::new(logs.clone(), LogMetrics::new(DropCounters::unregistered()));
    let source = FileSource::new(Discovery::new(&config), sink, Positions::in_memory(), stop.clone());
    let thread = thread::spawn(move || source.run());
    wait_until("all three are reported", || logs.reports().len() == 3);
    stop.stop();
    thread.join().unwrap();
    let faults: Vec<_> = logs.reports().into_iter().map(|report| report.fault).collect();
    assert_eq!(faults[0], None);
    let (earlier, compressed) = (faults[1].as_ref().unwrap(), faults[2].as_ref().unwrap());
    assert!(earlier.why.contains("earlier file of") && earlier.remedy.contains("remove it"), "{earlier:?}");
    assert!(
        compressed.why.contains("compressed") && compressed.remedy.contains("logs explain"),
        "{compressed:?}"
    );
}

#[test]
fn files_that_are_deleted_while_the_engine_takes_no_lines_are_read_later() {
    let mut running = Running::start(Watches::new());
    // Each line has 100 bytes, so this is twice as much as may wait for the engine.
    let mut written = 2 * MAX_WAITING_BATCHES * CHUNK_BYTES / 100;
    running.write(0..written);
    wait_until("the engine has too much to do", || running.lines.len() == MAX_WAITING_BATCHES);
    for _ in 0..3 {
        running.write(written..written + 10);
        written += 10;
        let rotated = running.path("access.log.1");
        fs::rename(running.path("access.log"), &rotated).unwrap();
        File::create(running.path("access.log")).unwrap();
        // The source opens the new file before the next rotation.
        let opened = running.path("access.log");
        let opened = fs::canonicalize(opened).unwrap();
        wait_until("the new file is open", || is_open(&opened));
        fs::remove_file(rotated).unwrap();
    }
    running.write(written..written + 1);
    let mut received = running.receive(written);
    received.sort_unstable();
    assert_eq!(received, (0..=written).collect::<Vec<_>>());
}

/// Whether this process has a file open, as the kernel lists them.
fn is_open(path: &std::path::Path) -> bool {
    let files = fs::read_dir("/proc/self/fd").unwrap().flatten();
    files.filter_map(|file| fs::read_link(file.path()).ok()).any(|target| target == path)
}
