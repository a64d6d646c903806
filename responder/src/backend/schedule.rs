//! Stores on disk which elements a firewall should hold, and until when: the kernel's sets are lost in a
//! reboot, and some programs empty them when they reload.
//!
//! The kernel's timeouts remove expired elements; the schedule only restores missing ones. The file is a
//! journal: each change appends a line, and the file is rewritten now and then with the current elements.
//!
//! ```text
//! netguard-schedule 1
//! + 1767225600 block 192.0.2.1
//! + 1767225600 shield 203.0.113.1,6:443
//! - block 192.0.2.1
//! ```
//!
//! Invariants:
//! * No element is restored after its expiry, which the file has as an absolute time (seconds since 1970).
//! * An incomplete last line, left by a crash, is ignored. Any other malformed line invalidates the file: it
//!   is renamed, and none of it is used.
//! * If the schedule cannot be written, decisions are still enforced, and the failure is logged.

use netguard_core::{
    decision::{Target, Verb},
    net::{Prefix, Protocol, parse_address},
    plan::{Action, Element},
    signature::{Flood, Signature},
    subject::Service,
    time::Timestamp,
};
use netguard_daemon::replace;
use std::{
    collections::BTreeMap,
    fmt::Write as _,
    fs::{self, File, OpenOptions},
    io::{self, Read as _, Write as _},
    path::{Path, PathBuf},
};

const FILE: &str = "schedule";
const HEADER: &str = "netguard-schedule 1";
/// Maximum size of a valid file: a million elements, all of them IPv6, twice (the journal is rewritten when
/// it has doubled).
const MAX_BYTES: u64 = 256 << 20;
/// The end of the year 9999, in seconds since 1970. A later expiry comes from a wrong clock or a damaged
/// file.
const MAX_EXPIRY_SECONDS: u64 = 253_402_300_799;
/// A journal with fewer new lines than this is not rewritten.
const MIN_NEW_LINES: usize = 10_000;

/// The schedule of one responder.
#[derive(Debug)]
pub(crate) struct Schedule {
    path: PathBuf,
    journal: Option<File>,
    /// Number of lines added since the file was last rewritten, and the number that it had then.
    new_lines: usize,
    lines_at_rewrite: usize,
    /// Whether the last write failed. The next one then rewrites the file.
    has_failed: bool,
}

impl Schedule {
    /// Uses the file in this directory. Does not read or create it yet.
    pub(crate) fn in_directory(directory: &Path) -> Self {
        Self {
            path: directory.join(FILE),
            journal: None,
            new_lines: 0,
            lines_at_rewrite: 0,
            has_failed: false,
        }
    }

    /// Returns the file's path.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the elements that have not expired. An invalid file is renamed and reported in the log.
    pub(crate) fn load(&mut self, now: Timestamp) -> BTreeMap<Element, Timestamp> {
        let mut held = match self.read() {
            Ok(held) => held,
            Err(why) => {
                let aside = self.path.with_extension("unreadable");
                let moved = fs::rename(&self.path, &aside);
                tracing::warn!(
                    file = %self.path.display(), why, aside = %aside.display(), moved = moved.is_ok(),
                    "the schedule cannot be read and a new one is started; the kernel's elements stay"
                );
                BTreeMap::new()
            }
        };
        held.retain(|_, expires_at| *expires_at > now);
        held
    }

    /// Records actions that the firewall accepted.
    pub(crate) fn record(&mut self, actions: &[Action], now: Timestamp) {
        let lines: Vec<String> = actions.iter().filter_map(format_action).collect();
        if lines.is_empty() {
            return;
        }
        let due = self.has_failed || self.new_lines > self.lines_at_rewrite.max(MIN_NEW_LINES);
        let written = self.append(&lines).and_then(|()| if due { self.rewrite(now) } else { Ok(()) });
        self.new_lines += lines.len();
        if let Err(error) = &written
            && !self.has_failed
        {
            tracing::warn!(
                file = %self.path.display(), %error,
                "the schedule cannot be written: after a reboot nothing is blocked until the cluster is connected; check the disk"
            );
        }
        self.has_failed = written.is_err();
    }

