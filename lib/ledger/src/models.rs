//! The versions of the learned model, and which of them sensors use. Since version 5.
//!
//! Invariants: at most one version is active, and at most one is on trial; a version becomes active only with a threshold from
//! a shadow phase; the models of sensors follow from these states, so no command about content changes them.

mod command;
mod limit;
mod version;

pub use command::{ModelChange, ModelCommand};
pub use limit::ModelDay;
pub use version::{
    ModelDrift, ModelFigures, ModelState, ModelThreshold, ModelVersion, ShadowPhase, TrainingRequest,
};

use super::{Ledger, Outcome, Refusal, clock::ClockStep, context::Context};
use netguard_core::{
    content::{MAX_CONTENTS, MODEL, SHADOW_MODEL, WantedContent},
    escape::beginning,
};
use rpds::RedBlackTreeMapSync;
use std::net::IpAddr;

/// Maximum number of versions that are kept, with their files.
pub const MAX_MODEL_VERSIONS: usize = 16;
/// Longest reason for a state, in bytes. A longer one is truncated.
const MAX_WHY: usize = 512;

/// All that the cluster knows about models.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Models {
    pub(crate) key: Option<[u8; 32]>,
    /// Versions keep their states meanwhile.
    pub is_off: bool,
    /// The training that the leader has to make, or is making.
    pub request: Option<TrainingRequest>,
    pub versions: RedBlackTreeMapSync<u64, ModelVersion>,
    pub drift: Option<ModelDrift>,
    /// By the number of the day since 1970 in UTC.
    pub days: RedBlackTreeMapSync<u64, ModelDay>,
    /// The unusual addresses of the last day that had any, with its number.
    pub(crate) found: RedBlackTreeMapSync<IpAddr, u64>,
    /// The number of these by sensor, in a large fleet.
    pub(crate) found_by: RedBlackTreeMapSync<String, u32>,
}

impl Models {
    #[must_use]
    pub fn active(&self) -> Option<&ModelVersion> {
        self.versions.values().find(|version| version.state == ModelState::Active)
    }

    /// Returns the version that sensors score with silently.
    #[must_use]
    pub fn on_trial(&self) -> Option<&ModelVersion> {
        self.versions.values().find(|version| matches!(version.state, ModelState::Shadow | ModelState::Ready))
    }

    #[must_use]
    pub fn newest(&self) -> Option<&ModelVersion> {
        self.versions.values().next_back()
    }

    #[must_use]
    pub fn next_number(&self) -> u64 {
        self.newest().map_or(1, |version| version.number + 1)
    }

    /// Returns the number of the version whose findings count.
    #[must_use]
    pub fn alerting(&self) -> Option<u64> {
        self.active().filter(|_| !self.is_off).map(|version| version.number)
    }

    /// Shifts the times of trainings after the ledger's clock was set.
    pub(super) fn shift(&mut self, step: ClockStep) {
        for (number, version) in &self.versions.clone() {
            let trained_at = step.shift(version.trained_at);
            self.versions.insert_mut(*number, ModelVersion { trained_at, ..version.clone() });
        }
    }

    fn version_mut(&mut self, version: u64) -> Result<&mut ModelVersion, Refusal> {
        self.versions.get_mut(&version).ok_or(Refusal::NoModel { version })
    }

    fn set_state(&mut self, number: u64, state: ModelState, why: &str) -> Option<ModelChange> {
        let version = self.versions.get_mut(&number)?;
        let is_withdrawn =
            version.state == ModelState::Active && matches!(state, ModelState::Shadow | ModelState::Refused);
        (version.state, version.why) = (state, beginning(why, MAX_WHY).to_owned());
        if state == ModelState::Refused {
            version.file = None;
        }
        Some(ModelChange { version: number, state, why: version.why.clone(), is_withdrawn })
    }

    /// Adds a version. Those that cannot be activated make room first, so that failed trainings leave the way back open.
    fn insert(&mut self, version: ModelVersion) {
        let unused = self.versions.values().filter(|known| !known.state.is_in_use());
        let dropped = unused.min_by_key(|known| known.can_be_activated()).map(|known| known.number);
        if let Some(number) = dropped.filter(|_| self.versions.size() >= MAX_MODEL_VERSIONS) {
            self.versions.remove_mut(&number);
        }
        self.versions.insert_mut(version.number, version);
    }
}

impl Ledger {
    #[must_use]
    pub const fn models(&self) -> &Models {
        &self.models
    }

    /// Returns the key for the digests of addresses, unless models are off or the leader has made none yet.
    #[must_use]
    pub fn model_key(&self) -> Option<[u8; 32]> {
        self.models.key.filter(|_| !self.models.is_off)
    }

