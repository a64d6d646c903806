//! A process that runs the agents of many hosts in the directory of the lab.

mod enrolment;
mod responder;
mod sensor;

use super::protocol::{Link, Progress, Request};
use clap::Args;
use netguard_client::identity::Identity;
use netguard_core::identity::Role;
use netguard_evidence::UplinkMetrics;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::{cell::RefCell, collections::BTreeMap, os::fd::AsFd, path::PathBuf, rc::Rc};
use tokio::{
    runtime::{Builder, Handle},
    task::{JoinSet, LocalSet},
};

/// Real sensors take no processor time from coordinators or from the responders of other hosts.
const UPLINKS_NICENESS: i32 = 4;

/// Arguments of one simulator.
#[derive(Debug, Clone, Args)]
pub struct SimulatorArgs {
    index: u32,
    simulators: usize,
    /// The number of hosts of all simulators.
    hosts: u32,
    #[arg(required = true)]
    coordinators: Vec<String>,
}

/// The state that the agents of this process share.
struct Simulator {
    args: SimulatorArgs,
    /// The numbers of its hosts.
    hosts: Vec<u32>,
    metrics: UplinkMetrics,
    /// The thread of the sensors' uplinks. On real hosts too, a busy sensor does not hold up the responder.
    uplinks: Handle,
    progress: RefCell<Progress>,
    left_at: RefCell<BTreeMap<u64, u64>>,
    /// The agents that are enrolled and not started yet.
    enrolled: RefCell<Vec<(u32, Role, Identity)>>,
}

fn directory(host: u32, role: Role) -> PathBuf {
    format!("disks/{role}-{host}").into()
}

pub(super) fn raise_file_limit() -> anyhow::Result<()> {
    let maximum = getrlimit(Resource::Nofile).maximum;
    Ok(setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum })?)
}

/// Follows the requests on standard input until the lab ends.
pub async fn run(args: SimulatorArgs) -> anyhow::Result<()> {
    raise_file_limit()?;
    let runtime = Builder::new_current_thread().enable_all().build()?;
    let uplinks = runtime.handle().clone();
    std::thread::Builder::new().name("uplinks".into()).spawn(move || {
        // Linux applies this to the thread alone, and never refuses a lower priority.
        let _ = rustix::process::nice(UPLINKS_NICENESS);
        runtime.block_on(std::future::pending::<()>());
    })?;
    let simulator = Rc::new(Simulator {
        uplinks,
        hosts: (args.index..args.hosts).step_by(args.simulators.max(1)).collect(),
        args,
        metrics: UplinkMetrics::default(),
        progress: RefCell::default(),
        left_at: RefCell::default(),
        enrolled: RefCell::default(),
    });
    LocalSet::new().run_until(serve(simulator)).await
}

async fn serve(simulator: Rc<Simulator>) -> anyhow::Result<()> {
    let mut link = Link::new(std::io::stdin().as_fd().try_clone_to_owned()?.into())?;
    let (mut requests, mut agents) = (JoinSet::new(), JoinSet::new());
    let (mut sensors, mut responders) = (BTreeMap::new(), Vec::new());
    loop {
        let mut left_at = Vec::new();
        match link.receive().await? {
            Request::Enrol { token } => {
                requests.spawn_local(enrolment::enrol_all(simulator.clone(), token));
            }
            Request::Connect => {
                for (host, role, identity) in simulator.enrolled.take() {
                    if role == Role::Sensor {
                        sensors.insert(host, sensor::start(&simulator, host, identity, &mut agents)?);
                    } else {
                        responders.push(responder::start(&simulator, host, identity, &mut agents)?);
                    }
                }
            }
            Request::Noise { rate, seconds, seed } => {
                let sensors = sensors.values().cloned().collect();
                requests.spawn_local(sensor::send_noise(simulator.clone(), sensors, rate, seconds, seed));
            }
            Request::Report(sightings) => {
                for sighting in sightings {
                    if let Some(sensor) = sensors.get(&(sighting.target % simulator.args.hosts)) {
                        sensor.report(&simulator, sighting).await?;
                    }
                }
            }
            Request::Progress => {}
            Request::Arrivals => left_at.extend(simulator.left_at.borrow().clone()),
        }
        let mut result = Ok(());
        while let Some(ended) = requests.try_join_next().or_else(|| agents.try_join_next()) {
            result = result.and(ended?);
        }
        let totals = simulator.metrics.totals();
        let progress = Progress {
            busy: requests.len(),
            connected: sensors.values().filter(|sensor| *sensor.connected.borrow()).count()
                + responders.iter().filter(|state| state.is_connected.get()).count(),
            revision: responders.iter().map(|state| state.revision.get()).min().unwrap_or(0),
            verified_revision: responders
                .iter()
                .filter_map(|state| state.verified.get())
                .min()
                .unwrap_or(u64::MAX),
            left_at,
            judged: totals.judged,
            shed: totals.shed.into_iter().filter(|(_, count)| *count > 0).collect(),
            ..simulator.progress.borrow().clone()
        };
        link.send(&result.map(|()| progress).map_err(|error| format!("{error:#}"))).await?;
    }
}
