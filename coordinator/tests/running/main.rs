//! Integration tests of coordinators in this process, over their real listeners: as agents, admins and hostile clients
//! use them.

#![allow(clippy::unwrap_used, reason = "a panic here is the report")]

mod access;
mod administration;
mod admins;
mod agent;
mod audit_trail;
mod bouncer_custom;
mod bouncer_failover;
mod bouncer_kinds;
mod bouncer_lua;
mod bouncer_tls;
mod bouncer_traefik;
mod bouncers;
mod capture;
mod claims;
mod cluster;
mod connections;
mod console;
mod decision_lookup;
mod decoys;
mod encryption;
mod enrolment;
mod ephemeral;
mod firewall_bouncer;
mod honeytokens;
mod joining;
mod kubernetes;
mod locations;
mod log;
mod long;
mod messages;
mod models;
mod multiple_coordinators;
mod networks;
mod oidc;
mod oidc_provider;
mod outages;
mod outputs;
mod past;
mod previews;
mod process;
mod quality;
mod raw_http2;
mod relay;
mod second_factor;
mod secrets;
mod sign_in;
mod silent_faults;
mod stale_answers;
mod standard_services;
mod unstored_events;
