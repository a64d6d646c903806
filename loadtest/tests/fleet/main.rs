//! Tests of real programs, most of them on hosts in network namespaces.

mod clocks;
mod commands;
mod connections;
mod content;
mod coordinators;
mod demo;
mod evidence_producer;
mod fail2ban;
mod host_files;
mod innocents;
mod lab;
mod lists;
mod logged_text;
mod logs;
mod logs_lab;
mod long;
mod metrics;
mod missing_resources;
mod privileges;
mod real_tools;
mod recovery;
mod root_admin;
mod scale;
mod sensors;
mod world;
