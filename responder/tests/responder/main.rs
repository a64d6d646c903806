//! Tests of the responder with real firewalls, most of them in network namespaces.

mod cluster;
mod conformance;
mod decoys;
mod ebpf;
mod firewalld;
mod floods;
mod gate;
mod gateway;
mod interfaces;
mod iptables;
mod memory;
mod missing_resources;
mod namespaces;
mod nftables;
mod outgoing;
mod packet_cost;
mod panic_scale;
mod preflight;
mod probing;
mod scale;
mod shards;
mod stopping;
mod subscription;
mod treatment;
mod ufw;
mod under_attack;
