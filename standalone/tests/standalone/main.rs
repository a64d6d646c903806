//! Tests of `netguard` on hosts in network namespaces.

mod access;
mod backups;
mod capture;
mod compromised;
mod conditions;
mod decoys;
mod devices;
mod feeds;
mod first_block;
mod first_day;
mod first_month;
mod fleet_file;
mod guest;
mod machine;
mod migration;
mod nginx_logins;
mod one_host;
mod outcomes;
mod services;
mod sizes;
mod spared;
mod standing;
mod stopping;
mod trace;
mod unprotected;
mod website;
