//! Content for sensors: which versions there are, and which one each sensor is to use. Since version 4.
//!
//! Invariants: of each item at most one version is active and at most one is tried by canaries; the bytes of all
//! versions together take at most [`MAX_CONTENT_TOTAL`].

use super::{
    Ledger, Outcome, Refusal,
    clock::ClockStep,
    context::{Context, check_name},
};
use netguard_core::{
    content::{
        ContentDigest, ContentItem, ContentState, ContentVersion, MAX_CONTENT_BYTES, MAX_CONTENT_TOTAL,
        MAX_CONTENTS, MODEL, SHADOW_MODEL, WantedContent,
    },
    feed::{CONTENT_PREFIX, Feed},
    identity::{Role, is_name},
};
use rpds::RedBlackTreeMapSync;
use serde::Serialize;
use std::collections::BTreeMap;

/// Maximum number of versions of an item. The oldest one that is not in use is dropped when there is another
/// one.
pub const MAX_CONTENT_VERSIONS: usize = 5;
/// Maximum number of sensors that try a version first, as the policy's `canary.max_hosts` allows.
const MAX_CANARIES: usize = 64;

/// A command about content.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub enum ContentCommand {
    /// Adds a version, whose bytes a majority of the coordinators has stored. Canaries use it first.
    Add { name: String, content_type: String, digest: ContentDigest, size: u64 },
    /// Sets the sensors that the leader chose to try a version first.
    Stage { name: String, version: u64, canaries: Vec<String> },
    /// Lets all sensors use a version that its canaries tried.
    Promote { name: String, version: u64, why: String },
    /// Withdraws a version. Its canaries return to the active version, or all sensors to the one before.
    Withdraw { name: String, version: u64, why: String },
    /// Removes an item with all its versions from all sensors.
    Remove { name: String },
}

impl ContentCommand {
    /// Returns the name of the item.
    #[must_use]
    pub fn name(&self) -> &str {
        match self {
            Self::Add { name, .. }
            | Self::Stage { name, .. }
            | Self::Promote { name, .. }
            | Self::Withdraw { name, .. }
            | Self::Remove { name } => name,
        }
    }

    /// Returns the name of the action in the audit trail.
    #[must_use]
    pub const fn action(&self) -> &'static str {
        match self {
            Self::Add { .. } => "content.add",
            Self::Stage { .. } => "content.stage",
            Self::Promote { .. } => "content.promote",
            Self::Withdraw { .. } => "content.rollback",
            Self::Remove { .. } => "content.remove",
        }
    }

    /// Describes the command for the audit trail.
    pub(super) fn subject(&self) -> String {
        match self {
            Self::Add { name, content_type, digest, size } => {
                format!("{name}: {content_type} of {size} bytes, sha256 {digest}")
            }
            Self::Stage { name, version, canaries } => {
                format!("{name} version {version} on {}", canaries.join(", "))
            }
            Self::Promote { name, version, why } | Self::Withdraw { name, version, why } => {
                format!("{name} version {version}: {why}")
            }
            Self::Remove { name } => name.clone(),
        }
    }
}

/// All items by name.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Contents {
    pub(crate) items: RedBlackTreeMapSync<String, ContentItem>,
    /// Number of changes so far, by which sensors recognise an outdated list.
    pub(crate) changes: u64,
    /// The highest number of a version that was removed with its item. New items begin after it, so that no report of a
    /// sensor is about another version than it seems.
    pub(crate) highest_removed: u64,
}

impl Contents {
    /// Returns whether each item has at most one version of each state in use.
    pub(super) fn is_consistent(&self) -> bool {
        self.items.values().all(|item| {
            let count = |state| item.versions.iter().filter(|version| version.state == state).count();
            count(ContentState::Active) <= 1 && count(ContentState::Canary) <= 1
        })
    }

    /// Shifts the deadlines of canaries after the ledger's clock was set.
    pub(super) fn shift(&mut self, step: ClockStep) {
        let staged: Vec<String> = self
            .items
            .values()
            .filter(|item| item.staged_at.is_some())
            .map(|item| item.name.clone())
            .collect();
        for name in staged {
            if let Some(item) = self.items.get_mut(&name) {
                item.staged_at =
                    item.staged_at.map(|at| if step.applies_to(at) { step.shift(at) } else { at });
            }
        }
    }

    fn put(&mut self, item: ContentItem) -> Outcome {
        self.changes += 1;
        self.items.insert_mut(item.name.clone(), item.clone());
        Outcome::Content(Box::new(item))
    }
}

impl Ledger {
    /// Iterates over the content for sensors, by name.
    pub fn contents(&self) -> impl Iterator<Item = &ContentItem> {
        self.contents.items.values()
    }

