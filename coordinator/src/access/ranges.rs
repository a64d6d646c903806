//! Writes the addresses of the lists, DNS names, countries and autonomous systems that the policy names into the ledger.
//!
//! Invariant: a database that is missing, damaged, older than the last one or very different changes no known addresses.

use super::{
    commit, condition,
    names::{self, PolicyNames},
};
use crate::{enforcement::agents::ComponentCondition, feeds::FeedSets};
use netguard_cluster::{raft::Consensus, wall_clock::now};
use netguard_core::{
    content::ContentDigest,
    net::AddressSet,
    policy::{Mode, Policy, Risk, Source},
    time::Timestamp,
};
use netguard_intel::Locations;
use netguard_ledger::{AccessCommand, Ledger, MAX_RANGES_BYTES, Ranges};
use std::{collections::BTreeMap, time::Duration};
use tokio::task::spawn_blocking;

pub(super) const OUTDATED: &str = "access.ranges_outdated";
/// A command has at most 63 KiB.
const CHUNK_BYTES: usize = 48 << 10;
/// How long an owner's acceptance of a large change counts.
const ACCEPTED_FOR: Duration = Duration::from_secs(600);

const OLD_AFTER_DAYS: u64 = 180;

type Found = BTreeMap<Source, AddressSet>;

/// Reads the addresses of the locations among some sources.
///
/// Errors: why the database cannot be used for them, in words.
pub(crate) async fn locate(locations: &Locations, sources: Vec<Source>) -> Result<Found, String> {
    let locations = locations.clone();
    let found =
        spawn_blocking(move || locations.ranges(&sources)).await.map_err(|error| error.to_string())??;
    if found.get(&Source::Located).is_some_and(|all| all.sizes().contains(&0)) {
        return Err("the database of locations has to have both IPv4 and IPv6, or clients could avoid the rules: correct `geoip`".to_owned());
    }
    Ok(found)
}

/// Errors: an `only` is enforced with an old database, which may have its users in another country.
pub(crate) fn check_age(policy: &Policy, created_at: Option<Timestamp>) -> Result<(), String> {
    let days = created_at.map_or(0, |at| now().since(at).as_secs() / 86_400);
    let risky = policy.access.iter().find(|(_, it)| {
        it.mode == Mode::Enforce
            && it.only.iter().any(Source::is_location)
            && !it.accept.contains(&Risk::OldDatabase)
    });
    risky.filter(|_| days > OLD_AFTER_DAYS).map_or(Ok(()), |(name, _)| Err(format!("the database of locations is {days} days old, so the rule {name} may refuse your own users: run `location update` on the coordinators, or add `accept: [old-database]` to the rule")))
}

/// Errors: the sets do not fit into a message to a responder.
pub(crate) fn check_size<'a>(sets: impl Iterator<Item = &'a AddressSet>) -> Result<(), String> {
    let fits = sets.map(|set| set.to_bytes().len()).sum::<usize>() <= MAX_RANGES_BYTES;
    fits.then_some(()).ok_or_else(|| {
        "the lists and countries of the policy have more than about 500,000 ranges: name fewer".to_owned()
    })
}

pub(super) struct Lookup {
    sets: FeedSets,
    locations: Locations,
    /// The version of the files and the sources that were last looked up, with the result.
    located: Option<((String, Vec<Source>), Located)>,
    /// By the names and versions of feeds.
    lists: BTreeMap<(String, u64), AddressSet>,
    names: PolicyNames,
}

/// What a database has, and its date.
type Located = Result<(Found, Option<Timestamp>), String>;

impl Lookup {
    pub(super) fn new(sets: FeedSets, locations: Locations) -> Self {
        Self { sets, locations, located: None, lists: BTreeMap::new(), names: PolicyNames::default() }
    }

