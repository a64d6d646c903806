//! Follows what the cluster says about single addresses: which are blocked, and whose standing is to be erased.

use netguard_core::time::Timestamp;
use netguard_detect::logins::SharedLogins;
use netguard_proto::{convert, v1::StandingInstruction};
use std::{
    collections::BTreeSet,
    net::IpAddr,
    sync::{Arc, PoisonError, RwLock},
};
use tokio::sync::watch;

/// The latest blocked addresses. Answers to them are reported, so that the coordinator notices a block without effect.
#[derive(Debug, Clone, Default)]
pub struct BlockedSources(Arc<RwLock<BTreeSet<IpAddr>>>);

impl BlockedSources {
    pub(crate) fn contains(&self, source: IpAddr) -> bool {
        self.0.read().unwrap_or_else(PoisonError::into_inner).contains(&source)
    }
}

/// Carries out each instruction. The stored standing must have been loaded.
pub(crate) async fn follow(
    mut instructions: watch::Receiver<StandingInstruction>,
    blocked: BlockedSources,
    history: Option<SharedLogins>,
) {
    while instructions.changed().await.is_ok() {
        let instruction = instructions.borrow_and_update().clone();
        let address = |bytes: &[u8]| convert::address("standing.address", bytes).ok();
        let sources = instruction.blocked.iter().filter_map(|it| address(it)).collect();
        *blocked.0.write().unwrap_or_else(PoisonError::into_inner) = sources;
        let requests: Vec<_> = instruction
            .forgotten
            .iter()
            .filter_map(|it| Some((address(&it.address)?, Timestamp::from_micros(it.at))))
            .collect();
        history.iter().for_each(|history| history.lock().standings.forget(&requests));
    }
}
