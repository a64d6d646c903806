//! Tests without root: the documentation, the chart, the package and the promises agree with the code.

mod captures;
mod chart;
mod closed_pipe;
mod crate_dependencies;
mod features;
mod guarantees;
mod layers;
mod links;
mod long;
mod packaging;
mod real_logs;
mod reference;
mod scripts;
mod self_test;
mod surface;
