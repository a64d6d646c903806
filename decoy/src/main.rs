//! Starts the `netguard-decoy` program, see `cli.rs`.

fn main() -> std::process::ExitCode {
    netguard_decoy::cli::main(std::env::args_os().collect())
}
