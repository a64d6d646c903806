//! Tests with the rules that others publish.

mod hub;
mod hub_fields;
mod sigma_repository;
