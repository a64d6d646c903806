//! Confirms evidence to its senders when the cluster has it.

use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::oneshot;

/// The receipt of an update. Each of its portions has a clone.
#[derive(Debug, Clone)]
pub(crate) struct SharedReceipt(Arc<Mutex<Option<oneshot::Sender<()>>>>);

impl SharedReceipt {
    pub(crate) fn new(receipt: oneshot::Sender<()>) -> Self {
        Self(Arc::new(Mutex::new(Some(receipt))))
    }

    /// Notifies the sender if this is the last clone, and none has failed.
    pub(crate) fn confirm(self) {
        if let Some(Ok(Some(receipt))) = Arc::into_inner(self.0).map(Mutex::into_inner) {
            // An error means that the sender no longer waits.
            let _ = receipt.send(());
        }
    }

    pub(crate) fn fail(self) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).take();
    }
}