    #[must_use]
    pub fn content(&self, name: &str) -> Option<&ContentItem> {
        self.contents.items.get(name)
    }

    /// Returns the number of changes of the content so far.
    #[must_use]
    pub fn content_changes(&self) -> u64 {
        self.contents.changes
    }

    /// Returns the digest and size of all versions, whose bytes every coordinator keeps.
    #[must_use]
    pub fn content_digests(&self) -> BTreeMap<ContentDigest, u64> {
        let versions = self.contents().flat_map(|item| &item.versions);
        versions.map(|version| (version.digest, version.size)).chain(self.other_files()).collect()
    }

    /// Iterates over the files of feeds and models.
    fn other_files(&self) -> impl Iterator<Item = (ContentDigest, u64)> {
        let sets = self.feeds().flat_map(|feed| feed.set.iter().chain(&feed.held));
        sets.map(|set| (set.digest, set.size))
            .chain(self.models.versions.values().filter_map(|version| version.file))
    }

    /// Returns the number of items and feeds, about each of which sensors report.
    pub(super) fn content_count(&self) -> usize {
        self.contents.items.size() + self.feeds.items.size()
    }

    /// Returns the content that a sensor has to use, by name.
    #[must_use]
    pub fn content_for(&self, sensor: &str) -> Vec<WantedContent> {
        let wanted = self.contents().filter_map(|item| {
            let version = item.wanted_by(sensor)?;
            Some(WantedContent {
                name: item.name.clone(),
                content_type: item.content_type.clone(),
                version: version.number,
                digest: version.digest,
                size: version.size,
            })
        });
        let mut wanted: Vec<WantedContent> = wanted.chain(self.feeds().filter_map(Feed::content)).collect();
        wanted.sort_by(|one, other| one.name.cmp(&other.name));
        wanted
    }

    pub(super) fn change_content(
        &mut self,
        context: &mut Context<'_>,
        command: &ContentCommand,
    ) -> Result<Outcome, Refusal> {
        match command {
            ContentCommand::Add { name, content_type, digest, size } => {
                self.content_add(context, name, content_type, *digest, *size)
            }
            ContentCommand::Stage { name, version, canaries } => {
                self.content_stage(context, name, *version, canaries)
            }
            ContentCommand::Promote { name, version, why } => {
                self.content_promote(context, name, *version, why)
            }
            ContentCommand::Withdraw { name, version, why } => {
                self.content_withdraw(context, name, *version, why)
            }
            ContentCommand::Remove { name } => {
                let removed = self.content_item(name)?.versions_so_far;
                self.contents.items.remove_mut(name);
                self.contents.highest_removed = self.contents.highest_removed.max(removed);
                self.contents.changes += 1;
                Ok(Outcome::Done)
            }
        }
    }

    fn content_item(&self, name: &str) -> Result<ContentItem, Refusal> {
        self.content(name)
            .cloned()
            .ok_or_else(|| Refusal::NoContent { name: name.chars().take(63).collect() })
    }

    fn content_add(
        &mut self,
        context: &Context<'_>,
        name: &str,
        content_type: &str,
        digest: ContentDigest,
        size: u64,
    ) -> Result<Outcome, Refusal> {
        let bad = |what: &str, takes: String| Err(Refusal::BadValue { what: what.to_owned(), takes });
        for name in [name, content_type] {
            check_name("the name or type of content", name)?;
        }
        if !(1..=MAX_CONTENT_BYTES).contains(&size) {
            return bad("content", format!("1 to {MAX_CONTENT_BYTES} bytes"));
        }
        let mut item = match self.content(name) {
            Some(known) if known.content_type != content_type => {
                return bad(name, format!("only {}: remove it first to change that", known.content_type));
            }
            Some(known) => known.clone(),
            None if name.strip_prefix(CONTENT_PREFIX).is_some_and(|feed| self.feed(feed).is_some()) => {
                return bad("content", "a name that no feed has".to_owned());
            }
            None if self.version() >= 5
                && (content_type == MODEL || [MODEL, SHADOW_MODEL].contains(&name)) =>
            {
                return bad("content", "no name or type of a model: see `netguard-admin models`".to_owned());
            }
            None if self.content_count() >= MAX_CONTENTS => {
                let what = "the list of content for sensors".to_owned();
                return Err(Refusal::Full { what, limit: MAX_CONTENTS as u64 });
            }
            None => ContentItem {
                name: name.to_owned(),
                content_type: content_type.to_owned(),
                versions: Vec::new(),
                versions_so_far: self.contents.highest_removed,
                canaries: Vec::new(),
                staged_at: None,
            },
        };
        if item.canary().or_else(|| item.active()).is_some_and(|newest| newest.digest == digest) {
            return Ok(Outcome::Unchanged);
        }
        item.versions_so_far += 1;
        let number = item.versions_so_far;
        if let Some(tried) = item.canary().map(|version| version.number) {
            item.set_state(tried, ContentState::Withdrawn, &format!("version {number} replaced it"));
            item.clear_canaries();
        }
        while item.versions.len() >= MAX_CONTENT_VERSIONS && item.drop_oldest() {}
        // Without sensors there could be no canary.
        let is_tried = self.policy().canary.enabled && self.count_agents(Role::Sensor, context.now, 1) > 0;
        let (state, why) = match is_tried {
            true => (ContentState::Canary, "canaries first"),
            false => (ContentState::Active, "without canaries"),
        };
        if let (false, Some(active)) = (is_tried, item.active().map(|version| version.number)) {
            item.set_state(active, ContentState::Retired, &format!("version {number} replaced it"));
        }
        item.versions.push(ContentVersion {
            number,
            digest,
            size,
            added_by: context.actor.to_string(),
            added_at: context.now,
            state,
            why: why.to_owned(),
        });
        while self.content_size_with(&item) > MAX_CONTENT_TOTAL {
            if !item.drop_oldest() {
                return Err(Refusal::ContentTotal { limit: MAX_CONTENT_TOTAL });
            }
        }
        Ok(self.contents.put(item))
    }

