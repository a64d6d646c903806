//! Tests with frames from files and from memory. None of them needs a network interface.

mod application;
mod baselines;
mod batches;
mod captures;
mod clients;
mod decoding;
mod filter;
mod hostile;
mod spoofed;
mod transaction_limit;

use netguard_testkit::packets;
