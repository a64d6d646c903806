//! The process that speaks with clients. It has one thread, gets orders on standard input, and reports on standard output.

mod confine;
pub(crate) mod escape;

use crate::channel::{Knowledge, Order, Report, encode, receive_order};
use anyhow::bail;
use netguard_imitation::Servers;
use netguard_persona::{Machine, Observation};
use std::{
    io::{self, Write as _},
    os::fd::AsFd as _,
    panic,
    process::{self, ExitCode},
    time::Duration,
};
use tokio::{
    net::{TcpStream, UnixStream},
    process::Command,
    runtime::Builder,
    time::sleep,
};

/// Returns the command that starts this program again, without its environment, which may hold secrets.
pub(crate) fn command(subcommand: &str) -> Command {
    // This path stays the same program when a package replaces the file. `netguard` selects its part by the name.
    let mut command = Command::new("/proc/self/exe");
    command
        .arg0("netguard-decoy")
        .arg(subcommand)
        .env_clear()
        .current_dir("/")
        .process_group(0)
        .kill_on_drop(true);
    command
}

/// Serves until the supervisor is gone.
pub(crate) fn main() -> ExitCode {
    panic::set_hook(Box::new(|panic| {
        report(&Report::Panicked(panic.location().map(ToString::to_string).unwrap_or_default()))
    }));
    if let Err(error) = run() {
        report(&Report::Ended(format!("{error:#}")));
    }
    ExitCode::FAILURE
}

fn run() -> anyhow::Result<()> {
    confine::close_inherited_files()?;
    rustix::thread::set_name(c"netguard-worker")?;
    let runtime = Builder::new_current_thread().enable_all().build()?;
    let orders = std::os::unix::net::UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    orders.set_nonblocking(true)?;
    confine::confine()?;
    runtime.block_on(async { serve(UnixStream::from_std(orders)?).await })
}

async fn serve(mut orders: UnixStream) -> anyhow::Result<()> {
    let (Order::Start { persona, certificate }, _) = receive_order(&mut orders).await? else {
        bail!("the first order has no persona")
    };
    let (servers, machine) = (Servers::new(&persona, certificate)?, Machine::new(persona));
    tokio::spawn(async {
        loop {
            report(&Report::Alive);
            sleep(Duration::from_secs(1)).await;
        }
    });
    loop {
        match receive_order(&mut orders).await? {
            (Order::Serve { connection, protocol, visitor }, socket) => {
                let connection = Connection(connection);
                let Some(Ok(socket)) = socket.map(|socket| TcpStream::from_std(socket.into())) else {
                    continue;
                };
                let visit =
                    machine.visit(visitor, Box::new(move |observation| connection.report(observation)));
                let session = servers.serve(protocol, socket, visit.clone());
                tokio::spawn(async move {
                    session.await;
                    drop(visit);
                });
            }
            (Order::Know(knowledge), _) => {
                let Knowledge { honeytokens, model, next_decoy } = *knowledge;
                machine.set_honeytokens(Box::new(move |text| {
                    honeytokens.find(text.as_bytes()).is_some_and(|found| found.is_credential)
                }));
                machine.set_model(model);
                machine.set_next_decoy(next_decoy);
            }
            (Order::Start { .. }, _) => bail!("the persona cannot change"),
        }
    }
}

/// The number of a connection, which is reported as closed when nothing can observe it any more.
struct Connection(u64);

impl Connection {
    fn report(&self, observation: Observation) {
        report(&Report::Observed(self.0, observation));
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        report(&Report::Closed(self.0));
    }
}

/// Blocks until the supervisor has space for the report, so that clients cannot fill a queue.
fn report(report: &Report) {
    let mut output = io::stdout().lock();
    if encode(report).and_then(|bytes| output.write_all(&bytes)).and_then(|()| output.flush()).is_err() {
        process::exit(1);
    }
}
