//! Starts the `netguard-relay` program, see `cli.rs`.

fn main() -> std::process::ExitCode {
    netguard_relay::cli::main(std::env::args_os().collect())
}
