//! Models what a disk may contain after a power cut.
//!
//! Everything synced is there. Each sector written since may have any of its contents since then, because the kernel
//! and the device write sectors at any time and in any order. Changes of names are applied in order, as by file systems
//! with a journal.

use super::recording::{Operation, Sync};
use crate::random::{SeededRandom, mix};
use std::{
    collections::{BTreeMap, HashMap},
    fs,
    os::unix::fs::MetadataExt as _,
    path::Path,
};

/// Number of bytes that a device writes completely or not at all.
const SECTOR: usize = 512;
const SECTORS_IN_A_PAGE: usize = 8;

#[derive(Debug)]
pub struct Disk {
    entries: Vec<DiskEntry>,
    by_inode: HashMap<u64, usize>,
    operations: usize,
    /// Simulates a fault: `fdatasync` does nothing.
    pub ignores_fdatasync: bool,
}

#[derive(Debug)]
enum DiskEntry {
    File {
        synced: Vec<u8>,
        since: Vec<(usize, Change)>,
    },
    /// The names as the process sees them, the synced ones, and each change since the sync.
    Dir {
        names: Names,
        synced: Names,
        since: Vec<(usize, NameChanges)>,
    },
}

type Names = BTreeMap<String, usize>;
/// New targets of some names, all changed at once. `None` removes a name.
type NameChanges = Vec<(String, Option<usize>)>;

#[derive(Debug)]
enum Change {
    Write { at: usize, data: Vec<u8> },
    Resize(usize),
}

/// Which of the changes that were not synced are lost.
#[derive(Debug, Clone, Copy)]
pub enum Loss {
    Everything,
    Nothing,
    /// All changes from this operation on.
    From(usize),
    /// Only the changes of this operation.
    Only(usize),
    /// All changes except those of this operation.
    AllBut(usize),
    /// In each page, all changes from an operation on that differs from page to page.
    Pages(u64),
    /// The same for each sector.
    Sectors(u64),
}

impl Disk {
    /// Reads a directory as a disk on which everything is synced.
    pub fn read(dir: &Path) -> Self {
        let mut disk =
            Self { entries: Vec::new(), by_inode: HashMap::new(), operations: 0, ignores_fdatasync: false };
        disk.read_entry(dir);
        disk
    }

    fn read_entry(&mut self, path: &Path) -> usize {
        let found = fs::metadata(path).unwrap();
        let entry = if found.is_dir() {
            self.add(found.ino(), DiskEntry::dir())
        } else {
            self.add(found.ino(), DiskEntry::File { synced: fs::read(path).unwrap(), since: Vec::new() })
        };
        if found.is_dir() {
            let entries = fs::read_dir(path).unwrap().map(|entry| {
                let entry = entry.unwrap();
                (entry.file_name().into_string().unwrap(), self.read_entry(&entry.path()))
            });
            let all: Names = entries.collect();
            let DiskEntry::Dir { names, synced, .. } = &mut self.entries[entry] else { unreachable!() };
            (*names, *synced) = (all.clone(), all);
        }
        entry
    }

    fn add(&mut self, inode: u64, entry: DiskEntry) -> usize {
        self.entries.push(entry);
        // The file system may have reused the inode of a removed file.
        self.by_inode.insert(inode, self.entries.len() - 1);
        self.entries.len() - 1
    }

    /// Returns the directory that contains a path's last component, and that component.
    fn locate(&self, name: &str) -> (usize, String) {
        let (above, last) = name.rsplit_once('/').unwrap_or(("", name));
        let step = |dir: usize, part: &str| match &self.entries[dir] {
            DiskEntry::Dir { names, .. } => names[part],
            DiskEntry::File { .. } => panic!("{name}"),
        };
        (above.split('/').filter(|part| !part.is_empty()).fold(0, step), last.to_owned())
    }

    fn set_names(&mut self, dir: usize, changes: NameChanges) {
        let DiskEntry::Dir { names, since, .. } = &mut self.entries[dir] else { panic!("no directory") };
        change(names, &changes);
        since.push((self.operations, changes));
    }

    fn change_file(&mut self, file: u64, change: Change) {
        let DiskEntry::File { since, .. } = &mut self.entries[self.by_inode[&file]] else {
            panic!("a directory")
        };
        since.push((self.operations, change));
    }

    /// Applies the next operation of the process.
    pub fn apply(&mut self, operation: &Operation) {
        match operation {
            Operation::Create { name, file } | Operation::CreateDir { name, file } => {
                let is_dir = matches!(operation, Operation::CreateDir { .. });
                let entry =
                    if is_dir { DiskEntry::dir() } else { DiskEntry::File { synced: vec![], since: vec![] } };
                let (entry, (dir, name)) = (self.add(*file, entry), self.locate(name));
                self.set_names(dir, vec![(name, Some(entry))]);
            }
            Operation::Write { file, at, data } => {
                self.change_file(*file, Change::Write { at: *at, data: data.clone() });
            }
            Operation::Resize { file, length } => self.change_file(*file, Change::Resize(*length)),
            Operation::Sync { how: Sync::Data, .. } if self.ignores_fdatasync => {}
            Operation::Sync { file, .. } => self.entries[self.by_inode[file]].sync(),
            Operation::Rename { from, to } => {
                let ((old, from), (new, to)) = (self.locate(from), self.locate(to));
                let DiskEntry::Dir { names, .. } = &self.entries[old] else { panic!("no directory") };
                let moved = names[&from];
                if old == new {
                    self.set_names(old, vec![(from, None), (to, Some(moved))]);
                } else {
                    self.set_names(old, vec![(from, None)]);
                    self.set_names(new, vec![(to, Some(moved))]);
                }
            }
            Operation::Remove { name } => {
                let (dir, name) = self.locate(name);
                self.set_names(dir, vec![(name, None)]);
            }
        }
        self.operations += 1;
    }

