//! Tests of `netguard` on hosts in network namespaces.

mod one_host;
mod trace;
mod website;
