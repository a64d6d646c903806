//! Simulated disks and networks for coordinators, for `netguard-lab simulate`.
//!
//! The coordinator's own code only calls the switches in this module. They replace its clock and its threads, and
//! inject faults. Without the feature `simulation` they are constants, which the compiler removes.

#[cfg(feature = "simulation")]
mod connection;
#[cfg(feature = "simulation")]
mod disk;
#[cfg(feature = "simulation")]
mod files;
#[cfg(feature = "simulation")]
mod gateway;
#[cfg(feature = "simulation")]
mod network;
#[cfg(not(feature = "simulation"))]
mod no_switches;
mod planted_fault;
#[cfg(feature = "simulation")]
mod switches;

#[cfg(feature = "simulation")]
pub use disk::Disk;
#[cfg(feature = "simulation")]
pub use gateway::Gateway;
#[cfg(feature = "simulation")]
pub use network::{Network, NetworkCounters, Noise};
#[cfg(not(feature = "simulation"))]
pub use no_switches::{is_planted, time, wait_for_disk, with_planted_faults};
pub use planted_fault::PlantedFault;
#[cfg(feature = "simulation")]
pub use switches::{is_planted, time, wait_for_disk, with_planted_faults};
#[cfg(feature = "simulation")]
pub use switches::{plant, set_time};

/// The name of the simulated cluster.
#[cfg(feature = "simulation")]
pub const CLUSTER: &str = "simulated";

/// Mixes the bits of a number, as the last step of SplitMix64 does (Steele, Lea, Flood, 2014).
#[cfg(feature = "simulation")]
fn mix(number: u64) -> u64 {
    let number = (number ^ (number >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let number = (number ^ (number >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    number ^ (number >> 31)
}
