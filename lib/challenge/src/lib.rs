//! Holds off scrapers with many addresses: while a website is too busy, browsers solve a puzzle and all other clients share its rate.
//!
//! Invariants: nothing is stored for a challenge; the memory does not depend on the number of clients; without a key everybody
//! passes; the page repeats nothing from the request. Time and seed are arguments.

mod allowance;
mod gate;
mod page;
mod regulars;
mod request;
mod site;
#[cfg(test)]
mod tests;
mod ticket;

pub use gate::{Demand, Gate, Verdict};
pub use page::Challenge;
pub use request::Request;
pub use site::SiteCounts;
pub use ticket::solve;
