//! Runs the command of a program on its runtime, and turns the result into its exit code.

use crate::remark;
use std::process::ExitCode;
use tokio::runtime::Builder;

/// Runs `command` to its end, and prints its error after the program's name. Rights have to be given up before, since
/// the threads of the runtime would keep theirs.
pub fn run(name: &str, runtime: &mut Builder, command: impl Future<Output = anyhow::Result<()>>) -> ExitCode {
    #[cfg(target_env = "gnu")]
    crate::free_memory::limit();
    crate::ticks::align();
    let result = match runtime.enable_all().build() {
        Ok(runtime) => {
            #[cfg(target_env = "gnu")]
            runtime.spawn(crate::free_memory::return_at_rest());
            runtime.block_on(command)
        }
        Err(error) => Err(anyhow::anyhow!("cannot start: {error}; check this process's limits (ulimit -a)")),
    };
    report(name, result)
}

/// Prints the error of a command after the program's name, and returns the exit code.
pub fn report(name: &str, result: anyhow::Result<()>) -> ExitCode {
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            remark!("{name}: {error:#}");
            ExitCode::FAILURE
        }
    }
}
