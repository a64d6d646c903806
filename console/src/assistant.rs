//! The assistant: a language model that answers questions about the cluster.
//!
//! Invariants:
//! * It changes nothing. Its tools read, with the rights of the person who asks, and one prepares the preview of a change.
//! * It gets no text that an attacker can choose: a reference stands in its place, and people see the text beside the answer.
//! * What it answers is shown as text, in which only the console makes links.

mod answer;
mod ask;
mod budget;
mod chat;
mod conversation;
mod facts;
pub mod hostile;
mod model;
mod page;
mod references;
mod state;
#[cfg(test)]
mod tests;
mod tools;
mod vocabulary;

pub(crate) use facts::FactReader;
pub(crate) use tools::{Outcome, Tool};

use crate::{config::AssistantConfig, state::Console};
use axum::{Extension, Router, routing::get};
use budget::Budget;
use model::Model;
use std::{sync::Arc, time::Duration};

/// Longest wait for an answer, including all tools that the model calls.
const TIME_LIMIT: Duration = Duration::from_secs(60);

/// The model that the settings name, and what people have asked it. Clones share both.
#[derive(Debug, Clone)]
pub(crate) struct Assistant {
    model: Arc<Model>,
    budget: Arc<Budget>,
    time_limit: Duration,
}

impl Assistant {
    /// Errors: a setting cannot be used.
    pub(crate) fn new(config: &AssistantConfig) -> anyhow::Result<Self> {
        let model = Arc::new(Model::new(config, TIME_LIMIT)?);
        Ok(Self { model, budget: Arc::default(), time_limit: TIME_LIMIT })
    }
}

/// Returns the routes, to which a request gets with its whole body.
pub(crate) fn routes(assistant: Assistant) -> Router<Console> {
    Router::new().route("/ui/ask", get(page::begin).post(page::answer)).layer(Extension(assistant))
}
