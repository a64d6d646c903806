//! Decides which files exist, and brings the directory to that state.

use super::{State, directory::Directory};
use crate::forward_auth::{BlockChange, ForwardAuth, OpenReason};
use netguard_access::nginx::block_files::{name, networks_around, split};
use netguard_core::{net::Prefix, time::Timestamp};
use std::{collections::HashMap, ffi::OsStr, io};

/// Number of leases after which all is compared again if blocks were left out: a minute.
const RETRY_AFTER_LEASES: u64 = 6;
/// A comparison of all leaves one in this number of files to later blocks.
const RESERVE: usize = 10;

#[derive(Debug)]
pub(super) struct Writer {
    directory: Directory,
    answers: ForwardAuth,
    /// The prefixes that have a file, with the end of their last block.
    files: HashMap<Prefix, Timestamp>,
    /// No file ends before this time.
    next_end: Option<Timestamp>,
    /// `None` until the directory is known.
    pub(super) max_files: Option<usize>,
    has_left_out: bool,
    /// The leases at which all was last compared, and at which they were last renewed.
    compared_at: u64,
    renewed_at: Option<u64>,
    has_failed: bool,
}

impl Writer {
    pub(super) fn new(directory: Directory, answers: ForwardAuth) -> Self {
        Self {
            directory,
            answers,
            files: HashMap::new(),
            next_end: None,
            max_files: None,
            has_left_out: false,
            compared_at: 0,
            renewed_at: None,
            has_failed: false,
        }
    }

    pub(super) const fn next_end(&self) -> Option<Timestamp> {
        self.next_end
    }

    /// Applies changes and the passing of time. `lease` is the number of the present one.
    pub(super) fn update(&mut self, changes: &[BlockChange], now: Timestamp, lease: u64) -> State {
        let written = self.write(changes, now, lease);
        self.has_failed = written.is_err();
        let path = self.directory.path.display();
        let problem = match written {
            Err(error) => {
                (self.renewed_at, self.next_end) = (None, None);
                // The leases end by themselves if this fails too.
                let _ = self.directory.end_leases();
                Some(format!("nginx without Lua refuses nobody, since {path} cannot be written: {error}"))
            }
            Ok(()) if self.has_left_out => Some(format!(
                "nginx without Lua enforces only the blocks that end first, since {path} may have only {} files: \
                 run `sudo apt install libnginx-mod-http-lua` and `sudo netguard proxy-config nginx --install`",
                self.max_files.unwrap_or_default()
            )),
            Ok(()) => None,
        };
        State { has_lease: self.renewed_at.is_some(), problem }
    }

    fn write(&mut self, changes: &[BlockChange], now: Timestamp, lease: u64) -> io::Result<()> {
        let is_open = self.answers.open_reason() != OpenReason::Closed;
        if is_open && self.renewed_at.take().is_some() {
            self.directory.end_leases()?;
        }
        let is_due = self.has_left_out && lease.abs_diff(self.compared_at) >= RETRY_AFTER_LEASES;
        let has_missed = self.answers.take_missed_changes();
        if has_missed || is_due || self.has_failed || changes.contains(&BlockChange::All) {
            self.compare_all(now)?;
            self.compared_at = lease;
        } else {
            for change in changes {
                let BlockChange::Of(network) = change else { continue };
                split(*network).try_for_each(|prefix| self.compare(prefix, now))?;
            }
            self.remove_ended(now)?;
        }
        if !is_open && self.renewed_at != Some(lease) {
            self.directory.renew_leases(lease)?;
            self.renewed_at = Some(lease);
        }
        Ok(())
    }

    /// Adds or removes the file of one prefix, which several blocks can share.
    fn compare(&mut self, prefix: Prefix, now: Timestamp) -> io::Result<()> {
        let end = networks_around(prefix).filter_map(|network| self.answers.end_of_block(network)).max();
        let Some(end) = end.filter(|end| *end > now) else {
            return self.files.remove(&prefix).map_or(Ok(()), |_| self.directory.remove(name(prefix)));
        };
        if !self.files.contains_key(&prefix) {
            if Some(self.files.len()) >= self.max_files {
                self.has_left_out = true;
                return Ok(());
            }
            self.directory.add(&name(prefix))?;
        }
        self.files.insert(prefix, end);
        self.next_end = Some(self.next_end.map_or(end, |next| next.min(end)));
        Ok(())
    }

    fn remove_ended(&mut self, now: Timestamp) -> io::Result<()> {
        if self.next_end.is_none_or(|end| end > now) {
            return Ok(());
        }
        let ended =
            Vec::from_iter(self.files.iter().filter(|(_, end)| **end <= now).map(|(prefix, _)| *prefix));
        ended.into_iter().try_for_each(|prefix| self.compare(prefix, now))?;
        self.next_end = self.files.values().min().copied();
        Ok(())
    }

    fn compare_all(&mut self, now: Timestamp) -> io::Result<()> {
        let allowed = self.directory.prepare()?;
        let max_files = *self.max_files.get_or_insert(allowed);
        let mut blocks = self.answers.blocked_networks();
        blocks.retain(|(end, _)| *end > now);
        // Blocks of present attackers are shorter than those of imported lists.
        blocks.sort_unstable();
        self.files = HashMap::new();
        self.has_left_out = false;
        for (end, network) in blocks {
            let prefixes = split(network);
            if self.files.len() + prefixes.len() > max_files - max_files / RESERVE {
                self.has_left_out = true;
                continue;
            }
            self.files.extend(prefixes.map(|prefix| (prefix, end)));
        }
        self.next_end = self.files.values().min().copied();

        let mut surplus = self.directory.list()?;
        let missing =
            Vec::from_iter(self.files.keys().filter(|prefix| !surplus.remove(OsStr::new(&name(**prefix)))));
        surplus.iter().try_for_each(|name| self.directory.remove(name))?;
        missing.into_iter().try_for_each(|prefix| self.directory.add(&name(*prefix)))
    }

    pub(super) fn remove_all(self) -> io::Result<()> {
        self.directory.end_leases()?;
        self.files.into_keys().try_for_each(|prefix| self.directory.remove(name(prefix)))
    }
}
