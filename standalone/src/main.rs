//! `netguard`. If it is called by the name of another NetGuard program, it is that program: so a container image
//! needs only this file, with the common code once.

use clap::Parser as _;
use netguard::cli::Cli;
use netguard_daemon::{remark, say};
use std::{env, path::Path, process::ExitCode};

fn main() -> ExitCode {
    let called = env::args_os().next().unwrap_or_default();
    match Path::new(&called).file_name().and_then(|name| name.to_str()) {
        Some("netguard-console") => netguard_console::cli::main(),
        Some("netguard-coordinator") => netguard_coordinator::cli::main(),
        Some("netguard-sensor") => netguard_sensor::cli::main(),
        Some("netguard-responder") => netguard_responder::cli::main(),
        Some("netguard-relay") => netguard_relay::cli::main(),
        Some("netguard-admin") => netguard_admin::main(),
        _ => run_standalone(),
    }
}

fn run_standalone() -> ExitCode {
    netguard_daemon::crypto::install();
    let mut cli = Cli::parse();
    cli.restrict();
    let runtime = match tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => {
            remark!("netguard: cannot start: {error}; check this process's limits (ulimit -a)");
            return ExitCode::FAILURE;
        }
    };
    match runtime.block_on(cli.run(&mut |line| say!("{line}"))) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            remark!("netguard: {error:#}");
            ExitCode::FAILURE
        }
    }
}
