//! Runs one schedule: carries out its steps, waits for the effect of each, and records what must be in force
//! at which time.

mod ending;
mod steps;
mod waiting;

use super::{
    host::ScheduleHost,
    probe::Probes,
    record::{Expected, Record, Window},
    schedule::{Schedule, State},
};
use crate::{
    fleet::{
        admin_client::{AdminClient, request_id},
        coordinators::{Coordinators, agents_address},
    },
    world::World,
};
use anyhow::Context as _;
use netguard_proto::v1;
use std::{
    fmt,
    net::IpAddr,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

/// Lifetime of the decision about the first attacker. It is longer than any schedule.
const LONG_BLOCK: Duration = Duration::from_secs(600);
/// The time for which a datagram may be in transit on a busy machine: sent before a decision ends or enforcement is
/// switched off, it may reach the firewall afterwards.
const MAX_TRANSIT_TIME: Duration = Duration::from_millis(500);

/// The environment in which one schedule runs.
pub(super) struct Environment<'a> {
    pub(super) world: &'a World,
    pub(super) coordinators: &'a mut Coordinators,
    pub(super) host: &'a mut ScheduleHost,
}

/// What was expected, what the probes recorded, and the checks that failed.
#[derive(Debug, Default)]
pub(super) struct ScheduleResult {
    pub(super) expected: Expected,
    pub(super) record: Record,
    pub(super) failures: Vec<String>,
    pub(super) has_leftover_rules: bool,
}

/// Rules remained in the firewall that should have been removed.
#[derive(Debug)]
struct LeftoverRules(String);

impl fmt::Display for LeftoverRules {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for LeftoverRules {}

struct SchedulePlayer<'a, 'b> {
    environment: &'b mut Environment<'a>,
    admin: AdminClient,
    probes: Probes,
    state: State,
    expected: Expected,
    broken: Vec<String>,
    has_leftover_rules: bool,
    /// The addresses of the attacker that stays blocked, and the one of the attacker whose decision expires.
    long_blocked: [IpAddr; 2],
    short_blocked: IpAddr,
    switched_off_since: Option<Duration>,
    isolated_since: Option<Duration>,
    /// The first time at which the host's clock was ahead.
    ahead_since: Option<Duration>,
}

/// Runs the schedule and restores everything. An error in a step is recorded as a failed check.
pub(super) async fn run(
    mut environment: Environment<'_>,
    schedule: &Schedule,
) -> anyhow::Result<ScheduleResult> {
    let [lasting, brief] = [0, 1].map(|index| environment.world.attackers.get(index));
    let (lasting, brief) = (lasting.context("no attacker")?, brief.context("no second attacker")?);
    environment.host.start().await?;
    let coordinators: Vec<_> = environment
        .world
        .coordinators
        .iter()
        .map(|coordinator| agents_address(coordinator).parse())
        .collect::<Result<_, _>>()?;
    let senders = [lasting, brief, &environment.world.innocent];
    let probes =
        Probes::start(&environment.host.namespace, &senders, &environment.world.control, &coordinators)?;
    let admin = environment.coordinators.admin.clone();
    let innocent = environment.world.innocent.address().into();
    let mut player = SchedulePlayer {
        admin,
        probes,
        state: State::INITIAL,
        expected: Expected { innocent: vec![innocent], ..Expected::default() },
        broken: Vec::new(),
        has_leftover_rules: false,
        long_blocked: [lasting.address().into(), lasting.address6().into()],
        short_blocked: brief.address().into(),
        switched_off_since: None,
        isolated_since: None,
        ahead_since: None,
        environment: &mut environment,
    };
    if let Err(error) = player.run_steps_and_ending(schedule).await {
        player.add_failure(&error);
    }
    player.restore().await?;
    let SchedulePlayer { expected, broken, has_leftover_rules, probes, .. } = player;
    Ok(ScheduleResult { expected, failures: broken, has_leftover_rules, record: probes.finish() })
}

impl SchedulePlayer<'_, '_> {
    fn add_failure(&mut self, error: &anyhow::Error) {
        self.broken.push(format!("{error:#}"));
        self.has_leftover_rules |= error.is::<LeftoverRules>();
    }

    async fn run_steps_and_ending(&mut self, schedule: &Schedule) -> anyhow::Result<()> {
        self.environment.host.wait_until_ready().await?;
        for source in self.long_blocked.into_iter().chain([self.short_blocked]) {
            self.wait_until_arriving(source).await?;
        }
        let [lasting, lasting6] = self.long_blocked;
        self.block(lasting, LONG_BLOCK).await?;
        self.block(lasting6, LONG_BLOCK).await?;
        self.wait_until_blocked(lasting).await?;
        self.wait_until_blocked(lasting6).await?;
        let in_force = self.probes.now();
        let (brief_from, brief_to) = self.block_briefly(schedule.short_block).await?;

        let steps_result = self.steps(schedule).await;
        // Whatever happened, the decisions had to be in force until now.
        let enforced = match steps_result {
            Ok(()) => self.run_ending(schedule.ending).await,
            Err(error) => Err(error),
        };
        let until = match enforced {
            Ok(until) => until,
            Err(error) => {
                self.add_failure(&error);
                self.probes.now()
            }
        };
        for source in self.long_blocked {
            let window = Window { from: in_force, to: until.saturating_sub(MAX_TRANSIT_TIME) };
            self.expected.blocked.push((source, window));
        }
        let brief_until = brief_to.min(until).min(self.ahead_since.unwrap_or(until));
        let window = Window { from: brief_from, to: brief_until.saturating_sub(MAX_TRANSIT_TIME) };
        self.expected.blocked.push((self.short_blocked, window));
        self.check_unblocked(until, brief_to).await
    }

    async fn block(&mut self, source: IpAddr, ttl: Duration) -> anyhow::Result<v1::Decision> {
        let request = v1::BlockRequest {
            ports: String::new(),
            prefix: source.to_string(),
            ttl_seconds: ttl.as_secs(),
            reason: "schedule".into(),
            verb: v1::Verb::Block.into(),
            traceparent: String::new(),
            request_id: request_id(),
            canary: false,
        };
        let written = self.admin.block(&request).await?;
        written.decisions.into_iter().next().context("a block was acknowledged without a decision")
    }

    /// Blocks the second attacker for a short time. Returns when the block was in force, and when it ends.
    async fn block_briefly(&mut self, ttl: Duration) -> anyhow::Result<(Duration, Duration)> {
        let decision = self.block(self.short_blocked, ttl).await?;
        self.wait_until_blocked(self.short_blocked).await?;
        let from = self.probes.now();
        let now = self.probes.now();
        let left = Duration::from_micros(decision.expires_at)
            .saturating_sub(SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default());
        Ok((from, now + left))
    }
}
