//! Removes programs of NetGuard whose marks another program has deleted, as Calico does with the qdisc of `lo`.
//!
//! `lo` has an alternative name with the id of each program. Unlike a file, it cannot be lost with a pod's directory or to a
//! full disk.

use crate::{DIRECTIONS, LOOPBACK, marks::marked, netlink, tcx};
use std::{collections::BTreeSet, io};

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
    let marked = marked()?;
    let ours: Vec<_> = named.iter().copied().filter(|id| !marked.contains(id)).collect();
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
