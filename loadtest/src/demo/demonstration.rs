//! Runs the demonstration: starts the fleet, runs the attacks one after the other, and checks the response to
//! each.

mod checks;
mod decoy;
mod listed;
mod mail;
mod response;

use super::{
    DemoArgs,
    attack::{ATTACKS, Attack, HTTP_PORT, PASSWORDS, host_address, passwords},
    report::{self, AttackOutcome, Innocent, Outcome},
};
use crate::{
    figures::{Spread, milliseconds},
    fleet::{
        Binaries, Fleet, POLL_INTERVAL,
        consoles::{Console, open_port},
    },
    web::client::{ClientReport, last_report},
    world::{
        World,
        counters::{Counters, Sender},
        namespace::Namespace,
        process::Process,
        tap::Tap,
    },
};
use anyhow::{Context, bail};
use mail::PersonOnDuty;
use netguard_core::{
    decision::Verb,
    policy::{Mode, Policy},
    time::Timestamp,
};
use response::{Response, delays, kind_of, verb_of};
use serde_json::json;
use std::{
    io::{self, IsTerminal as _},
    net::TcpListener,
    pin::pin,
    time::{Duration, Instant},
};
use tokio::sync::oneshot;

/// How long an attack may last until it is stopped on all hosts.
const STOP_DEADLINE: Duration = Duration::from_secs(180);
/// How long an attack continues after it was stopped, to show that nothing gets through.
const CONTINUED_ATTACK: Duration = Duration::from_secs(5);
/// Pause between two steps of the slow sweep.
const STEP_PAUSE: Duration = Duration::from_millis(1_500);
/// Time limit of the attacker's second attempt.
const FOLLOW_UP_DEADLINE: Duration = Duration::from_secs(90);
/// Number of ports that a throttled source tries in its second attempt: far more than the throttle allows.
const FOLLOW_UP_PORTS: u64 = 200;

/// Runs all attacks. Returns the result and the checks that failed.
pub(super) async fn demonstrate(
    world: &World,
    binaries: &Binaries,
    args: &DemoArgs,
    port: TcpListener,
) -> anyhow::Result<(Outcome, Vec<String>)> {
    let mut demonstration = Demonstration::prepare(world, binaries, args, port).await?;
    let mut attacks = Vec::new();
    for attack in ATTACKS {
        attacks.push(demonstration.attack(attack).await?);
        demonstration.restart_killed_coordinator().await?;
    }
    demonstration.check_sources().await?;
    // The console that people watch listens outside the world, where the lab cannot reach it.
    let (admin, log) = (&demonstration.fleet.admin, &args.common.log);
    let inside =
        Console::start_with(world, binaries, admin, open_port()?, log, "console-2", json!({})).await?;
    let attackers_shown = demonstration.check_overview(&inside).await?;
    let listed_alert = demonstration.call_listed_address(binaries).await?;
    let (_decoy, decoy_hosts_enforced) = demonstration.try_a_password(binaries).await?;
    let client = demonstration.stop_client()?;
    let mail = demonstration.show_mail().await?;
    let outcome = Outcome {
        ok: demonstration.failures.is_empty(),
        coordinators: demonstration.fleet.coordinators.count(),
        hosts: demonstration.fleet.hosts.len(),
        leader_killed: demonstration.leader_killed,
        attacks,
        innocent: Innocent { requests: client.requests, failed: client.failed },
        mail,
        attackers_shown,
        listed_alert,
        decoy_hosts_enforced,
    };
    println!("\n{}", report::table(&outcome));
    demonstration.console.check()?;
    if !args.common.json && io::stdin().is_terminal() && io::stdout().is_terminal() {
        demonstration.stay_up().await;
    }
    Ok((outcome, std::mem::take(&mut demonstration.failures)))
}

struct Demonstration<'a> {
    world: &'a World,
    fleet: Fleet,
    counters: Vec<Counters>,
    client: Process,
    on_duty: PersonOnDuty,
    console: Console,
    enforce: bool,
    start: Instant,
    leader_killed: bool,
    /// The killed coordinator, until it is started again.
    killed_coordinator: Option<u64>,
    /// Descriptions of the checks that failed.
    failures: Vec<String>,
}

