//! What others know about addresses.
//!
//! * [`Locations`] finds the country and the network of an address in the files that the setting [`Geoip`] names
//! * [`made_up`] writes such a file, for tests and pictures
//!
//! The crate reads local files. It has no clock, no threads and no network.

mod locations;

pub use locations::{Geoip, LocationSource, Locations, NO_DATABASE, Unreadable, made_up};
