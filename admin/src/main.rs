//! `netguard-admin`: see `lib.rs`.

fn main() -> std::process::ExitCode {
    netguard_admin::main(std::env::args_os().collect())
}