    /// Returns the size of all versions after an item is replaced by this one.
    fn content_size_with(&self, item: &ContentItem) -> u64 {
        let others = self.contents().filter(|other| other.name != item.name);
        let versions = others.chain([item]).flat_map(|item| &item.versions);
        let sizes: BTreeMap<ContentDigest, u64> =
            versions.map(|version| (version.digest, version.size)).chain(self.other_files()).collect();
        sizes.values().sum()
    }

    fn content_stage(
        &mut self,
        context: &Context<'_>,
        name: &str,
        version: u64,
        canaries: &[String],
    ) -> Result<Outcome, Refusal> {
        let mut item = self.content_item(name)?;
        if item.canary().is_none_or(|tried| tried.number != version) {
            return Err(Refusal::NoContentVersion { name: item.name, version });
        }
        let mut canaries = canaries.to_vec();
        canaries.sort_unstable();
        canaries.dedup();
        if canaries.len() > MAX_CANARIES || canaries.iter().any(|canary| !is_name(canary)) {
            return Err(Refusal::BadValue {
                what: "the canaries of content".to_owned(),
                takes: format!("at most {MAX_CANARIES} names of sensors"),
            });
        }
        if canaries == item.canaries {
            return Ok(Outcome::Unchanged);
        }
        (item.canaries, item.staged_at) = (canaries, Some(context.now));
        Ok(self.contents.put(item))
    }

    fn content_promote(
        &mut self,
        context: &Context<'_>,
        name: &str,
        version: u64,
        why: &str,
    ) -> Result<Outcome, Refusal> {
        context.check_text("a reason", why)?;
        let mut item = self.content_item(name)?;
        match item.version(version).map(|version| version.state) {
            Some(ContentState::Canary) => {}
            Some(ContentState::Active) => return Ok(Outcome::Unchanged),
            _ => return Err(Refusal::NoContentVersion { name: item.name, version }),
        }
        if let Some(active) = item.active().map(|version| version.number) {
            item.set_state(active, ContentState::Retired, &format!("version {version} replaced it"));
        }
        item.set_state(version, ContentState::Active, why);
        item.clear_canaries();
        Ok(self.contents.put(item))
    }

    fn content_withdraw(
        &mut self,
        context: &Context<'_>,
        name: &str,
        version: u64,
        why: &str,
    ) -> Result<Outcome, Refusal> {
        context.check_text("a reason", why)?;
        let mut item = self.content_item(name)?;
        match item.version(version).map(|version| version.state) {
            Some(ContentState::Canary) => item.clear_canaries(),
            Some(ContentState::Active) => {
                let before = item.in_state(ContentState::Retired).map(|before| before.number);
                let Some(before) = before else { return Err(Refusal::NoEarlierContent { name: item.name }) };
                item.set_state(before, ContentState::Active, &format!("version {version} was rolled back"));
            }
            Some(ContentState::Withdrawn) => return Ok(Outcome::Unchanged),
            _ => return Err(Refusal::NoContentVersion { name: item.name, version }),
        }
        item.set_state(version, ContentState::Withdrawn, why);
        Ok(self.contents.put(item))
    }
}
