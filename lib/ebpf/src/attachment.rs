//! Puts our programs first at an interface, and finds and removes those of any NetGuard process.

use crate::{
    DIRECTIONS, Direction,
    classifier::Chain,
    maps::io_error,
    marks::{MARKS, marked},
    netlink, tcx,
};
use aya::programs::{ProgramFd, SchedClassifier};
use std::{io, os::fd::AsFd as _};

/// Where a filter is among the programs of an interface, from best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Position {
    First,
    /// Another program runs earlier and may take packets past it, or its mark was removed.
    Displaced,
    Missing,
}

/// A loaded program of this process.
#[derive(Debug)]
pub(crate) struct Program {
    fd: ProgramFd,
    id: u32,
    direction: Direction,
}

impl Program {
    pub(crate) fn load(program: &mut SchedClassifier, direction: Direction) -> io::Result<Self> {
        program.load().map_err(io_error)?;
        let fd = program.fd().map_err(io_error)?.try_clone()?;
        Ok(Self { fd, id: program.info().map_err(io_error)?.id(), direction })
    }

    pub(crate) fn position(&self, interface: u32) -> io::Result<Position> {
        let in_tcx = tcx::programs(interface, self.direction)?;
        let is_first = if in_tcx.contains(&self.id) {
            in_tcx.first() == Some(&self.id) && marked()?.contains(&self.id)
        } else {
            let filters = Chain::main(interface, self.direction).list()?;
            match filters.iter().position(|filter| filter.program == Some(self.id)) {
                Some(position) => position == 0 && in_tcx.is_empty(),
                None => return Ok(Position::Missing),
            }
        };
        Ok(if is_first { Position::First } else { Position::Displaced })
    }

    /// Puts this program first, and only then removes its predecessors.
    pub(crate) fn attach(&self, interface: u32, uses_tcx: bool) -> io::Result<()> {
        if uses_tcx && !marked()?.contains(&self.id) {
            MARKS.add_first(self.fd.as_fd())?;
        }
        let chain = Chain::main(interface, self.direction);
        if self.position(interface)? != Position::First {
            if uses_tcx {
                // tcx can neither move a program nor hold it twice.
                tcx::detach(interface, self.direction, self.id)?;
                tcx::attach_first(interface, self.direction, self.fd.as_fd())?;
            } else {
                chain.add_first(self.fd.as_fd())?;
            }
        }
        for id in ours_in_tcx(interface, self.direction, &marked()?)? {
            if id != self.id {
                tcx::detach(interface, self.direction, id)?;
            }
        }
        let kept = usize::from(!uses_tcx);
        chain.ours()?.iter().skip(kept).try_for_each(|filter| chain.remove(filter))
    }
}

fn ours_in_tcx(interface: u32, direction: Direction, marked: &[u32]) -> io::Result<Vec<u32>> {
    // A host that never had the program may forbid bpf(2).
    if marked.is_empty() {
        return Ok(Vec::new());
    }
    Ok(tcx::programs(interface, direction)?.into_iter().filter(|id| marked.contains(id)).collect())
}

/// Removes the marks of programs that no interface has, which frees their maps.
pub(crate) fn remove_unused_marks() -> io::Result<()> {
    let marked = marked()?;
    let mut unused = MARKS.ours()?;
    for interface in netlink::interfaces()? {
        for direction in DIRECTIONS {
            let used = ours_in_tcx(interface, direction, &marked)?;
            unused.retain(|mark| mark.program.is_some_and(|id| !used.contains(&id)));
        }
    }
    unused.iter().try_for_each(|mark| MARKS.remove(mark))
}

/// Returns the interfaces that have a program of any NetGuard process.
pub fn attached() -> io::Result<Vec<u32>> {
    let marked = marked()?;
    let mut found = Vec::new();
    for interface in netlink::interfaces()? {
        for direction in DIRECTIONS {
            if !ours_in_tcx(interface, direction, &marked)?.is_empty()
                || !Chain::main(interface, direction).ours()?.is_empty()
            {
                found.push(interface);
                break;
            }
        }
    }
    Ok(found)
}

/// Removes the programs of any NetGuard process from an interface. The qdisc `clsact` stays, since others may rely on it.
pub fn detach(interface: u32) -> io::Result<()> {
    for direction in DIRECTIONS {
        for id in ours_in_tcx(interface, direction, &marked()?)? {
            tcx::detach(interface, direction, id)?;
        }
        let chain = Chain::main(interface, direction);
        chain.ours()?.iter().try_for_each(|filter| chain.remove(filter))?;
    }
    remove_unused_marks()
}

/// Removes the programs of any NetGuard process from all interfaces, even if one fails. Needs only `CAP_NET_ADMIN`.
pub fn remove_all() -> io::Result<()> {
    let results: Vec<_> = attached()?.into_iter().map(detach).collect();
    remove_unused_marks().and(crate::unmarked::remove_unmarked())?;
    results.into_iter().collect()
}

/// Returns the number of `tc` and tcx programs of other software that see the incoming packets of an interface.
pub fn other_programs(interface: u32) -> io::Result<usize> {
    let marked = marked()?;
    let filters = Chain::main(interface, Direction::Ingress).list()?;
    let in_filters = filters.iter().filter(|filter| filter.program.is_some() && !filter.is_ours).count();
    match tcx::programs(interface, Direction::Ingress) {
        Ok(ids) => Ok(in_filters + ids.iter().filter(|id| !marked.contains(id)).count()),
        // Where bpf(2) is forbidden, the filters still show that there are programs.
        Err(_) if in_filters > 0 => Ok(in_filters),
        Err(error) => Err(error),
    }
}
