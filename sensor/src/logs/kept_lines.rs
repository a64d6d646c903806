//! Stores the lines behind the evidence on this host, in files of limited size, so that an operator can look them
//! up.
//!
//! Each line of a file is a JSON object. Only the sensor's user can read the files.

use netguard_core::{net::Prefix, time::Timestamp};
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, BufRead as _, BufReader, BufWriter, Write as _},
    net::IpAddr,
    os::unix::fs::OpenOptionsExt as _,
    path::{Path, PathBuf},
};

const FILE_NAME: &str = "log-evidence.jsonl";
/// Size at which the file is replaced. The previous file is kept too, so all lines take up to twice this space.
const MAX_FILE_BYTES: u64 = 4 << 20;
/// Number of bytes that are stored of a line: enough for requests, and for most lines of other programs.
const MAX_TEXT_BYTES: usize = 2_048;
/// Most lines about one source in a file, so that they cannot displace the lines about other sources.
const MAX_LINES_OF_SOURCE: u32 = 100;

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

/// The file, open for writing.
#[derive(Debug)]
pub(super) struct KeptLines {
    path: PathBuf,
    /// `None` after an error, until the file is opened again.
    file: Option<BufWriter<File>>,
    bytes: u64,
    /// Number of lines about each source since the file was opened.
    sources: BTreeMap<IpAddr, u32>,
    has_failed: bool,
}

impl KeptLines {
    pub(super) fn in_directory(data_dir: &Path) -> Self {
        Self {
            path: data_dir.join(FILE_NAME),
            file: None,
            bytes: 0,
            sources: BTreeMap::new(),
            has_failed: false,
        }
    }

    /// Stores a line, unless there are enough about its source. An error is logged once, and evidence is sent all
    /// the same.
    pub(super) fn add(&mut self, line: &KeptLine) {
        if self.sources.get(&line.source).is_some_and(|lines| *lines >= MAX_LINES_OF_SOURCE) {
            return;
        }
        let written = self.write(line);
        if written.is_ok() {
            *self.sources.entry(line.source).or_default() += 1;
        }
        self.note(written);
    }

    /// Makes the lines visible to readers.
    pub(super) fn flush(&mut self) {
        let flushed = self.file.as_mut().map_or(Ok(()), BufWriter::flush);
        self.note(flushed);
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
                        "cannot keep the lines behind evidence, which `netguard-sensor logs show` prints; check the disk"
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
            let mut kept = KeptLines::in_directory(directory.path());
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

    #[test]
    fn kept_lines_of_earlier_releases_are_read_and_written_alike() {
        let directory = tempfile::tempdir().unwrap();
        let source = IpAddr::from([203, 0, 113, 7]);
        let mut kept = KeptLines::in_directory(directory.path());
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
        let mut kept = KeptLines::in_directory(directory.path());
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
        let mut kept = KeptLines::in_directory(directory.path());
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
