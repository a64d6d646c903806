//! Blocks and throttles sources with an eBPF program at network interfaces, ahead of other `tc` programs and of netfilter.
//!
//! It needs Linux 5.12, `CAP_BPF` and `CAP_NET_ADMIN`. Interfaces are named by their index in the network namespace of the
//! calling thread. The program is in `bpf/`, and `scripts/release/build-ebpf.sh` compiles it.
//!
//! Invariant: an attached program needs no process. It stays until it is replaced or removed, and its entries end by
//! themselves. [`Callers`] only observes, and ends with its process.

mod attachment;
mod callers;
mod classifier;
mod filter;
mod maps;
mod marks;
mod netlink;
mod prefilter;
mod services;
mod sources;
mod tcx;
mod unmarked;

pub use attachment::{Position, attached, detach, other_programs, remove_all};
pub use callers::{Call, Callers, Watched};
pub use filter::{Blocked, Counters, Filter, Rate, Rates};
pub use ipnet::IpNet;
pub use sources::{Entry, Scope, Verb};
pub use unmarked::follow_marks;

/// The index of `lo` in every network namespace.
const LOOPBACK: u32 = 1;

/// The packets of an interface that a program sees.
#[derive(Debug, Clone, Copy)]
enum Direction {
    Ingress,
    Egress,
}

const DIRECTIONS: [Direction; 2] = [Direction::Ingress, Direction::Egress];
