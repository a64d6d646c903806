//! `netguard-admin`: the command line with which operators query and control a NetGuard cluster over gRPC.
//!
//! Invariants: the program decides nothing itself; text from other sources is printed with its control characters
//! escaped; the exit code says who has to act: 0 nobody, 1 the cluster refused, 2 the command line is wrong, 3 no
//! coordinator was reached.

mod args;
mod commands;
pub mod lists;
mod login;
mod moment;
mod output;
mod target;

pub use args::{Cli, EVERYDAY_COMMANDS, ProxyConfigArgs, ProxyKind, with_groups};
pub use commands::services::describe_services;
pub use netguard_client::failure::{Failure, failure_from_status as refused_by};
pub use output::{Columns, table, terminal::fit_tables};

use clap::Parser as _;
use netguard_client::{
    cluster::{self, Cluster, ClusterOptions},
    crypto, failure,
    operator::identity_directory,
};
use netguard_core::escape;
use std::{
    ffi::OsString,
    io::{Write, stderr, stdout},
    pin::Pin,
    process::ExitCode,
};

/// Runs one command line (its first item is the program's name). Results go to `out`, everything else to `err`; returns
/// the exit code.
pub fn run<'a>(
    arguments: impl IntoIterator<Item: Into<OsString>>,
    out: &'a mut (dyn Write + Send),
    err: &'a mut (dyn Write + Send),
) -> Pin<Box<dyn Future<Output = u8> + 'a>> {
    run_boxed(arguments.into_iter().map(Into::into).collect(), out, err)
}

/// Boxes the program without type parameters, so that only this crate compiles it.
fn run_boxed<'a>(
    arguments: Vec<OsString>,
    out: &'a mut (dyn Write + Send),
    err: &'a mut (dyn Write + Send),
) -> Pin<Box<dyn Future<Output = u8> + 'a>> {
    Box::pin(parse_and_execute(arguments, out, err))
}

async fn parse_and_execute(
    arguments: Vec<OsString>,
    out: &mut (dyn Write + Send),
    err: &mut (dyn Write + Send),
) -> u8 {
    if let Some(hint) = arguments.get(1).and_then(|word| hint_at_host_command(word.to_str()?)) {
        return report(Err(Failure::usage(hint)), err);
    }
    match Cli::try_parse_from(arguments) {
        Ok(cli) => {
            let result = execute_parsed(cli, out, err).await;
            report(result, err)
        }
        Err(error) => report_usage(&error, out, err),
    }
}

/// Returns what to run instead of a command for an emergency that only `netguard` has.
fn hint_at_host_command(word: &str) -> Option<&'static str> {
    match word {
        "panic" | "stop" | "resume" => Some(
            "to remove every block from a host at once, run `sudo netguard panic` there, and `sudo netguard resume` to undo that. \
             `sudo netguard stop` stops NetGuard there, and keeps its blocks",
        ),
        _ => None,
    }
}

/// Prints what is wrong with a command line, and returns the exit code. `--help` and `--version` come here too, with exit code 0.
pub fn report_usage(error: &clap::Error, out: &mut (dyn Write + Send), err: &mut (dyn Write + Send)) -> u8 {
    let sink: &mut (dyn Write + Send) = if error.use_stderr() { err } else { out };
    let _ = write!(sink, "{}", error.render());
    u8::from(error.use_stderr()) * Failure::USAGE
}

/// Prints the failure of a command, and returns its exit code.
pub fn report(result: Result<(), Failure>, err: &mut (dyn Write + Send)) -> u8 {
    let Err(failure) = result else { return 0 };
    if !failure.is_closed_pipe() {
        let _ = writeln!(err, "netguard: {}", escape::one_line(&failure.to_string()));
    }
    failure.exit_code()
}

impl Cli {
    /// Fills in the identity and the coordinators that the command line does not name. Returns whether that identity exists.
    pub fn find_identity(&mut self) -> bool {
        target::complete(&mut self.connection);
        self.connection.identity.as_ref().is_some_and(|directory| directory.join("key.pem").exists())
    }

    /// Returns the options of a `proxy-config` that changes this host, which `netguard` carries out itself.
    #[must_use]
    pub const fn proxy_change(&self) -> Option<&ProxyConfigArgs> {
        match &self.command {
            args::Command::ProxyConfig(args) if args.install || args.remove => Some(args),
            _ => None,
        }
    }

