//! Records what a process writes, and makes of it what a disk could hold after a power cut.

pub mod disk;
pub mod recording;
