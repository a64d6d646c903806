//! Combines audit records to events about processes: a program was started, or a program created files.
//!
//! All records of an event have the same number, and PROCTITLE is the last one. The records of different processors
//! may be mixed.

use super::audit::AuditRecord;
use std::{
    collections::{BTreeMap, VecDeque},
    mem,
};

/// Most events that wait for their last record. If there are more, the oldest one counts as complete.
const MAX_OPEN: usize = 16;
/// Most files of an event. Unpacking an archive causes one event for each file.
const MAX_FILES: usize = 8;
/// Longest command line and longest path in bytes. The same length is remembered of programs that were started.
const MAX_COMMAND_LINE: usize = 8 << 10;
const MAX_PATH: usize = 4 << 10;
const MAX_REMEMBERED: usize = 512;
/// Number of programs in each of the two generations that are remembered: 8 MiB with the longest texts.
const MAX_STARTED: usize = 4_096;

/// An event about a process. Values that no record contains are empty.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct ProcessEvent {
    /// Whether a program was started. Otherwise files were created.
    pub(super) is_start: bool,
    pub(super) image: Vec<u8>,
    pub(super) command_line: Vec<u8>,
    pub(super) directory: Vec<u8>,
    pub(super) user: Vec<u8>,
    /// The number of the user who logged in.
    pub(super) login: Vec<u8>,
    pub(super) parent_image: Vec<u8>,
    pub(super) parent_command_line: Vec<u8>,
    /// The paths of the files that were created.
    pub(super) files: Vec<Vec<u8>>,
    process: Option<u32>,
    parent: Option<u32>,
}

/// The audit events that are being combined, and the programs that were started.
#[derive(Debug, Default)]
pub(super) struct AuditEvents {
    /// Incomplete events by their numbers, the oldest first.
    open: VecDeque<(Vec<u8>, ProcessEvent)>,
    started: Started,
}

/// The image and command line of processes, by process number.
#[derive(Debug, Default)]
struct Started {
    recent: BTreeMap<u32, (Vec<u8>, Vec<u8>)>,
    older: BTreeMap<u32, (Vec<u8>, Vec<u8>)>,
}

impl AuditEvents {
    /// Adds a record. If it completes an event, returns the event.
    pub(super) fn add(&mut self, record: &AuditRecord<'_>) -> Option<ProcessEvent> {
        let (number, kind) = (record.get(b"msg"), record.get(b"type"));
        let place = self.open.iter().position(|(own, _)| own == number);
        let mut complete = None;
        match (place, kind) {
            (Some(place), b"PROCTITLE") => complete = self.open.remove(place),
            (Some(place), _) => {
                if let Some((_, event)) = self.open.get_mut(place) {
                    event.add(record, kind);
                }
            }
            (None, b"SYSCALL") => {
                if self.open.len() >= MAX_OPEN {
                    complete = self.open.pop_front();
                }
                let mut event = ProcessEvent::default();
                event.add(record, kind);
                self.open.push_back((number.to_vec(), event));
            }
            (None, _) => {}
        }
        let (_, mut event) = complete?;
        self.started.complete(&mut event);
        (event.is_start || !event.files.is_empty()).then_some(event)
    }
}

impl ProcessEvent {
    fn add(&mut self, record: &AuditRecord<'_>, kind: &[u8]) {
        let copy = |name: &[u8]| start_of(record.get(name), MAX_PATH);
        let number =
            |name: &[u8]| -> Option<u32> { std::str::from_utf8(record.get(name)).ok()?.parse().ok() };
        match kind {
            b"SYSCALL" => {
                (self.image, self.login) = (copy(b"exe"), copy(b"auid"));
                (self.process, self.parent) = (number(b"pid"), number(b"ppid"));
                // With `log_format = ENRICHED`, this field contains the name.
                self.user = copy(b"UID");
                if self.user.is_empty() {
                    self.user = if record.get(b"uid") == b"0" { b"root".to_vec() } else { copy(b"uid") };
                }
            }
            b"EXECVE" => {
                self.is_start = true;
                for argument in record.arguments() {
                    if self.command_line.len() >= MAX_COMMAND_LINE {
                        break;
                    }
                    if !self.command_line.is_empty() {
                        self.command_line.push(b' ');
                    }
                    self.command_line.extend(argument);
                }
                self.command_line.truncate(MAX_COMMAND_LINE);
            }
            b"CWD" => self.directory = copy(b"cwd"),
            b"PATH" if record.get(b"nametype") == b"CREATE" && self.files.len() < MAX_FILES => {
                let name = copy(b"name");
                let directory = if name.starts_with(b"/") { &b""[..] } else { self.directory.as_slice() };
                let separator = if directory.is_empty() { &b""[..] } else { b"/" };
                self.files.push([directory, separator, &name].concat());
            }
            _ => {}
        }
    }
}

