//! Models that are trained on what a fleet has seen.
//!
//! Training uses `f32`, `libm`, a fixed order of sums and a fixed number of steps, so the same samples and seed give the same bytes.

mod activity;
mod adam;
mod autoencoder;
mod clean;
mod dense;
mod drift;
mod ensemble;
mod figures;
mod fit;
mod fixed;
mod flow;
mod forest;
mod frame;
mod habits;
mod hour_score;
pub mod made_up;
pub mod measures;
mod model;
mod random;
mod refusal;
mod rule;
mod samples;
pub mod sequence;
#[cfg(test)]
mod tests;
mod threshold;
mod train;
mod usual;

pub use activity::{Activity, MIN_BYTES, MIN_FLOWS};
pub use drift::{Drift, DriftState};
pub use figures::{Figures, Labelled, Origin};
pub use fit::Fitted;
pub use flow::{Direction, Flow, Outcome};
pub use frame::FormatError;
pub use hour_score::{ALARM_MINUTES, HourScore};
pub use measures::{Measure, Vector, Window};
pub use model::Model;
pub use random::Random;
pub use refusal::Refusal;
pub use samples::{Batch, Digests, Excluded, Frames, MAX_WINDOWS, Pool, Sample, ScoredHour, read_frames};
pub use threshold::{Threshold, threshold_for};
pub use train::{NEEDED_DAYS, NEEDED_WINDOWS, Progress, Trained, Training, train};
