//! Runs the web console, without which this host is protected all the same, and reports what keeps it from running.

use anyhow::Context as _;
use netguard_console::{config::ConsoleConfig, self_test::check_assistant};
use netguard_coordinator::enforcement::agents::{ComponentCondition, Components};
use netguard_daemon::{drain::Drain, say, ticks};
use netguard_proto::convert::Condition;
use std::{
    net::{Ipv4Addr, SocketAddr, TcpListener},
    time::Duration,
};

/// Interval of the attempts to start the console, and of the reports to the coordinator.
pub(crate) const RETRY_EVERY: Duration = Duration::from_secs(2);

/// Starts the console, and returns its address. After a failure, it is started as soon as that is possible.
pub(crate) async fn start(config: ConsoleConfig, components: Components, drain: &Drain) -> Option<String> {
    let started = attempt(&config, drain).await;
    if let Err(why) = &started {
        tracing::warn!(why = why.as_str(), "there is no web console; trying again");
    }
    report(&config, started.as_ref().err(), &components);
    drain.spawn_until_drain(supervise(config, started.clone().err(), components, drain.clone()));
    started.ok()
}

async fn supervise(config: ConsoleConfig, mut failure: Option<String>, components: Components, drain: Drain) {
    loop {
        ticks::pause(RETRY_EVERY).await;
        if failure.is_some() {
            let started = attempt(&config, &drain).await;
            if let Ok(url) = &started {
                say!("The web console is at {url}.");
            }
            failure = started.err();
        }
        report(&config, failure.as_ref(), &components);
    }
}

/// Returns the address of the console, or why it cannot be started.
async fn attempt(config: &ConsoleConfig, drain: &Drain) -> Result<String, String> {
    // The console would otherwise make a certificate for each attempt.
    check_port(config.listen).map_err(|error| describe(&error))?;
    let drain = drain.child();
    match netguard_console::app::run(config.clone(), None, drain.clone()).await {
        // A console that listens on all addresses does not know which one people use.
        Ok(running) if running.url.is_empty() => {
            let own = crate::fleet::own_address().unwrap_or(Ipv4Addr::LOCALHOST.into());
            Ok(format!("https://{}", SocketAddr::new(own, config.listen.port())))
        }
        Ok(running) => Ok(running.url),
        Err(error) => {
            // Whatever was started before the error stops with it.
            drain.start();
            Err(describe(&error))
        }
    }
}

/// Errors: this process cannot listen on the address.
pub(crate) fn check_port(address: SocketAddr) -> anyhow::Result<()> {
    TcpListener::bind(address).map(drop).with_context(|| format!("cannot listen on {address}"))
}

/// Says why the console cannot be started, and what to do.
pub(crate) fn describe(error: &anyhow::Error) -> String {
    format!("it cannot be started: {error:#}: correct that, or `console` in the configuration file")
}

/// Reports the conditions of the console, of its assistant, and of the ports for metrics.
fn report(config: &ConsoleConfig, failure: Option<&String>, components: &Components) {
    let failing = |component: &str, what: String| -> ComponentCondition {
        (component.to_owned(), Condition { name: "console.failing".to_owned(), what })
    };
    let console = failure.map(|why| failing("console", why.clone()));
    // An invalid address of the assistant is the reason for which the console does not start.
    let assistant = check_assistant(config).err().filter(|_| failure.is_none());
    let assistant =
        assistant.map(|error| failing("assistant", format!("it answers no questions: {error:#}")));
    let ports = netguard_relay::conditions::of_metrics().into_iter();
    let ports = ports.map(|port| (port.component, Condition { name: port.name, what: port.what }));
    components.report("netguard run", console.into_iter().chain(assistant).chain(ports).collect());
}
