//! Rate limits: a number of events at once, and further ones at a steady rate.
//!
//! They all use the generic cell rate algorithm (ITU-T I.371, "virtual scheduling"), which stores a token bucket as the
//! time at which it has all its tokens again.
//!
//! * [`TokenBucket`] is one limit, on the monotonic clock.
//! * [`TokenBuckets`] has one for each key, such as a user.
//! * [`admit`] and [`admit_burst`] work on a bare number, for large tables of clients whose rate changes.

mod algorithm;
mod bucket;
mod buckets;
mod requests;

pub use bucket::{Rate, TokenBucket};
pub use buckets::TokenBuckets;
pub use requests::{admit, admit_burst};
