//! `netguard`: all programs of NetGuard in one file.

fn main() -> std::process::ExitCode {
    netguard::programs::main(std::env::args_os().collect())
}
