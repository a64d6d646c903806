//! Has no code. Cargo gives a library the features that the selected crates request, so `cargo test -p CRATE` would
//! compile other variants of the libraries, and of all crates above them, than `cargo test --workspace`. This crate
//! requests all of these features, and is a dependency of every crate's tests. No program contains it.
