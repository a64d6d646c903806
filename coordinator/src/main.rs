//! `netguard-coordinator`: see `cli.rs`.

fn main() -> std::process::ExitCode {
    netguard_coordinator::cli::main(std::env::args_os().collect())
}
