//! What a person has seen in a dialog. The form carries it, sealed.

use super::{dialog::Parameters, outcome::Outcome};
use crate::{
    change::Change,
    problem::Problem,
    session::{
        Visitor,
        seal::{SealError, Sealed},
    },
};
use base64::{Engine as _, prelude::BASE64_URL_SAFE_NO_PAD};
use maud::Html;
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};

const PURPOSE: &str = "preview";

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Seen {
    /// The id with which the change takes effect once, however often the form is sent.
    pub(super) request: u128,
    /// The digest of the values that were previewed.
    pub(super) fields: String,
    /// The version of the policy that the change replaces, or 0.
    pub(super) policy_version: u64,
    /// One for each subject.
    pub(super) outcomes: Vec<SeenOutcome>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct SeenOutcome {
    pub(super) fingerprint: String,
    pub(super) has_effect: bool,
    /// What people call the subject, and the change that takes this one back. Afterwards, the cluster knows neither.
    pub(super) name: String,
    pub(super) undo: Option<Change>,
}

pub(super) fn digest_of(text: &str) -> String {
    BASE64_URL_SAFE_NO_PAD.encode(digest(&SHA256, text.as_bytes()))
}

impl Seen {
    /// Returns the hidden fields that carry it.
    pub(super) fn seal(&self, visitor: &Visitor) -> Result<Html, Problem> {
        let about = serde_json::to_string(self).map_err(|error| Problem::Failed(error.to_string()))?;
        Ok(Sealed::new(&visitor.credential, PURPOSE, &about, visitor.console.cluster.now()).fields())
    }

    /// Returns what a form carries, and whether it is too old. `None`: it has no seal.
    pub(super) fn open(visitor: &Visitor, parameters: &Parameters) -> Result<Option<(Self, bool)>, Problem> {
        if parameters.get("seal").is_empty() {
            return Ok(None);
        }
        let sealed: Sealed = parameters.parse(|_| true).map_err(|_| Problem::ForeignForm)?;
        let (about, has_expired) =
            match sealed.open(&visitor.credential, PURPOSE, visitor.console.cluster.now()) {
                Ok(about) => (about, false),
                Err(SealError::Expired(about)) => (about, true),
                Err(SealError::Changed) => return Err(Problem::ForeignForm),
            };
        Ok(Some((serde_json::from_str(&about).map_err(|_| Problem::ForeignForm)?, has_expired)))
    }

    pub(super) fn has_effect(&self) -> bool {
        self.outcomes.iter().any(|outcome| outcome.has_effect)
    }

    pub(super) fn has_outcomes(&self, outcomes: &[Outcome]) -> bool {
        self.outcomes
            .iter()
            .map(|seen| seen.fingerprint.clone())
            .eq(outcomes.iter().map(Outcome::fingerprint))
    }
}
