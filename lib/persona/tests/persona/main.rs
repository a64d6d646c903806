//! Uses the pretended machine as the protocols do.
#![allow(clippy::unwrap_used)]

mod content;
mod learning;
mod limits;
mod shell;

use netguard_persona::{Machine, Observation, Persona, SourceMemory, Visit, Visitor};
use std::{
    net::SocketAddr,
    sync::{Arc, mpsc},
};

fn machine(secret: u8) -> Arc<Machine> {
    Machine::new(Persona::new([secret; 32], 1_750_000_000, (secret == 0).then(|| "nas01".to_owned())))
}

fn visitor(source: u64) -> Visitor {
    let [peer, local] = [7, 20].map(|host| SocketAddr::from(([192, 0, 2, host], 22)));
    Visitor { source, peer, local, adaptive: true, memory: SourceMemory::default() }
}

fn connect(machine: &Arc<Machine>, visitor: Visitor) -> (Visit, mpsc::Receiver<Observation>) {
    let (sender, observed) = mpsc::channel();
    (machine.visit(visitor, Box::new(move |observation| _ = sender.send(observation))), observed)
}

fn visit(machine: &Arc<Machine>, source: u64) -> Visit {
    connect(machine, visitor(source)).0
}

/// Returns the output of a line in a new shell, followed by its errors.
fn run(visit: &Visit, line: &str) -> String {
    let output = visit.shell("root", false).run(line.as_bytes(), b"");
    String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
}
