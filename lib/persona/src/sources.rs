//! What the machine keeps about each source.

use crate::{
    files::{Changes, MAX_SOURCE_BYTES},
    persona::{DAY, Persona},
};
use netguard_learn::sequence::Token;
use serde::{Deserialize, Serialize};
use std::{cell::Cell, collections::BTreeMap};

const MAX_SOURCES: usize = 4096;
const MAX_BYTES: usize = 64 << 20;
/// The longest session in seconds. A source's day does not end while it may still be connected.
const MAX_SESSION: u64 = 1800;

/// What a source has to meet again.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceMemory {
    /// The variant that it has seen of each `Facet`.
    pub(crate) seen: [Option<u8>; 3],
    /// A keyed digest of the accepted user and password.
    login: Option<[u8; 16]>,
}

/// Content that is fixed when a source first sees it. Greetings precede all commands, so they must not fix the files.
#[derive(Clone, Copy)]
pub(crate) enum Facet {
    Files,
    Notice,
    Title,
}

#[derive(Default)]
pub(crate) struct Source {
    pub(crate) memory: Cell<SourceMemory>,
    pub(crate) changes: Changes,
    /// The classes of its newest commands, over all connections.
    pub(crate) history: Vec<Token>,
    refused: Vec<[u8; 32]>,
    day_began: u64,
    /// The time and the number of its last use.
    used: (u64, u64),
}

impl Source {
    /// Accepts the n-th different password, and afterwards only that login.
    pub(crate) fn accepts(&mut self, persona: &Persona, source: u64, user: &str, password: &str) -> bool {
        let login = persona.derive(&format!("login {user:?} {password:?}")).first_chunk().copied();
        let (password, memory) = (persona.derive(&format!("password {password}")), self.memory.get_mut());
        if memory.login.is_none() && !self.refused.contains(&password) {
            self.refused.push(password);
            let required = persona.number(&format!("attempts {source}"), 2, 6);
            memory.login = login.filter(|_| self.refused.len() as u64 >= required);
        }
        memory.login == login
    }
}

#[derive(Default)]
pub(crate) struct Sources {
    pub(crate) known: BTreeMap<u64, Source>,
    uses: u64,
}

impl Sources {
    /// Returns a source. A new one displaces the least recently used, sparing those that may be writing files.
    pub(crate) fn get(&mut self, key: u64, memory: SourceMemory, now: u64) -> &mut Source {
        if self.known.len() >= MAX_SOURCES && !self.known.contains_key(&key) {
            let active = |source: &Source| source.changes.bytes > 0 && now < source.used.0 + MAX_SESSION;
            let oldest = self.known.iter().min_by_key(|(_, source)| (active(source), source.used));
            self.known.remove(&oldest.map_or(key, |(key, _)| *key));
        }
        let source =
            self.known.entry(key).or_insert_with(|| Source { memory: memory.into(), ..Source::default() });
        if now >= source.day_began + DAY && now >= source.used.0 + MAX_SESSION {
            (source.changes, source.day_began) = (Changes::default(), now);
        }
        self.uses += 1;
        source.used = (now, self.uses);
        source
    }

    /// Drops the files of the least recently used sources until any source can write all that it may.
    pub(crate) fn make_space(&mut self) {
        let mut bytes: usize = self.known.values().map(|source| source.changes.bytes).sum();
        if bytes > MAX_BYTES - MAX_SOURCE_BYTES {
            let mut sources: Vec<_> = self.known.values_mut().collect();
            sources.sort_by_key(|source| std::cmp::Reverse(source.used));
            while bytes > MAX_BYTES - MAX_SOURCE_BYTES
                && let Some(oldest) = sources.pop()
            {
                bytes -= std::mem::take(&mut oldest.changes).bytes;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_last_a_day_also_among_many_new_sources() {
        let (mut sources, memory) = (Sources::default(), SourceMemory::default());
        sources.get(0, memory, DAY).changes.set("/a", None).unwrap();
        (1..4200).for_each(|key| _ = sources.get(key, memory, DAY));
        assert_eq!(sources.known.len(), MAX_SOURCES);
        let files = [2 * DAY - 1, 2 * DAY, 2 * DAY + MAX_SESSION]
            .map(|now| sources.get(0, memory, now).changes.nodes.len());
        assert_eq!(files, [1, 1, 0]);
    }
}
