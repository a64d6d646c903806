//! Models that are trained on what a fleet has seen.
//!
//! Training uses `f32`, `libm`, a fixed order of sums and a fixed number of steps, so the same samples and seed give the same bytes.

mod adam;
mod dense;
mod random;
pub mod sequence;

pub use random::Random;
