//! The program `netguard-sensor`. Its command line is in `cli.rs`.

fn main() -> std::process::ExitCode {
    netguard_sensor::cli::main(std::env::args_os().collect())
}