    /// Prints the completion script of a program that has further commands, and returns the exit code. `None`: the command is another one.
    #[must_use]
    pub fn print_completions(&self, program: fn() -> clap::Command) -> Option<u8> {
        let args::Command::Completions { shell } = self.command else { return None };
        let (mut out, mut err) = (stdout(), stderr());
        let mut output = output::Output::new(self.connection.output, &mut out, &mut err);
        Some(report(commands::completions(shell, program(), &mut output), &mut stderr()))
    }

    /// Returns whether the command is to be carried out, and its result printed for people.
    #[must_use]
    pub fn is_plain(&self) -> bool {
        self.connection.output == output::Format::Table && !self.connection.preview
    }
}

/// Executes a command line that is already parsed.
///
/// Errors: [`Failure`] says whether the cluster refused, the command was wrong, or no coordinator was reached.
pub fn execute<'a>(
    cli: Cli,
    out: &'a mut (dyn Write + Send),
    err: &'a mut (dyn Write + Send),
) -> Pin<Box<dyn Future<Output = Result<(), Failure>> + 'a>> {
    Box::pin(execute_parsed(cli, out, err))
}

async fn execute_parsed(
    mut cli: Cli,
    out: &mut (dyn Write + Send),
    err: &mut (dyn Write + Send),
) -> Result<(), Failure> {
    crypto::install();
    if cli.proxy_change().is_some() {
        return Err(Failure::usage(
            "run --install and --remove as `sudo netguard proxy-config …` on the host of the web server, without -o and --preview",
        ));
    }
    let mut output =
        output::Output::new(cli.connection.output, out, err).with_preview(cli.connection.preview);
    if let args::Command::Completions { shell } = cli.command {
        return commands::completions(shell, <Cli as clap::CommandFactory>::command(), &mut output);
    }
    if let args::Command::Config { command: args::ConfigCommand::Schema } = cli.command {
        return commands::show_schema(&mut output);
    }
    if let args::Command::Feeds { command: Some(command) } = &cli.command {
        match command {
            args::FeedCommand::Test(test) => return commands::test_feed(test, &mut output),
            args::FeedCommand::Catalogue => return commands::show_catalogue(&mut output),
            _ => {}
        }
    }
    if let args::Command::Login(args) = &cli.command {
        commands::check_preview(&cli.command, &output)?;
        return login::login(args, &cli.connection, &mut output).await;
    }
    if let args::Command::Logout = cli.command {
        commands::check_preview(&cli.command, &output)?;
        return login::logout(&cli.connection, &mut output);
    }
    target::complete(&mut cli.connection);
    let options = ClusterOptions {
        servers: cli.connection.server.clone(),
        identity: cli.connection.identity.clone(),
        stale: cli.connection.stale,
    };
    let cluster = open_cluster(&options, &mut output).await;
    if let args::Command::Doctor = cli.command {
        return commands::doctor(cluster, &cli.connection, &mut output).await;
    }
    let mut cluster = cluster?;
    let result = commands::execute(cli.command, &mut cluster, &mut output).await;
    if let Some(warning) = cluster.stale_warning() {
        output.remark(&warning);
    }
    result
}

async fn open_cluster(options: &ClusterOptions, output: &mut output::Output<'_>) -> Result<Cluster, Failure> {
    match login::resume(&identity_directory(options.identity.as_deref())).await? {
        Some(gateway) => Cluster::open_through(gateway, options).await,
        None => Cluster::open(options, |warning| output.remark(warning)).await,
    }
}

/// Runs the program with the arguments of this process and returns its exit code.
pub fn main(mut arguments: Vec<std::ffi::OsString>) -> ExitCode {
    fit_tables(&mut arguments);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    match runtime {
        Ok(runtime) => {
            let (mut out, mut err) = (stdout(), stderr());
            ExitCode::from(runtime.block_on(run(arguments, &mut out, &mut err)))
        }
        Err(error) => {
            let _ = writeln!(
                stderr(),
                "netguard: cannot start: {error}; check this process's limits (ulimit -a)"
            );
            ExitCode::from(3)
        }
    }
}

#[cfg(test)]
mod tests;
