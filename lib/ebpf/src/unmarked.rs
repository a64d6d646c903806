//! Removes programs of NetGuard whose marks another program has deleted, as Calico does with the qdisc of `lo`.
//!
//! They are recognised by a file with their ids, and by the names of their maps if the process has `CAP_SYS_ADMIN`.

use crate::{
    attachment::{DIRECTIONS, marked},
    netlink, tcx,
};
use aya::{
    maps::MapInfo,
    programs::{ProgramError, loaded_programs},
};
use std::{
    fs,
    io::{self, Write as _},
    path::{Path, PathBuf},
};

/// Maps of the program for incoming packets. The programs themselves have no names, unless their loader had `CAP_PERFMON`.
const MAPS: [&[u8]; 5] = [b"hosts", b"prefixes", b"management", b"decoys", b"outgoing"];

/// The file with the ids of the attached programs. It begins with the id of the boot, after which ids are used again.
#[derive(Debug)]
pub struct ProgramIds(PathBuf);

impl ProgramIds {
    #[must_use]
    pub fn in_directory(data_dir: &Path) -> Self {
        Self(data_dir.join("ebpf-programs"))
    }

    fn read(&self) -> Vec<u32> {
        let text = fs::read_to_string(&self.0).unwrap_or_default();
        let ids = boot_id().ok().and_then(|boot| text.strip_prefix(&boot)).unwrap_or_default();
        ids.lines().filter_map(|id| id.parse().ok()).collect()
    }

    /// Does [`Self::remove_unmarked`] if the marks differ from the file.
    pub fn follow_marks(&self) -> io::Result<()> {
        if marked()? == self.read() { Ok(()) } else { self.remove_unmarked() }
    }

    /// Detaches the programs that have no mark, and stores the ids of the others.
    ///
    /// Errors: a program remains, with its id.
    pub fn remove_unmarked(&self) -> io::Result<()> {
        let mut ours = self.read();
        ours.extend(recognised_by_maps());
        let marked = marked()?;
        ours.retain(|id| !marked.contains(id));
        // A host that never had the program may forbid bpf(2).
        let interfaces = if ours.is_empty() { Vec::new() } else { netlink::interfaces()? };
        for interface in interfaces {
            for direction in DIRECTIONS {
                for id in tcx::programs(interface, direction)?.into_iter().filter(|id| ours.contains(id)) {
                    tcx::detach(interface, direction, id).map_err(|error| {
                        io::Error::new(
                            error.kind(),
                            format!("program {id} remains at interface {interface}: {error}"),
                        )
                    })?;
                }
            }
        }
        // A full disk must not stop enforcement. The next survey tries again.
        let _ = self.write(&marked);
        Ok(())
    }

    fn write(&self, ids: &[u32]) -> io::Result<()> {
        let removed = fs::remove_file(&self.0);
        if ids.is_empty() {
            return removed;
        }
        let lines: Vec<_> = ids.iter().map(u32::to_string).collect();
        writeln!(fs::File::create_new(&self.0)?, "{}{}", boot_id()?, lines.join("\n"))
    }
}

/// Returns the ids of the programs that have all [`MAPS`], and of those that share a map with one of them.
fn recognised_by_maps() -> Vec<u32> {
    let loaded = loaded_programs().take_while(|found| !is_forbidden(found)).flatten();
    let programs: Vec<_> = loaded.filter_map(|it| Some((it.id(), it.map_ids().ok()??))).collect();
    let has_all = |ids: &&Vec<u32>| {
        let maps: Vec<_> = ids.iter().filter_map(|id| MapInfo::from_id(*id).ok()).collect();
        MAPS.iter().all(|name| maps.iter().any(|map| map.name() == *name))
    };
    let ours: Vec<_> = programs.iter().map(|(_, maps)| maps).filter(has_all).flatten().collect();
    programs
        .iter()
        .filter(|(_, maps)| maps.iter().any(|map| ours.contains(&map)))
        .map(|(id, _)| *id)
        .collect()
}

/// Returns whether the list of programs ends here. A program that is unloaded meanwhile causes another error.
fn is_forbidden<T>(found: &Result<T, ProgramError>) -> bool {
    matches!(found, Err(ProgramError::SyscallError(error)) if error.io_error.kind() != io::ErrorKind::NotFound)
}

fn boot_id() -> io::Result<String> {
    fs::read_to_string("/proc/sys/kernel/random/boot_id")
}
