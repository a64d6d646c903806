//! What all handlers of requests share.

use crate::{
    budget::Budgets, cluster::Cluster, config::ConsoleConfig, live::Changes, metrics::ConsoleMetrics,
};
use std::sync::Arc;
use tokio_util::sync::CancellationToken;

/// The console, as axum's state. Clones share everything.
#[derive(Debug, Clone)]
pub struct Console {
    pub cluster: Cluster,
    pub config: Arc<ConsoleConfig>,
    /// The address that people open, without a `/` at its end. Empty if it is not known.
    pub public_url: Arc<str>,
    pub(crate) metrics: ConsoleMetrics,
    pub(crate) changes: Changes,
    pub(crate) budgets: Budgets,
    /// Cancelled when the console stops.
    pub(crate) stop: CancellationToken,
}
