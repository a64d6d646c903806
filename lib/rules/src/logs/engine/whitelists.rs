//! Excludes overflows that match a whitelist of the packs.

use crate::logs::{Event, LogPack, ParserMemory, Parsers, pack::Postoverflow};
use std::{
    collections::{BTreeMap, HashMap},
    net::IpAddr,
    sync::Arc,
};

/// Most results that are remembered. A scanner matches the same rule thousands of times.
const MAX_KNOWN: usize = 4_096;

/// The whitelists of all packs. Every stage runs, regardless of the results of earlier ones.
#[derive(Debug)]
pub(super) struct Whitelists {
    /// Whitelists that read only the alert, in the order of their stages.
    by_alert: Vec<Parsers>,
    /// Whitelists that also read the events in the bucket.
    by_events: Vec<Parsers>,
}

/// Results of whitelists for earlier overflows.
#[derive(Debug)]
pub(super) struct WhitelistMemory {
    /// For a rule and a source, whether a whitelist that reads only the alert excludes it.
    known: HashMap<(u32, IpAddr), bool>,
    by_alert: Vec<ParserMemory>,
    by_events: Vec<ParserMemory>,
}

impl Whitelists {
    pub(super) fn new(packs: &[Arc<LogPack>]) -> Self {
        Self { by_alert: stages(packs, false), by_events: stages(packs, true) }
    }

    /// Whether buckets have to store their events for whitelists.
    pub(super) const fn read_events(&self) -> bool {
        !self.by_events.is_empty()
    }

    pub(super) fn memory(&self) -> WhitelistMemory {
        let memory = |stages: &[Parsers]| stages.iter().map(|_| ParserMemory::default()).collect();
        WhitelistMemory {
            known: HashMap::new(),
            by_alert: memory(&self.by_alert),
            by_events: memory(&self.by_events),
        }
    }

    /// Whether a whitelist excludes an overflow of the rule with this number.
    pub(super) fn name(
        &self,
        (rule, source): (u32, Option<IpAddr>),
        memory: &mut WhitelistMemory,
        overflow: impl Fn() -> Event,
    ) -> bool {
        let WhitelistMemory { known, by_alert, by_events } = memory;
        let answer = source.and_then(|source| known.get(&(rule, source)).copied());
        let is_named = answer.unwrap_or_else(|| is_named_by(&self.by_alert, by_alert, &overflow));
        if let (Some(source), None) = (source, answer) {
            if known.len() >= MAX_KNOWN {
                known.clear();
            }
            known.insert((rule, source), is_named);
        }
        is_named || is_named_by(&self.by_events, by_events, &overflow)
    }
}

/// Returns the stages with whitelists that read events, or the stages with all others.
fn stages(packs: &[Arc<LogPack>], reads_events: bool) -> Vec<Parsers> {
    let mut stages: BTreeMap<String, Vec<_>> = BTreeMap::new();
    let all = packs.iter().flat_map(|pack| &pack.postoverflows);
    for Postoverflow { stage, parser, .. } in all.filter(|one| one.reads_events == reads_events) {
        stages.entry(stage.clone()).or_default().push(parser.clone());
    }
    stages.into_iter().map(|stage| Parsers::new(BTreeMap::from([stage]))).collect()
}

fn is_named_by(stages: &[Parsers], memory: &mut [ParserMemory], overflow: &impl Fn() -> Event) -> bool {
    if stages.is_empty() {
        return false;
    }
    let mut overflow = overflow();
    for (stage, memory) in stages.iter().zip(memory) {
        stage.run(&mut overflow, memory);
    }
    overflow.whitelisted_by().is_some()
}
