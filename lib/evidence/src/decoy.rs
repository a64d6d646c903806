//! Gives a decoy its instructions, and reports its state.

use netguard_proto::v1;
use std::future::pending;
use tokio::sync::watch;

/// The channels between a decoy and its uplink.
#[derive(Debug)]
pub struct DecoyLink {
    /// The last instruction of a coordinator.
    pub instruction: watch::Sender<Option<v1::DecoyInstruction>>,
    /// Sent after each instruction, and after each change.
    pub report: watch::Receiver<v1::DecoyReport>,
}

impl DecoyLink {
    /// Waits until the report changes.
    pub(crate) async fn changed(link: &mut Option<Self>) {
        if let Some(link) = link
            && link.report.changed().await.is_ok()
        {
            return;
        }
        pending().await
    }
}