    /// Brings the ledger up to date, and returns what keeps it from being so.
    pub(super) async fn update(&mut self, consensus: &Consensus) -> Vec<ComponentCondition> {
        let (ledger, mut problems) = (consensus.ledger(), Vec::new());
        let (needed, known) = (ledger.needed_sources(), &ledger.access().ranges);
        for source in known.keys() {
            let has_no_feed = matches!(source, Source::List(name) if ledger.feed(name).is_none());
            if !needed.contains(source) || has_no_feed && names::of_source(&ledger, source).is_none() {
                commit(consensus, AccessCommand::RemoveRanges { source: source.clone() }).await;
            }
        }
        let mut wanted = self.read_lists(&ledger);
        let mut report =
            |component: &str, what| problems.push(condition(component.to_owned(), OUTDATED, what));
        self.names.update(&ledger).await;
        for (name, answer) in &self.names.answers {
            match answer {
                Ok(set) => wanted.push((Source::List(name.clone()), set.clone(), None)),
                Err(why) => report(
                    name,
                    format!("{why}, so access rules keep its last addresses: check its DNS record"),
                ),
            }
        }
        match self
            .read_locations(needed.iter().copied().filter(|it| it.is_location()).cloned().collect())
            .await
        {
            Ok((found, created_at)) => {
                let before =
                    || found.iter().filter_map(|(source, set)| Some((source, known.get(source)?, set)));
                let is_older = before().any(|(_, old, _)| old.created_at > created_at);
                let is_accepted = before()
                    .any(|(_, old, _)| old.accepted_at.is_some_and(|at| now().since(at) < ACCEPTED_FOR));
                let held = before().find(|(_, old, new)| !is_older && !is_accepted && differs_much(old, new));
                if let Some((source, ..)) = held {
                    report(
                        &source.to_string(),
                        format!(
                            "the new database changes more than a tenth of its addresses, so the old ones stay: if that is right, run `netguard access accept {source}`"
                        ),
                    );
                }
                let usable = found.iter().filter(|(source, _)| {
                    needed.contains(source) && (!known.contains_key(*source) || !is_older && held.is_none())
                });
                wanted.extend(usable.map(|(source, set)| (source.clone(), set.clone(), created_at)));
            }
            Err(why) => report("locations", format!("access rules keep their last addresses: {why}")),
        }
        for (source, set, created_at) in wanted {
            if known.get(&source).is_none_or(|it| (&it.addresses, it.created_at) != (&set, created_at))
                && let Err(why) = write(consensus, source, &set, created_at).await
            {
                report("lists", why);
            }
        }
        problems
    }

    fn read_lists(&mut self, ledger: &Ledger) -> Vec<(Source, AddressSet, Option<Timestamp>)> {
        let (mut before, needed) = (std::mem::take(&mut self.lists), ledger.needed_sources());
        for feed in ledger.feeds().filter(|feed| needed.contains(&Source::List(feed.name.clone()))) {
            let key = (feed.name.clone(), feed.version);
            let set = before
                .remove(&key)
                .or_else(|| Some(self.sets.loaded(&feed.name, feed.version)?.set.addresses()));
            self.lists.extend(set.map(|set| (key, set)));
        }
        self.lists.iter().map(|((name, _), set)| (Source::List(name.clone()), set.clone(), None)).collect()
    }

    async fn read_locations(&mut self, sources: Vec<Source>) -> Located {
        let before = self.located.take();
        if sources.is_empty() {
            return Ok(Default::default());
        }
        let key = (self.locations.version(), sources.clone());
        let result = match before {
            Some((known, result)) if known == key => result,
            _ => locate(&self.locations, sources)
                .await
                .map(|found| (found, self.locations.source().created_at)),
        };
        self.located.insert((key, result)).1.clone()
    }
}

fn differs_much(Ranges { addresses: old, .. }: &Ranges, new: &AddressSet) -> bool {
    old != new
        && old
            .without(new)
            .union(&new.without(old))
            .sizes()
            .into_iter()
            .zip(old.sizes())
            .any(|(changed, all)| changed > all / 10)
}

async fn write(
    consensus: &Consensus,
    source: Source,
    set: &AddressSet,
    created_at: Option<Timestamp>,
) -> Result<(), String> {
    check_size(
        consensus
            .ledger()
            .policy()
            .ranges
            .0
            .iter()
            .filter(|(other, _)| **other != source)
            .map(|(_, set)| set)
            .chain([set]),
    )?;
    let bytes = set.to_bytes();
    for (offset, chunk) in (0..).step_by(CHUNK_BYTES).zip(bytes.chunks(CHUNK_BYTES)) {
        commit(consensus, AccessCommand::Chunk { offset, bytes: chunk.to_vec() }).await;
    }
    commit(consensus, AccessCommand::SetRanges { source, digest: ContentDigest::of(&bytes), created_at })
        .await;
    Ok(())
}
