//! What others know about addresses.
//!
//! * [`Locations`] finds the country and the network of an address in the files that the setting [`Geoip`] names
//! * [`made_up`] writes such a file, for tests and pictures
//! * [`read_feed`] and [`FeedReader`] make an [`IndicatorSet`] of the documents of a feed, and [`Sets`] searches those of all feeds
//! * [`lists::read`] reads the same formats for `import` and the allowlist
//!
//! The crate reads local files. It has no clock, no threads and no network.

pub mod campaigns;
mod catalogue;
mod exceptions;
mod feed_contents;
mod feed_reader;
mod formats;
mod guard;
mod indicator;
pub mod lists;
mod locations;
mod objects;
mod rating;
mod reader;
mod set;
mod sets;
pub mod stix;
mod unreadable;
mod value;

pub use catalogue::{CATALOGUE, KnownFeed};
pub use exceptions::Exceptions;
pub use feed_contents::ReadFeed;
pub use feed_reader::{FeedReader, read_feed};
pub use guard::{Guard, why_held};
pub use indicator::{Day, Indicator, Label};
pub use locations::{Geoip, LocationSource, Locations, NO_DATABASE, Unreadable, made_up};
pub use rating::{OBJECT_LIFETIME_DAYS, Rating};
pub use set::{DamagedSet, IndicatorSet};
pub use sets::{NamedSet, Sets, Strength};
pub use unreadable::{MAX_FEED_BYTES, MAX_FEED_ENTRIES, UnreadableList};
