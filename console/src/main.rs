//! Starts the `netguard-console` program, see `cli.rs`.

fn main() -> std::process::ExitCode {
    netguard_console::cli::main(std::env::args_os().collect())
}
