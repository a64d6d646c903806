//! Stores the lines behind the evidence on this host, so that an operator can look them up. They are limited
//! in size and age, and erased when an admin has their address forgotten.
//!
//! Each line of a file is a JSON object. Only the sensor's user can read the files.

use super::addresses_in;
use netguard_core::{net::Prefix, standing::holder, time::Timestamp};
use netguard_daemon::replace;
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, BufRead as _, BufReader, BufWriter, Write as _},
    iter::once,
    net::IpAddr,
    os::unix::fs::OpenOptionsExt as _,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

const FILE_NAME: &str = "log-evidence.jsonl";
/// Size at which the file is replaced. The previous file is kept too, so all lines take up to twice this space.
const MAX_FILE_BYTES: u64 = 4 << 20;
/// Number of bytes that are stored of a line: enough for requests, and for most lines of other programs.
const MAX_TEXT_BYTES: usize = 2_048;
/// Most lines about one source in a file, so that they cannot displace the lines about other sources.
const MAX_LINES_OF_SOURCE: u32 = 100;
/// Coordinators pass on a request to forget for 31 days, so no line outlasts one that a sensor has missed.
const MAX_AGE: Duration = Duration::from_secs(30 * 86_400);

/// A line that led to evidence.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeptLine {
    /// When it was written, in microseconds since 1970.
    pub at: u64,
    pub source: IpAddr,
    pub log: String,
    /// What was found: the name of a fact or of a pack's rule.
    pub rule: String,
    /// The text. Invalid UTF-8 is replaced.
    pub text: String,
}

impl KeptLine {
    pub(super) fn new(at: Timestamp, source: IpAddr, log: &str, rule: &str, text: &[u8]) -> Self {
        let text = String::from_utf8_lossy(text.get(..MAX_TEXT_BYTES).unwrap_or(text)).into_owned();
        Self { at: at.as_micros(), source, log: log.to_owned(), rule: rule.to_owned(), text }
    }
}

/// The kept lines of a sensor. Clones share them.
#[derive(Debug, Clone)]
pub struct KeptLines(Arc<Mutex<Files>>);

impl KeptLines {
    #[must_use]
    pub fn in_directory(data_dir: &Path) -> Self {
        Self(Arc::new(Mutex::new(Files { path: data_dir.join(FILE_NAME), ..Files::default() })))
    }

    /// Stores a line, unless there are enough about its source. An error is logged once, and evidence is sent all
    /// the same.
    pub(super) fn add(&self, line: &KeptLine) {
        self.files().add(line);
    }

    /// Makes the lines visible to readers.
    pub(super) fn flush(&self) {
        self.files().flush();
    }

    /// Erases the lines that name one of these addresses and were written before its time, also those that are
    /// added later. An IPv6 address stands for its /64.
    pub(crate) fn forget(&self, requests: &[(IpAddr, Timestamp)], now: Timestamp) {
        let forgotten = requests.iter().map(|(address, at)| (holder(*address), *at)).collect();
        let mut files = self.files();
        if files.forgotten != forgotten {
            files.forgotten = forgotten;
            files.erase(now);
        }
    }

    /// Erases the lines that are too old.
    pub(crate) fn expire(&self, now: Timestamp) {
        self.files().erase(now);
    }

    fn files(&self) -> MutexGuard<'_, Files> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The current file, open for writing, and the previous one.
#[derive(Debug, Default)]
struct Files {
    path: PathBuf,
    /// `None` after an error, until the file is opened again.
    file: Option<BufWriter<File>>,
    bytes: u64,
    /// Number of lines about each source since the file was opened.
    sources: BTreeMap<IpAddr, u32>,
    has_failed: bool,
    /// The time of the last request to forget each address.
    forgotten: BTreeMap<IpAddr, Timestamp>,
}

impl Files {
    fn add(&mut self, line: &KeptLine) {
        if self.sources.get(&line.source).is_some_and(|lines| *lines >= MAX_LINES_OF_SOURCE) {
            return;
        }
        // A sensor that was away reads the lines from before a request only now.
        if self.is_forgotten(line) {
            return;
        }
        let written = self.write(line);
        if written.is_ok() {
            *self.sources.entry(line.source).or_default() += 1;
        }
        self.note(written);
    }

    fn flush(&mut self) {
        let flushed = self.file.as_mut().map_or(Ok(()), BufWriter::flush);
        self.note(flushed);
    }

    fn is_forgotten(&self, line: &KeptLine) -> bool {
        let is_requested =
            |address| self.forgotten.get(&holder(address)).is_some_and(|at| line.at <= at.as_micros());
        // The line of a proxy has its client only in the text.
        !self.forgotten.is_empty()
            && once(line.source).chain(addresses_in(line.text.as_bytes())).any(is_requested)
    }

