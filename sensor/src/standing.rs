//! Follows what the cluster says about single addresses: which are blocked, and whose standing and lines are to be erased.

use crate::logs::KeptLines;
use netguard_core::time::Timestamp;
use netguard_detect::logins::SharedLogins;
use netguard_evidence::now;
use netguard_proto::{convert, v1::StandingInstruction};
use std::{
    collections::BTreeSet,
    net::IpAddr,
    sync::{Arc, PoisonError, RwLock},
    time::Duration,
};
use tokio::{sync::watch, task::spawn_blocking, time::sleep};

const EXPIRE_EVERY: Duration = Duration::from_secs(3_600);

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
    kept: KeptLines,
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
        let kept = kept.clone();
        // An error is a panic, which was logged.
        let _ = spawn_blocking(move || kept.forget(&requests, now())).await;
    }
}

/// Erases the kept lines that have become too old, also without a coordinator, and if no logs are read any more.
pub(crate) async fn expire_lines(kept: KeptLines) {
    loop {
        let kept = kept.clone();
        let _ = spawn_blocking(move || kept.expire(now())).await;
        sleep(EXPIRE_EVERY).await;
    }
}