impl<'a> Demonstration<'a> {
    async fn prepare(
        world: &'a World,
        binaries: &Binaries,
        args: &DemoArgs,
        port: TcpListener,
    ) -> anyhow::Result<Self> {
        let start = Instant::now();
        print_with_time(
            start,
            "Starting three coordinators and four hosts, each in a network namespace of its own.",
        );
        let mut fleet = Fleet::start(world, binaries, &args.common.log).await?;
        let console = Console::start(world, binaries, &fleet.admin, port, &args.common.log).await?;
        let link = console.add_owner(&fleet.admin, "you").await?;
        print_with_time(
            start,
            &format!(
                "Watch it in a browser. This link signs you in once, within an hour: {link}?next=/ui/?range=1h"
            ),
        );
        if args.enforce {
            fleet.admin.change_policy(|policy: &mut Policy| policy.mode = Mode::Enforce).await?;
        }
        fleet.start_services(world)?;
        let senders: Vec<_> = world
            .attackers
            .iter()
            .map(|attacker| Sender::Address(attacker.address()))
            .chain([Sender::Spoofed])
            .collect();
        let counters = world
            .hosts
            .iter()
            .map(|host| Counters::install(host, &senders))
            .collect::<anyhow::Result<_>>()?;
        let passwords_file = world.scratch().join(PASSWORDS);
        std::fs::write(&passwords_file, passwords())
            .with_context(|| format!("cannot write {}", passwords_file.display()))?;
        let on_duty = PersonOnDuty::start(world, &fleet, binaries, &args.common.log).await?;
        let client = start_client(world, &mut fleet).await?;
        let status = fleet.wait_until_ready().await?;
        let mode = if args.enforce { "decisions are enforced" } else { "decisions are only simulated" };
        print_with_time(
            start,
            &format!(
                "The cluster has leader {}, {} sensors and {} responders; {mode}. An innocent client fetches a \
                 page from every host ten times a second.",
                status.leader, status.sensors_connected, status.responders_connected
            ),
        );
        Ok(Self {
            world,
            fleet,
            counters,
            client,
            on_duty,
            console,
            enforce: args.enforce,
            start,
            leader_killed: false,
            killed_coordinator: None,
            failures: Vec::new(),
        })
    }

    fn print(&self, text: &str) {
        print_with_time(self.start, text);
    }

    /// Keeps the fleet running until somebody presses Enter, so that there is time to look at it.
    async fn stay_up(&self) {
        println!();
        self.print(&format!(
            "The fleet stays up. Look around at {}/ui/?range=1h, and press Enter to end it.",
            self.console.url
        ));
        let (pressed, enter) = oneshot::channel();
        // The thread is not waited for, so that the lab also ends by a signal.
        std::thread::spawn(move || {
            let _ = io::stdin().read_line(&mut String::new());
            let _ = pressed.send(());
        });
        let _ = enter.await;
    }

    fn record_failure(&mut self, failure: String) {
        self.print(&format!("FAILED: {failure}"));
        self.failures.push(failure);
    }

    async fn attack(&mut self, attack: &Attack) -> anyhow::Result<AttackOutcome> {
        let namespace = attack.namespace(self.world).context("the world has too few attackers")?;
        let address = namespace.address();
        let source = if attack.spoofed { "spoofed".to_owned() } else { address.to_string() };
        println!();
        self.print(&format!(
            "ATTACK: {} ({}). {} {}.",
            attack.name, attack.tool, address, attack.description
        ));
        let tap = Tap::open(namespace)?;
        let steps = (attack.steps)(self.world);
        let mut running_tool = pin!(run_steps(namespace, self.world, attack.name, steps));
        let mut tool_ended = false;
        let response = {
            let mut watching = pin!(self.watch(attack, &tap));
            loop {
                tokio::select! {
                    response = &mut watching => break response?,
                    ended = &mut running_tool, if !tool_ended => {
                        ended?;
                        tool_ended = true;
                    }
                }
            }
        };
        let sender = attack.sender(address);
        if self.enforce {
            self.check_untouched(attack, sender)?;
        }
        let before = self.packets_passed(sender)?;
        if !tool_ended {
            // Let the tool continue for a while against the rules that are now in force.
            let _ = tokio::time::timeout(CONTINUED_ATTACK, &mut running_tool).await;
        }
        let packets_sent = tap.packets();
        let verb = response.decision.as_ref().and_then(|decision| verb_of(decision.verb()));
        if self.enforce && !attack.spoofed {
            self.attack_again(attack, namespace, verb).await?;
        }
        let packets_after = self.packets_passed(sender)? - before;
        let outcome = AttackOutcome {
            name: attack.name,
            tool: attack.tool,
            source,
            kind: kind_of(attack, response.decision.as_ref()),
            verb: verb.map(Verb::name),
            first_packet_to_decision_ms: tap
                .first_packet()
                .zip(response.decision.as_ref())
                .map(|(first, decision)| milliseconds(first, Timestamp::from_micros(decision.created_at))),
            decision_to_enforced_ms: response
                .decision
                .as_ref()
                .and_then(|decision| Spread::of(&delays(decision, response.enforced_effects()))),
            hosts_enforced: response.enforced_effects().count(),
            packets_after,
        };
        self.check_outcome(attack, &outcome, &response, tap.packets() - packets_sent);
        Ok(outcome)
    }

