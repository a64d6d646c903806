//! Starts the `netguard-responder` program, see `cli.rs`.

fn main() -> std::process::ExitCode {
    netguard_responder::cli::main(std::env::args_os().collect())
}
