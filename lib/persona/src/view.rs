//! The machine as one source sees it during one line.

mod tree;

use crate::{
    Model, Observation, Persona,
    classes::VARIANTS,
    files::Tree,
    persona::DAY,
    sources::{Facet, Source, SourceMemory},
    template::{date, fill, sections},
};
use serde::{Deserialize, Serialize};
use std::{
    cell::Cell,
    collections::BTreeMap,
    net::{IpAddr, SocketAddr},
    sync::LazyLock,
};

/// The work of one line. A unit is about the handling of one byte, so the largest file passes a few commands.
const MAX_WORK: usize = 6 << 20;
/// The work of an observation, which limits a line to 96 of them.
const OBSERVATION_WORK: usize = 64 << 10;

/// Fixed answers by their command line.
pub(crate) static ANSWERS: LazyLock<BTreeMap<&str, &str>> = LazyLock::new(|| {
    let all = sections(include_str!("../data/answers.txt"));
    all.flat_map(|(titles, text)| titles.split(", ").map(move |title| (title, text))).collect()
});

/// The other end of a connection.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Visitor {
    /// A keyed digest of the source.
    pub source: u64,
    pub peer: SocketAddr,
    pub local: SocketAddr,
    /// Whether the model selects the content.
    pub adaptive: bool,
    pub memory: SourceMemory,
}

/// What the content of all sources is made from.
pub(crate) struct Scene {
    pub(crate) common: Tree,
    pub(crate) variants: Vec<Tree>,
    pub(crate) model: Model,
    pub(crate) next_decoy: Option<IpAddr>,
}

pub(crate) struct View<'a> {
    pub(crate) persona: &'a Persona,
    pub(crate) scene: &'a Scene,
    pub(crate) source: &'a mut Source,
    pub(crate) visitor: &'a Visitor,
    pub(crate) user: &'a str,
    pub(crate) visit: u64,
    pub(crate) began: u64,
    pub(crate) now: u64,
    pub(crate) work: Cell<usize>,
    pub(crate) observed: Vec<Observation>,
}

impl View<'_> {
    /// Counts work, and returns whether the line may continue.
    pub(crate) fn spend(&self, work: usize) -> bool {
        self.work.set(self.work.get().saturating_add(work));
        self.work.get() <= MAX_WORK
    }

    pub(crate) fn observe(&mut self, observation: Observation) {
        self.spend(OBSERVATION_WORK);
        self.observed.push(observation);
    }

    /// Returns the index of the variant that the source sees from now on.
    pub(crate) fn variant(&self, facet: Facet) -> usize {
        let mut memory = self.source.memory.get();
        let predict =
            || if self.visitor.adaptive { self.scene.model.variant(&self.source.history) } else { 0 };
        let variant =
            memory.seen[facet as usize].or(memory.seen[Facet::Files as usize]).unwrap_or_else(predict);
        memory.seen[facet as usize] = Some(variant);
        self.source.memory.set(memory);
        usize::from(variant) % VARIANTS.len()
    }

    pub(crate) fn answer(&self, title: &str) -> String {
        self.render(ANSWERS.get(title).unwrap_or(&""))
    }

    pub(crate) fn render(&self, template: &str) -> String {
        fill(template, &|name| if self.spend(4000) { self.value(name) } else { String::new() })
    }

    fn value(&self, name: &str) -> String {
        let up = self.now.saturating_sub(self.persona.booted());
        let account = || VARIANTS[self.variant(Facet::Files)].account;
        let (name, argument) = name.split_once(':').unwrap_or((name, ""));
        match name {
            "include" => self.answer(argument).trim_end_matches('\n').to_owned(),
            "now" => date(argument, self.now),
            "began" => date(argument, self.began),
            "counter" => (up * argument.parse().unwrap_or(100) / 100).to_string(),
            "gibibytes" => {
                format!("{:.1}", up as f64 * argument.parse().unwrap_or(0.0) / 100.0 / f64::from(1 << 30))
            }
            "varying" => self.persona.number(&format!("{argument} {}", self.now / 5), 0, 9).to_string(),
            "up" => format!("{} days, {:2}:{:02}", up / DAY, up % DAY / 3600, up % 3600 / 60),
            "pid" => (self.persona.number("pid", 2000, 9000) + self.visit % 3000 * 7).to_string(),
            "login" => self.user.to_owned(),
            "peer" => self.visitor.peer.ip().to_canonical().to_string(),
            "peer_endpoint" => self.visitor.peer.to_string(),
            "local_endpoint" => format!("{}:{}", self.value("address"), self.visitor.local.port()),
            "address" => match self.visitor.local.ip().to_canonical() {
                IpAddr::V4(address) if !address.is_loopback() => address.to_string(),
                _ => self.persona.value("private_address"),
            },
            "network" => self.value("address").trim_end_matches(char::is_numeric).to_owned() + argument,
            "next" => self.scene.next_decoy.map_or("127.0.0.1".to_owned(), |address| address.to_string()),
            "notice" => VARIANTS[self.variant(Facet::Notice)].notice.to_owned(),
            "account" => account().to_owned(),
            "password" => self.persona.planted_password(account()),
            // Every login is an administrator, as on many appliances.
            "administrator" => {
                let listed =
                    self.answer("(users)").lines().any(|line| line.split(':').next() == Some(self.user));
                if listed || self.user == "root" { "admin" } else { self.user }.to_owned()
            }
            _ => self.persona.value(name),
        }
    }
}
