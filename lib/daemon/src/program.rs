//! Runs the command of a program on its runtime, and turns the result into its exit code.

use crate::{drain::Drain, readiness::Readiness, remark, service_manager};
use std::{process::ExitCode, time::Duration};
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

/// Starts a daemon, and reports its state to the service manager until a signal stops it. A signal also ends the start.
///
/// Errors: those of `start` and of [`finish`].
pub async fn serve(
    stop_timeout: Duration,
    start: impl AsyncFnOnce(Drain) -> anyhow::Result<Readiness>,
) -> anyhow::Result<()> {
    let drain = Drain::on_signals()?;
    let Some(ready) = drain.unless_draining(start(drain.clone())).await.transpose()? else {
        return Ok(());
    };
    service_manager::report_state(&ready, &drain);
    finish(&drain, stop_timeout).await
}

/// Waits until the drain has started and its tasks have ended.
///
/// Errors: tasks still run `stop_timeout` after it started.
pub async fn finish(drain: &Drain, stop_timeout: Duration) -> anyhow::Result<()> {
    drain.finish(stop_timeout).await.map_err(|left| anyhow::anyhow!("{left} tasks did not stop in time"))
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