    fn erase(&mut self, now: Timestamp) {
        self.flush();
        for path in [self.path.with_extension("1"), self.path.clone()] {
            // On a full disk, the other lines are lost rather than these kept.
            let erased = self.erase_in(&path, now).or_else(|_| {
                self.file = None;
                fs::remove_file(&path)
            });
            if let Err(error) = erased {
                tracing::warn!(file = %path.display(), %error, "cannot erase old or forgotten log lines; check the disk");
            }
        }
    }

    fn erase_in(&mut self, path: &Path, now: Timestamp) -> io::Result<()> {
        let stored = match fs::read(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            read => read?,
        };
        let oldest = now.saturating_sub(MAX_AGE).as_micros();
        let stays = |encoded: &&[u8]| {
            serde_json::from_slice::<KeptLine>(encoded)
                .is_ok_and(|line| line.at >= oldest && !self.is_forgotten(&line))
        };
        let remaining: Vec<u8> =
            stored.split_inclusive(|byte| *byte == b'\n').filter(stays).flatten().copied().collect();
        if remaining.len() == stored.len() {
            return Ok(());
        }
        self.file = None;
        replace::file(path, &remaining, 0o600)
    }

    fn write(&mut self, line: &KeptLine) -> io::Result<()> {
        if self.bytes >= MAX_FILE_BYTES {
            self.flush();
            self.file = None;
            match fs::rename(&self.path, self.path.with_extension("1")) {
                // The file was deleted by somebody else.
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                renamed => renamed?,
            }
        }
        if self.file.is_none() {
            self.sources.clear();
            let file = File::options().append(true).create(true).mode(0o600).open(&self.path)?;
            self.bytes = file.metadata()?.len();
            self.file = Some(BufWriter::new(file));
        }
        let Some(file) = &mut self.file else { return Ok(()) };
        let mut encoded = serde_json::to_vec(line)?;
        encoded.push(b'\n');
        self.bytes += encoded.len() as u64;
        file.write_all(&encoded)
    }

