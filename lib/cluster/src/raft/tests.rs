//! Tests of whole clusters: real nodes in one process, connected over TCP with mutual TLS, on real stores.

mod clock;
mod cluster;
mod crash;
mod full_disk;
mod membership;
mod partition;
mod replace;
mod replication;
mod rollback;
mod stored;
mod suite;
mod timing;
mod upgrade;
