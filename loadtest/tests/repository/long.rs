//! Tests that take long.

mod generated_traffic;