    /// Repeats the attack: a blocked source tries all hosts, a throttled one a host that it has not attacked
    /// before.
    async fn attack_again(
        &mut self,
        attack: &Attack,
        namespace: &Namespace,
        verb: Option<Verb>,
    ) -> anyhow::Result<()> {
        let hosts: Vec<_> =
            (0..self.world.hosts.len()).map(|number| host_address(self.world, number)).collect();
        let ports = format!("1-{FOLLOW_UP_PORTS}");
        let arguments: Vec<&str> = match verb {
            Some(Verb::Block) => ["-sT", "-Pn", "-n", "-T4", "--max-retries", "0", "-p", "22,80"]
                .into_iter()
                .chain(hosts.iter().map(String::as_str))
                .collect(),
            Some(Verb::Throttle) => {
                let other = attack.only_host.map_or(0, |touched| (touched + 1) % hosts.len());
                ["-sS", "-Pn", "-n", "-T4", "--max-retries", "0", "-p", &ports]
                    .into_iter()
                    .chain(hosts.get(other).map(String::as_str))
                    .collect()
            }
            _ => return Ok(()),
        };
        let mut nmap = Process::start(namespace, self.world.scratch(), "follow-up", "nmap", &arguments)?;
        if nmap.wait(Instant::now() + FOLLOW_UP_DEADLINE).await.is_none() {
            bail!(
                "the attacker's second attempt is still running after {FOLLOW_UP_DEADLINE:?}: nmap {}",
                arguments.join(" ")
            );
        }
        Ok(())
    }

    /// Counts the packets of a sender that reached a socket, on all hosts together.
    fn packets_passed(&self, sender: Sender) -> anyhow::Result<u64> {
        self.counters.iter().map(|counters| Ok(counters.packets_of(sender)?.passed)).sum()
    }

    /// Returns the number of SYN cookies that the attacked host has sent.
    fn syn_cookies(&self, attack: &Attack) -> u64 {
        attack
            .only_host
            .and_then(|host| self.counters.get(host))
            .and_then(|counters| counters.syn_cookies_sent().ok())
            .unwrap_or(0)
    }

    async fn restart_killed_coordinator(&mut self) -> anyhow::Result<()> {
        let Some(id) = self.killed_coordinator.take() else { return Ok(()) };
        self.fleet.coordinators.restart(id)?;
        let status = self.fleet.wait_until_ready().await?;
        self.print(&format!(
            "Coordinator {id} is started again and has caught up; coordinator {} leads now.",
            status.leader
        ));
        Ok(())
    }

    /// Stops the innocent client and checks that all its requests were answered.
    fn stop_client(&mut self) -> anyhow::Result<ClientReport> {
        self.client.stop();
        let report = last_report(&self.client.output()).context("the innocent client reported nothing")?;
        println!();
        self.print(&format!(
            "The innocent client made {} requests, {} failed; the slowest answer took {} ms.",
            report.requests, report.failed, report.slowest_ms
        ));
        if report.failed > 0 {
            self.record_failure(format!(
                "{} requests of the innocent client failed: {}",
                report.failed,
                report.failures.join("; ")
            ));
        }
        if !self.leader_killed {
            self.record_failure("the leader should have been killed during the attacks, but was not".into());
        }
        Ok(report)
    }
}

/// Starts the innocent client once the web server of every host answers.
async fn start_client(world: &World, fleet: &mut Fleet) -> anyhow::Result<Process> {
    let lab = std::env::current_exe()?.display().to_string();
    let targets: Vec<_> =
        (0..world.hosts.len()).map(|n| format!("{}:{HTTP_PORT}", host_address(world, n))).collect();
    let deadline = Instant::now() + STOP_DEADLINE;
    for target in &targets {
        let page = target.parse()?;
        let connects = || std::net::TcpStream::connect_timeout(&page, Duration::from_secs(1)).is_ok();
        while !world.innocent.within(connects)? {
            fleet.check()?;
            if Instant::now() >= deadline {
                bail!("no web server answers at {target}");
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
    // Longer than a server of a busy machine takes under a flood. The report has the slowest request.
    let arguments = ["client", "--targets", &targets.join(","), "--timeout", "20s"];
    Process::start(&world.innocent, world.scratch(), "innocent-client", &lab, &arguments)
}

/// Runs the tool's commands one after the other. Dropping the future ends the running one.
async fn run_steps(
    namespace: &Namespace,
    world: &World,
    name: &str,
    steps: Vec<Vec<String>>,
) -> anyhow::Result<()> {
    let log = format!("attack-{}", name.replace(' ', "-"));
    let mut first = true;
    for step in steps {
        if !std::mem::take(&mut first) {
            tokio::time::sleep(STEP_PAUSE).await;
        }
        let (program, arguments) = step.split_first().context("an empty command")?;
        let mut tool = Process::start(namespace, world.scratch(), &log, program, arguments)?;
        while tool.wait(Instant::now() + STOP_DEADLINE).await.is_none() {}
    }
    Ok(())
}

fn print_with_time(start: Instant, text: &str) {
    println!("{:7.1} s  {text}", start.elapsed().as_secs_f64());
}