impl Started {
    /// Adds the data about the parent process. If a program was started, remembers it.
    fn complete(&mut self, event: &mut ProcessEvent) {
        let parent =
            event.parent.and_then(|parent| self.recent.get(&parent).or_else(|| self.older.get(&parent)));
        if let Some((image, command_line)) = parent {
            (event.parent_image, event.parent_command_line) = (image.clone(), command_line.clone());
        }
        if let Some(process) = event.process.filter(|_| event.is_start) {
            if self.recent.len() >= MAX_STARTED {
                self.older = mem::take(&mut self.recent);
            }
            let texts = [&event.image, &event.command_line].map(|text| start_of(text, MAX_REMEMBERED));
            self.recent.insert(process, texts.into());
        }
    }
}

fn start_of(text: &[u8], length: usize) -> Vec<u8> {
    text.get(..length).unwrap_or(text).to_vec()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn events(lines: &[String]) -> Vec<ProcessEvent> {
        let mut events = AuditEvents::default();
        lines.iter().filter_map(|line| events.add(&AuditRecord::parse(line.as_bytes()).unwrap())).collect()
    }

    /// Returns the records about a command that was started.
    fn start(number: u32, process: u32, parent: u32, image: &str, arguments: &str) -> Vec<String> {
        let record = |kind: &str, fields: &str| format!("type={kind} msg=audit(1.2:{number}): {fields}");
        vec![
            record("SYSCALL", &format!("ppid={parent} pid={process} auid=1000 uid=0 exe=\"{image}\"")),
            record("EXECVE", &format!("argc=2 {arguments}")),
            record("CWD", "cwd=\"/srv\""),
            record("PATH", &format!("item=0 name=\"{image}\" nametype=NORMAL")),
            record("PROCTITLE", "proctitle=\"x\""),
        ]
    }

    #[test]
    fn a_program_is_known_with_the_one_that_started_it() {
        let shell = start(1, 10, 1, "/bin/sh", "a0=\"sh\" a1=\"-i\"");
        let download = start(2, 11, 10, "/usr/bin/wget", "a0=\"wget\" a1=6120622E");
        // The records of both events are mixed.
        let mixed: Vec<String> =
            shell.into_iter().zip(download).flat_map(|(one, other)| [one, other]).collect();
        let found = events(&mixed);
        assert_eq!((found.len(), found[1].is_start, found[1].directory.as_slice()), (2, true, &b"/srv"[..]));
        assert_eq!(
            (found[1].image.as_slice(), found[1].command_line.as_slice()),
            (&b"/usr/bin/wget"[..], &b"wget a b."[..])
        );
        assert_eq!(found[1].parent_command_line, b"sh -i");
        assert_eq!(
            (found[1].user.as_slice(), found[1].parent_image.as_slice()),
            (&b"root"[..], &b"/bin/sh"[..])
        );
    }

    #[test]
    fn a_created_file_has_its_whole_path() {
        let record = |kind: &str, fields: &str| format!("type={kind} msg=audit(1.2:3): {fields}");
        let lines = [
            record("SYSCALL", "ppid=1 pid=2 exe=\"/bin/cp\""),
            record("CWD", "cwd=\"/etc\""),
            record("PATH", "name=\"cron.d/\" nametype=PARENT"),
            record("PATH", "name=\"cron.d/x\" nametype=CREATE"),
            record("PROCTITLE", "proctitle=\"cp\""),
        ];
        assert_eq!(events(&lines)[0].files, [b"/etc/cron.d/x"]);
    }

    #[test]
    fn a_record_with_long_values_takes_little_memory() {
        let long = "x".repeat(60_000);
        let mut events = AuditEvents::default();
        for process in ["7", &long] {
            let records = start(1, 1, 1, &long, "a0=\"x\"");
            for line in records.iter().map(|line| line.replace(" pid=1 ", &format!(" pid={process} "))) {
                events.add(&AuditRecord::parse(line.as_bytes()).unwrap());
            }
        }
        let remembered: Vec<_> =
            events.started.recent.iter().map(|(process, (image, _))| (*process, image.len())).collect();
        assert_eq!(remembered, [(7, MAX_REMEMBERED)]);
    }

    #[test]
    fn events_without_their_last_record_are_judged_after_some_others() {
        let lines: Vec<String> = (0..40)
            .flat_map(|number| start(number, number, 1, "/bin/true", "a0=\"true\"").into_iter().take(2))
            .collect();
        assert_eq!(events(&lines).len(), 40 - MAX_OPEN);
    }
}
