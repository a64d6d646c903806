//! Marks the programs of NetGuard, so that any process can recognise them.

use crate::{Direction, LOOPBACK, classifier::Chain};
use std::io;

/// Without `CAP_SYS_ADMIN`, tcx shows only the ids of programs. So each of ours is also a named filter in this chain, which
/// no packet passes. Unlike a file, such a mark is seen from every container, and ends with the kernel.
pub(crate) const MARKS: Chain = Chain { interface: LOOPBACK, direction: Direction::Ingress, number: 0x6e67 };

pub(crate) fn marked() -> io::Result<Vec<u32>> {
    Ok(MARKS.ours()?.iter().filter_map(|mark| mark.program).collect())
}