    /// Chooses what a power cut loses at this point.
    pub fn choose_loss(&self, dice: &mut SeededRandom) -> Loss {
        let pending: Vec<usize> = self.entries.iter().flat_map(DiskEntry::pending).collect();
        if pending.is_empty() {
            return Loss::Nothing;
        }
        let one = pending[dice.below(pending.len())];
        match dice.below(9) {
            0 => Loss::Everything,
            1 => Loss::Nothing,
            2 => Loss::From(one),
            3 => Loss::Only(one),
            4 => Loss::AllBut(one),
            5 | 6 => Loss::Pages(dice.number()),
            _ => Loss::Sectors(dice.number()),
        }
    }

    /// Writes what remains after a power cut to `to`.
    pub fn write_remains(&self, loss: Loss, to: &Path) {
        self.write(0, loss, to);
    }

    fn write(&self, entry: usize, loss: Loss, to: &Path) {
        match &self.entries[entry] {
            DiskEntry::File { synced, since } => {
                let mut bytes = synced.clone();
                for (nth, (operation, change)) in since.iter().enumerate() {
                    let keeps = |sector| loss.is_kept(*operation, nth, since.len(), entry, sector);
                    match change {
                        Change::Resize(length) if keeps(usize::MAX) => bytes.resize(*length, 0),
                        Change::Resize(_) => {}
                        Change::Write { at, data } => write_sectors(&mut bytes, *at, data, keeps),
                    }
                }
                fs::write(to, bytes).unwrap();
            }
            DiskEntry::Dir { synced, since, .. } => {
                let mut names = synced.clone();
                for (nth, (operation, changes)) in since.iter().enumerate() {
                    if !loss.is_kept(*operation, nth, since.len(), entry, 0) {
                        break;
                    }
                    change(&mut names, changes);
                }
                fs::create_dir_all(to).unwrap();
                for (name, entry) in names {
                    self.write(entry, loss, &to.join(name));
                }
            }
        }
    }
}

impl DiskEntry {
    fn dir() -> Self {
        Self::Dir { names: Names::new(), synced: Names::new(), since: Vec::new() }
    }

    fn sync(&mut self) {
        match self {
            Self::File { synced, since } => {
                for (_, change) in since.drain(..) {
                    match change {
                        Change::Resize(length) => synced.resize(length, 0),
                        Change::Write { at, data } => write_sectors(synced, at, &data, |_| true),
                    }
                }
            }
            Self::Dir { names, synced, since } => {
                synced.clone_from(names);
                since.clear();
            }
        }
    }

    fn pending(&self) -> Vec<usize> {
        match self {
            Self::File { since, .. } => since.iter().map(|(operation, _)| *operation).collect(),
            Self::Dir { since, .. } => since.iter().map(|(operation, _)| *operation).collect(),
        }
    }
}

impl Loss {
    /// Returns whether the `nth` of `count` changes since the last sync of a file or directory is on the disk, in this
    /// sector.
    fn is_kept(self, operation: usize, nth: usize, count: usize, entry: usize, sector: usize) -> bool {
        let until = |seed: u64, place: usize| {
            let drawn = mix(seed ^ mix(entry as u64) ^ mix(!(place as u64)).rotate_left(17));
            nth < usize::try_from(drawn % (count as u64 + 1)).unwrap()
        };
        match self {
            Self::Everything => false,
            Self::Nothing => true,
            Self::From(first) => operation < first,
            Self::Only(lost) => operation != lost,
            Self::AllBut(kept) => operation == kept,
            Self::Pages(seed) => until(seed, sector / SECTORS_IN_A_PAGE),
            Self::Sectors(seed) => until(seed, sector),
        }
    }
}

fn change(names: &mut Names, changes: &[(String, Option<usize>)]) {
    for (name, entry) in changes {
        match entry {
            Some(entry) => names.insert(name.clone(), *entry),
            None => names.remove(name),
        };
    }
}

fn write_sectors(bytes: &mut Vec<u8>, at: usize, data: &[u8], keeps: impl Fn(usize) -> bool) {
    let mut done = 0;
    while done < data.len() {
        let from = at + done;
        let length = (SECTOR - from % SECTOR).min(data.len() - done);
        if keeps(from / SECTOR) {
            bytes.resize(bytes.len().max(from + length), 0);
            bytes[from..from + length].copy_from_slice(&data[done..done + length]);
        }
        done += length;
    }
}
