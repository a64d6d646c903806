//! The answer to a request with many blocks.

use netguard_proto::v1::ImportResponse;
use schemars::JsonSchema;
use serde::Serialize;

/// The number of prefixes with each result.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct Imported {
    made: u32,
    prolonged: u32,
    unchanged: u32,
    refused: Vec<RefusedPrefix>,
    revision: u64,
}

#[derive(Debug, Serialize, JsonSchema)]
struct RefusedPrefix {
    /// Its position in `prefixes`, from 0.
    index: u32,
    why: String,
}

impl From<ImportResponse> for Imported {
    fn from(ImportResponse { made, prolonged, unchanged, refused, revision, .. }: ImportResponse) -> Self {
        let refused = refused.into_iter().map(|it| RefusedPrefix { index: it.place, why: it.why }).collect();
        Self { made, prolonged, unchanged, refused, revision }
    }
}