    /// Returns whether other content leaves room and names for the models. Earlier releases did not reserve the names.
    #[must_use]
    pub fn has_room_for_models(&self) -> bool {
        let names = [MODEL, SHADOW_MODEL];
        self.content_count() + names.len() <= MAX_CONTENTS
            && names.iter().all(|name| self.content(name).is_none())
    }

    /// Iterates over the models that sensors have to use.
    pub fn model_contents(&self) -> impl Iterator<Item = WantedContent> {
        let used = [(MODEL, self.models.active()), (SHADOW_MODEL, self.models.on_trial())];
        used.into_iter().filter_map(|(name, version)| {
            let version = version.filter(|_| !self.models.is_off && self.has_room_for_models())?;
            let (version, (digest, size)) = (version.number, version.file?);
            Some(WantedContent { name: name.into(), content_type: MODEL.into(), version, digest, size })
        })
    }

    pub(super) fn change_models(
        &mut self,
        context: &Context<'_>,
        command: &ModelCommand,
    ) -> Result<Outcome, Refusal> {
        let models = &mut self.models;
        match command {
            ModelCommand::SetKey { key } => models.key = models.key.or(Some(*key)),
            ModelCommand::Switch { on } if models.is_off != *on => return Ok(Outcome::Unchanged),
            ModelCommand::Switch { on } => {
                (models.is_off, models.request) = (!on, None);
                self.contents.changes += 1;
            }
            ModelCommand::Train(_) | ModelCommand::Activate { .. } if models.is_off => {
                let takes = "models that are on: run `netguard-admin models on` first".to_owned();
                return Err(Refusal::BadValue { what: "this command".to_owned(), takes });
            }
            ModelCommand::Train(_) if models.request.is_some() => return Ok(Outcome::Unchanged),
            ModelCommand::Train(request) => models.request = Some(request.clone()),
            ModelCommand::Add(version) => {
                // A former leader may finish a training that its successor has made too.
                if models.request.as_ref() != Some(&version.request) || version.number != models.next_number()
                {
                    return Ok(Outcome::Unchanged);
                }
                models.request = None;
                models.insert(ModelVersion { trained_at: context.now, ..*version.clone() });
                let state = if version.file.is_some() { ModelState::Shadow } else { ModelState::Refused };
                return Ok(self.move_model(version.number, state, &version.why));
            }
            &ModelCommand::Observe { version, hours, host_hours } => {
                let shadow = &mut models.version_mut(version)?.shadow;
                (shadow.hours, shadow.host_hours) = (hours, host_hours);
            }
            &ModelCommand::SetThreshold { version, since, threshold, file } => {
                let known = models.version_mut(version)?;
                if !known.state.is_in_use() || known.shadow.since != since {
                    return Ok(Outcome::Unchanged);
                }
                (known.threshold, known.file) = (Some(threshold), Some(file));
                let (state, why) = match known.state {
                    ModelState::Shadow => (ModelState::Ready, "it has passed its shadow phase"),
                    state => (state, "it has a new threshold, since the budget changed"),
                };
                return Ok(self.move_model(version, state, why));
            }
            ModelCommand::Refuse { version, why } => {
                return Ok(self.move_model(*version, ModelState::Refused, why));
            }
            ModelCommand::Activate { version } => return self.activate_model(context, *version),
            ModelCommand::Drift(drift) => models.drift = Some(drift.clone()),
        }
        Ok(Outcome::Done)
    }

    fn activate_model(&mut self, context: &Context<'_>, number: u64) -> Result<Outcome, Refusal> {
        let version = self.models.version_mut(number)?;
        if version.state == ModelState::Active {
            return Ok(Outcome::Unchanged);
        }
        if !version.can_be_activated() {
            let takes = format!(
                "a version that has passed its shadow phase and is not refused: see `netguard-admin models show {number}`"
            );
            return Err(Refusal::BadValue { what: "an activation".to_owned(), takes });
        }
        Ok(self.move_model(number, ModelState::Active, &format!("activated by {}", context.actor)))
    }

    /// Gives a version a state, and retires the one whose place it takes.
    fn move_model(&mut self, number: u64, state: ModelState, why: &str) -> Outcome {
        let replaced = match state {
            ModelState::Active => self.models.active(),
            ModelState::Shadow => self.models.on_trial(),
            _ => None,
        };
        let mut changes = Vec::new();
        if let Some(other) = replaced.map(|version| version.number).filter(|other| *other != number) {
            let why = format!("version {number} replaced it");
            changes.extend(self.models.set_state(other, ModelState::Retired, &why));
        }
        changes.extend(self.models.set_state(number, state, why));
        self.contents.changes += 1;
        Outcome::Models(changes)
    }
}
