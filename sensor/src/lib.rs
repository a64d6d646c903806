//! The network sensor: captures packets, tracks flows, derives evidence about subjects and streams it to the
//! coordinators: capture → [`netguard_detect::packet`] → [`netguard_detect::flow`] → [`netguard_detect::evidence`] →
//! [`netguard_evidence`].
//!
//! Invariants: the sensor makes no decisions; capture has OS threads of its own, which never wait for the network;
//! every queue is bounded, and everything dropped is counted as "stage.reason" and reported to the coordinators.

pub mod app;
pub mod capture;
pub mod cli;
mod conditions;
pub mod config;
pub mod content;
pub mod frame;
pub mod host_kernel;
pub mod interfaces;
pub mod learning;
pub mod logs;
pub mod payloads;
pub mod pipeline;
pub mod pods;
mod prepared;
pub mod privileges;
pub mod read;
pub mod records;
pub mod self_test;
pub mod standing;
mod switch;
