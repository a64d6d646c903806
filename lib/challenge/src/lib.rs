//! Holds off scrapers with many addresses: while a website is too busy, browsers solve a puzzle and all other clients share its rate.
//!
//! Invariants: nothing is stored for a challenge; the memory does not depend on the number of clients; without a key everybody
//! passes; of the request, the page repeats only the name of the site. Time and seed are arguments.

mod allowance;
mod clients;
mod gate;
mod languages;
mod page;
mod passes;
mod regulars;
mod request;
mod site;
mod slots;
#[cfg(test)]
mod tests;
mod ticket;
mod visit;

pub use gate::{Gate, Verdict};
pub use page::Challenge;
pub use request::Request;
pub use site::SiteCounts;
pub use ticket::solve;
pub use visit::Demand;