    fn note(&mut self, result: io::Result<()>) {
        match result {
            Ok(()) => self.has_failed = false,
            Err(error) => {
                self.file = None;
                if !std::mem::replace(&mut self.has_failed, true) {
                    tracing::warn!(
                        file = %self.path.display(), %error,
                        "cannot keep the lines behind evidence, which `netguard sensor logs show` prints; check the disk"
                    );
                }
            }
        }
    }
}

/// Reads the kept lines about a source or a network, the oldest first.
///
/// Errors: a file exists and cannot be read.
pub fn kept_lines(data_dir: &Path, sources: Prefix) -> io::Result<Vec<KeptLine>> {
    let current = data_dir.join(FILE_NAME);
    let mut found = Vec::new();
    for path in [current.with_extension("1"), current] {
        let file = match File::open(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            opened => opened?,
        };
        for line in BufReader::new(file).split(b'\n') {
            // The last line may be incomplete.
            let Ok(line) = serde_json::from_slice::<KeptLine>(&line?) else { continue };
            found.extend(Some(line).filter(|line| sources.contains(line.source)));
        }
    }
    found.sort_by_key(|line| line.at);
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(source: IpAddr, text: &[u8]) -> KeptLine {
        KeptLine::new(Timestamp::from_secs(1_800_000_000), source, "journal", "refused_login", text)
    }

    #[test]
    fn lines_are_found_by_their_source_also_after_a_restart() {
        let directory = tempfile::tempdir().unwrap();
        let [one, other]: [IpAddr; 2] = [[203, 0, 113, 7].into(), [203, 0, 113, 8].into()];
        for (source, text) in [(one, &b"first \x1b\xff"[..]), (other, b"second"), (one, b"third")] {
            let kept = KeptLines::in_directory(directory.path());
            kept.add(&line(source, text));
            kept.flush();
        }
        let one = Prefix::host(one);
        let found: Vec<_> =
            kept_lines(directory.path(), one).unwrap().into_iter().map(|line| line.text).collect();
        assert_eq!(found, ["first \u{1b}\u{fffd}", "third"]);
        let missing = directory.path().join("missing");
        assert!(kept_lines(&missing, one).unwrap().is_empty());
    }

    /// Returns the texts of all lines in the files, after those of the previous file.
    fn texts(kept: &KeptLines, directory: &Path) -> Vec<String> {
        kept.flush();
        let files = ["log-evidence.1", FILE_NAME]
            .map(|name| fs::read_to_string(directory.join(name)).unwrap_or_default());
        files.concat().lines().map(|line| serde_json::from_str::<KeptLine>(line).unwrap().text).collect()
    }

    #[test]
    fn the_lines_of_a_forgotten_address_are_erased_and_its_later_attacks_are_kept() {
        let directory = tempfile::tempdir().unwrap();
        let address = |text: &str| text.parse::<IpAddr>().unwrap();
        let (person, other) = (address("203.0.113.7"), address("203.0.113.70"));
        let before = KeptLines::in_directory(directory.path());
        before.add(&line(person, b"in the previous file"));
        before.add(&line(other, b"from 203.0.113.70"));
        before.flush();
        fs::rename(directory.path().join(FILE_NAME), directory.path().join("log-evidence.1")).unwrap();
        let kept = KeptLines::in_directory(directory.path());
        kept.add(&line(person, b"not flushed yet"));
        kept.add(&line(other, b"forwarded for 203.0.113.7"));
        kept.add(&line(address("2001:db8:0:1::7"), b"in the /64"));
        kept.add(&line(address("2001:db8:0:2::7"), b"beside the /64"));

        let at = Timestamp::from_secs(1_800_000_010);
        kept.forget(&[(person, at), (address("2001:db8:0:1::"), at)], at);
        kept.add(&line(person, b"written before, and read after"));
        kept.add(&KeptLine { at: at.as_micros() + 1, ..line(person, b"a new attack") });
        kept.expire(at);
        assert_eq!(texts(&kept, directory.path()), ["from 203.0.113.70", "beside the /64", "a new attack"]);
    }

    #[test]
    fn lines_are_erased_after_30_days() {
        let directory = tempfile::tempdir().unwrap();
        let kept = KeptLines::in_directory(directory.path());
        let day = |number: u64| Timestamp::from_secs(1_800_000_000 + number * 86_400);
        for (at, text) in [(day(0), "old"), (day(2), "new")] {
            kept.add(&KeptLine::new(
                at,
                [203, 0, 113, 7].into(),
                "journal",
                "refused_login",
                text.as_bytes(),
            ));
        }
        kept.expire(day(30));
        assert_eq!(texts(&kept, directory.path()), ["old", "new"]);
        kept.expire(day(31));
        assert_eq!(texts(&kept, directory.path()), ["new"]);
    }

    #[test]
    fn kept_lines_of_earlier_releases_are_read_and_written_alike() {
        let directory = tempfile::tempdir().unwrap();
        let source = IpAddr::from([203, 0, 113, 7]);
        let kept = KeptLines::in_directory(directory.path());
        kept.add(&line(source, b"Failed password"));
        kept.flush();
        let stored = fs::read_to_string(directory.path().join(FILE_NAME)).unwrap();
        let expected = r#"{"at":1800000000000000,"source":"203.0.113.7","log":"journal","rule":"refused_login","text":"Failed password"}"#;
        assert_eq!(stored, format!("{expected}\n"));
        let with_a_new_field = stored.replace("}", r#","host":"web-2"}"#);
        fs::write(directory.path().join(FILE_NAME), with_a_new_field).unwrap();
        assert_eq!(kept_lines(directory.path(), Prefix::host(source)).unwrap().len(), 1);

        for release in ["0.2.0", "0.4.0", "0.5.0"] {
            let released = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures").join(release);
            let lines = kept_lines(&released, Prefix::host([10, 77, 0, 101].into())).unwrap();
            let written: Vec<_> =
                lines.iter().map(|line| serde_json::to_string(line).unwrap() + "\n").collect();
            assert_eq!(written.concat(), fs::read_to_string(released.join(FILE_NAME)).unwrap());
        }
    }

    #[test]
    fn lines_are_kept_on_after_the_file_was_deleted() {
        let directory = tempfile::tempdir().unwrap();
        let kept = KeptLines::in_directory(directory.path());
        for source in 0..3_000_u32 {
            let source = IpAddr::from(std::net::Ipv4Addr::from(source));
            kept.add(&line(source, &[b'x'; 5_000]));
            if source.is_unspecified() {
                fs::remove_file(directory.path().join(FILE_NAME)).unwrap();
            }
        }
        kept.flush();
        let last = Prefix::host(std::net::Ipv4Addr::from(2_999_u32).into());
        assert_eq!(kept_lines(directory.path(), last).unwrap().len(), 1);
    }

    #[test]
    fn the_files_are_limited_and_no_source_displaces_others() {
        let directory = tempfile::tempdir().unwrap();
        let kept = KeptLines::in_directory(directory.path());
        let victim = IpAddr::from([203, 0, 113, 7]);
        kept.add(&line(victim, b"the one"));
        (0..10_000).for_each(|_| kept.add(&line([203, 0, 113, 8].into(), &[b'x'; 5_000])));
        kept.flush();
        assert_eq!(kept_lines(directory.path(), Prefix::host(victim)).unwrap().len(), 1);
        for source in 0..6_000_u32 {
            kept.add(&line(std::net::Ipv4Addr::from(source).into(), &[b'x'; 5_000]));
        }
        kept.flush();
        let sizes =
            fs::read_dir(directory.path()).unwrap().map(|file| file.unwrap().metadata().unwrap().len());
        let sizes: Vec<_> = sizes.collect();
        assert!(sizes.len() == 2 && sizes.iter().all(|size| *size <= MAX_FILE_BYTES + 4_096), "{sizes:?}");
    }
}
