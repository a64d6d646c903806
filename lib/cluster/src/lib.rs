//! The cluster of coordinators: who its members are, what they agreed on, and how it is started and recovered.
//!
//! * [`node`] identifies this coordinator, and [`members`] the hosts of all; [`setup`] creates a cluster, a node or an admin
//! * [`raft`] replicates the ledger; [`store`] writes its log to disk
//! * [`recover`] rebuilds a cluster from one disk or a backup; [`unfit`] says why a data directory cannot be used
//! * [`authority`] has the two certificate authorities; [`peer_client`] calls the other coordinators
//! * [`simulation`] has simulated disks and networks, for the lab
//! * [`kubernetes`] forms a cluster of pods, and enrols pods by their service account tokens

pub mod admission;
pub mod authority;
pub mod backup;
pub mod identities;
pub mod issued_admins;
pub mod key_ring;
pub mod kubernetes;
pub mod members;
pub mod node;
pub mod peer_client;
pub mod raft;
pub mod recover;
pub mod root_admin;
pub mod rotation;
pub mod services;
pub mod setup;
pub mod simulation;
pub mod store;
pub mod unfit;
pub mod wall_clock;