    /// Deletes the file.
    pub(crate) fn clear(&mut self) -> io::Result<()> {
        self.journal = None;
        (self.new_lines, self.lines_at_rewrite) = (0, 0);
        match fs::remove_file(&self.path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }

    fn read(&self) -> Result<BTreeMap<Element, Timestamp>, String> {
        let mut text = Vec::new();
        match File::open(&self.path) {
            Ok(file) => file.take(MAX_BYTES + 1).read_to_end(&mut text).map_err(|error| error.to_string())?,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(BTreeMap::new()),
            Err(error) => return Err(error.to_string()),
        };
        if text.len() as u64 > MAX_BYTES {
            return Err(format!("it is larger than {} MiB", MAX_BYTES >> 20));
        }
        parse(&text)
    }

    fn append(&mut self, lines: &[String]) -> io::Result<()> {
        if self.journal.is_none() || self.has_failed || !self.path.exists() {
            if let Some(directory) = self.path.parent() {
                fs::create_dir_all(directory)?;
            }
            let mut file = OpenOptions::new().create(true).append(true).open(&self.path)?;
            if file.metadata()?.len() == 0 {
                writeln!(file, "{HEADER}")?;
            } else {
                // A crash or a full disk may have left an incomplete last line, which the next line must not be
                // appended to.
                self.has_failed |= !ends_with_a_line(&self.path)?;
                if self.has_failed {
                    drop(file);
                    self.rewrite(Timestamp::default())?;
                    file = OpenOptions::new().append(true).open(&self.path)?;
                }
            }
            self.journal = Some(file);
        }
        let mut text = String::new();
        for line in lines {
            text.push_str(line);
            text.push('\n');
        }
        self.journal.as_mut().map_or(Ok(()), |journal| journal.write_all(text.as_bytes()))
    }

    /// Replaces the file by one with only the current elements.
    fn rewrite(&mut self, now: Timestamp) -> io::Result<()> {
        let held = self.load(now);
        replace::file(&self.path, file_contents(&held).as_bytes(), 0o600)?;
        self.journal = None;
        (self.new_lines, self.lines_at_rewrite) = (0, held.len());
        Ok(())
    }
}

fn ends_with_a_line(path: &Path) -> io::Result<bool> {
    use std::io::{Seek as _, SeekFrom};
    let mut file = File::open(path)?;
    file.seek(SeekFrom::End(-1))?;
    let mut last = [0];
    file.read_exact(&mut last)?;
    Ok(last == *b"\n")
}

/// Returns the contents of a file with these elements.
pub(crate) fn file_contents(held: &BTreeMap<Element, Timestamp>) -> String {
    let mut text = format!("{HEADER}\n");
    for (&element, &expires_at) in held {
        if let Some(line) = format_action(&Action::Add { element, expires_at }) {
            let _ = writeln!(text, "{line}");
        }
    }
    text
}

/// Returns the line for an action, or `None` if it does not change an element.
fn format_action(action: &Action) -> Option<String> {
    match action {
        Action::Add { element, expires_at } | Action::Extend { element, expires_at } => {
            // Seconds are rounded down, so that the element is never restored after its expiry.
            Some(format!("+ {} {} {}", expires_at.as_secs(), element.verb, format_target(element.target)))
        }
        Action::Remove { element } => Some(format!("- {} {}", element.verb, format_target(element.target))),
        Action::SetThrottle { .. } => None,
    }
}

/// Writes the target as ipset does.
fn format_target(target: Target) -> String {
    match target {
        Target::Source(prefix) => prefix.to_string(),
        Target::SourceAt(ports, prefix) => format!("{prefix},{ports}"),
        Target::Service(service) => format!("{},{}:{}", service.address, service.protocol.0, service.port),
        Target::Flood(Flood { service, signature }) => {
            let Service { address, protocol, port } = service;
            format!("{address},{}:{port},{:08x}", protocol.0, signature.code())
        }
    }
}

/// Applies all lines, and returns the resulting elements, including expired ones.
///
/// Errors: which line is wrong, and why.
pub(crate) fn parse(text: &[u8]) -> Result<BTreeMap<Element, Timestamp>, String> {
    let text = std::str::from_utf8(text).map_err(|_| "it is not UTF-8 text".to_owned())?;
    // A last line without a line end was cut off by a crash.
    let Some((complete, _cut_off)) = text.rsplit_once('\n') else {
        return if HEADER.starts_with(text) {
            Ok(BTreeMap::new())
        } else {
            Err("it has no header".to_owned())
        };
    };
    let mut lines = complete.split('\n');
    if lines.next() != Some(HEADER) {
        return Err(format!("its first line is not `{HEADER}`"));
    }
    let mut held = BTreeMap::new();
    for (number, line) in lines.enumerate() {
        apply_line(line, &mut held).ok_or_else(|| {
            format!(
                "line {} is malformed: `{}`",
                number + 2,
                line.chars().take(80).collect::<String>().escape_debug()
            )
        })?;
    }
    Ok(held)
}

fn apply_line(line: &str, held: &mut BTreeMap<Element, Timestamp>) -> Option<()> {
    let mut words = line.split(' ');
    let expires_at = match words.next()? {
        "+" => Some(Timestamp::from_secs(parse_digits(words.next()?)?.min(MAX_EXPIRY_SECONDS))),
        "-" => None,
        _ => return None,
    };
    let element = parse_element(words.next()?, words.next()?)?;
    if words.next().is_some() {
        return None;
    }
    match expires_at {
        Some(expires_at) => held.insert(element, expires_at),
        None => held.remove(&element),
    };
    Some(())
}

fn parse_element(verb: &str, member: &str) -> Option<Element> {
    let verb = [Verb::Block, Verb::Throttle, Verb::Shield].into_iter().find(|known| known.name() == verb)?;
    if let (Verb::Block, Some((prefix, ports))) = (verb, member.split_once(',')) {
        return Some(Element { verb, target: Target::SourceAt(ports.parse().ok()?, prefix.parse().ok()?) });
    }
    if verb != Verb::Shield {
        let prefix: Prefix = member.parse().ok()?;
        return Some(Element { verb, target: Target::Source(prefix) });
    }
    let (address, service) = member.split_once(',')?;
    let (service, code) =
        service.split_once(',').map_or((service, None), |(service, code)| (service, Some(code)));
    let (protocol, port) = service.split_once(':')?;
    let service = Service {
        address: parse_address(address).ok()?,
        protocol: Protocol(u8::try_from(parse_digits(protocol)?).ok()?),
        port: u16::try_from(parse_digits(port)?).ok()?,
    };
    let Some(code) = code else { return Some(Element::shield(service)) };
    let signature = Signature::from_code(u32::from_str_radix(code, 16).ok()?)?;
    Some(Element::shield_from(Flood { service, signature }))
}

/// Parses a number that has only digits, without sign or spaces.
fn parse_digits(text: &str) -> Option<u64> {
    text.bytes().all(|byte| byte.is_ascii_digit()).then(|| text.parse().ok())?
}

#[cfg(test)]
mod tests;
