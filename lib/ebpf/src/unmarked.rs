//! Removes programs of NetGuard whose marks another program has deleted, as Calico does with the qdisc of `lo`.
//!
//! `lo` has an alternative name with the id of each program. Unlike a file, it cannot be lost with a pod's directory or to a
//! full disk. Programs of 0.3.0 have none, and are recognised by their maps if the process has `CAP_SYS_ADMIN`.

use crate::{
    LOOPBACK,
    attachment::{DIRECTIONS, marked},
    netlink, tcx,
};
use aya::{
    maps::MapInfo,
    programs::{ProgramError, loaded_programs},
};
use std::{collections::BTreeSet, io};

/// Maps of the program for incoming packets. The programs themselves have no names, unless their loader had `CAP_PERFMON`.
const MAPS: [&[u8]; 5] = [b"hosts", b"prefixes", b"management", b"decoys", b"outgoing"];

/// The id of a program follows this in a name of `lo`.
const NAME: &str = "netguard-ebpf-";

fn named() -> io::Result<Vec<u32>> {
    let names = netlink::alternative_names(LOOPBACK)?;
    Ok(names.iter().filter_map(|name| name.strip_prefix(NAME)?.parse().ok()).collect())
}

/// Names the marked programs, and detaches those that have lost their marks. Call it after attaching.
pub fn follow_marks() -> io::Result<()> {
    if BTreeSet::from_iter(marked()?) == BTreeSet::from_iter(named()?) { Ok(()) } else { remove_unmarked() }
}

/// Detaches the programs that have no mark, and names the others.
///
/// Errors: a program remains, with its id.
pub(crate) fn remove_unmarked() -> io::Result<()> {
    let named = named()?;
    let mut ours = named.clone();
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
    for id in named.iter().chain(&marked).filter(|id| named.contains(id) != marked.contains(id)) {
        netlink::set_alternative_name(LOOPBACK, &format!("{NAME}{id}"), marked.contains(id))?;
    }
    Ok(())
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
