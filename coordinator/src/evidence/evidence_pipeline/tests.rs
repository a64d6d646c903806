//! Tests the pipeline on clusters in one process, with TCP and mutual TLS between the nodes, real stores and simulated
//! agents.

mod agents;
mod alerts;
mod cluster;
mod content;
mod evidence;
mod failure;
mod large_fleet;
mod logs;
mod owners;
mod pods;
mod quotas;
mod rollouts;
mod summaries;
mod watching;
