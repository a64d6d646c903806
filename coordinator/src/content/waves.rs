//! Announces new content to a few sensors at a time. Each one that has fetched it makes room for the next.
//!
//! Invariants: sensors get their turns in the order in which they began to wait, however often the content changes;
//! canaries and removals do not wait; a sensor that never answers loses its place.

use super::{ContentRevision, MAX_READERS};
use netguard_core::content::UsedContent;
use netguard_proto::v1::{WantedContent, WantedContents};
use std::{future::pending, pin::Pin, sync::Arc, time::Duration};
use tokio::{
    sync::{AcquireError, OwnedSemaphorePermit, Semaphore, watch},
    time::{Instant, sleep_until},
};

/// Sensors of one coordinator that fetch at a time. The other readers are canaries and coordinators.
pub(super) const PLACES: usize = MAX_READERS * 3 / 4;
/// Each fetch needs a handshake. This allows about 100 a second.
const MIN_TURN: Duration = Duration::from_millis(500);
/// A turn ends after this time, and one more second for each MiB.
const MAX_TURN: Duration = Duration::from_secs(10);

/// What a sensor has to use now.
pub(super) struct Assignment {
    pub(super) wanted: WantedContents,
    pub(super) is_canary: bool,
}

type Assign = Box<dyn Fn() -> Option<Assignment> + Send + Sync>;

enum Turn {
    None,
    Waiting(Pin<Box<dyn Future<Output = Result<OwnedSemaphorePermit, AcquireError>> + Send + Sync>>),
    Fetching { _place: OwnedSemaphorePermit, began: Instant, until: Instant },
}

/// The instructions about content for one sensor's stream.
pub(crate) struct Announcer {
    assign: Assign,
    places: Arc<Semaphore>,
    revision: watch::Receiver<ContentRevision>,
    announced: Option<WantedContents>,
    /// A sensor that lacked nothing, such as one that has only reconnected, ends its turn at once.
    has_lacked_content: bool,
    turn: Turn,
}

impl Announcer {
    pub(super) fn new(
        assign: Assign,
        places: Arc<Semaphore>,
        mut revision: watch::Receiver<ContentRevision>,
    ) -> Self {
        revision.mark_changed();
        Self { assign, places, revision, announced: None, has_lacked_content: false, turn: Turn::None }
    }

    /// Waits for the next instruction. The future may be dropped and created again.
    pub(crate) async fn next(&mut self) -> WantedContents {
        loop {
            tokio::select! {
                biased;
                () = self.turn.advance() => {}
                Ok(()) = self.revision.changed() => {}
            }
            if let Some(instruction) = self.due_instruction() {
                self.announced = Some(instruction.clone());
                return instruction;
            }
        }
    }

    /// Ends the turn once the sensor uses all that was announced, or has found that it cannot.
    pub(crate) fn reported(&mut self, used: &[UsedContent]) {
        let (Turn::Fetching { began, until, .. }, Some(announced)) = (&mut self.turn, &self.announced) else {
            return;
        };
        let is_settled = |wanted: &WantedContent| {
            used.iter().any(|used| used.name == wanted.name && used.wanted == wanted.version)
        };
        if !announced.contents.iter().all(is_settled) {
            self.has_lacked_content = true;
        } else if self.has_lacked_content {
            *until = *began + MIN_TURN;
        } else {
            self.turn = Turn::None;
        }
    }

    fn due_instruction(&mut self) -> Option<WantedContents> {
        let Assignment { wanted, is_canary } = (self.assign)()?;
        if self.announced.as_ref() == Some(&wanted) {
            return None;
        }
        let known = self.announced.as_ref().map_or(&[][..], |announced| &announced.contents);
        let new_bytes: u64 =
            wanted.contents.iter().filter(|item| !known.contains(item)).map(|item| item.size).sum();
        match &mut self.turn {
            Turn::Fetching { began, until, .. } => {
                *until = (*until).max(*began + MAX_TURN + Duration::from_secs(new_bytes >> 20));
                return Some(wanted);
            }
            _ if new_bytes == 0 || is_canary => {
                self.turn = Turn::None;
                return Some(wanted);
            }
            Turn::None => self.turn = Turn::Waiting(Box::pin(self.places.clone().acquire_owned())),
            Turn::Waiting(_) => {}
        }
        let mut kept = self.announced.clone()?;
        kept.contents.retain(|item| wanted.contents.iter().any(|wanted| wanted.name == item.name));
        (kept.contents.len() < known.len()).then_some(kept)
    }
}

impl Turn {
    async fn advance(&mut self) {
        *self = match self {
            Self::None => pending().await,
            Self::Waiting(place) => {
                let Ok(place) = place.await else { return pending().await };
                Self::Fetching { _place: place, began: Instant::now(), until: Instant::now() }
            }
            Self::Fetching { until, .. } => {
                sleep_until(*until).await;
                Self::None
            }
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::timeout;

    /// Has one place.
    struct Cluster {
        wanted: watch::Sender<WantedContents>,
        revision: watch::Sender<ContentRevision>,
        places: Arc<Semaphore>,
    }

    impl Cluster {
        fn with(contents: &[(&str, u64)]) -> Self {
            let cluster = Self {
                wanted: watch::Sender::default(),
                revision: watch::Sender::default(),
                places: Arc::new(Semaphore::new(1)),
            };
            cluster.set(contents);
            cluster
        }

        fn set(&self, contents: &[(&str, u64)]) {
            let item = |&(name, version): &(&str, u64)| WantedContent {
                name: name.into(),
                version,
                size: 100,
                ..Default::default()
            };
            self.wanted.send_modify(|wanted| wanted.contents = contents.iter().map(item).collect());
            self.revision.send_modify(|revision| revision.changes += 1);
        }

        fn sensor(&self, is_canary: bool) -> Announcer {
            let wanted = self.wanted.subscribe();
            let assign = move || Some(Assignment { wanted: wanted.borrow().clone(), is_canary });
            Announcer::new(Box::new(assign), self.places.clone(), self.revision.subscribe())
        }
    }

    async fn versions(sensor: &mut Announcer) -> Option<Vec<u64>> {
        let instruction = timeout(MIN_TURN * 2, sensor.next()).await.ok()?;
        Some(instruction.contents.iter().map(|item| item.version).collect())
    }

    fn uses(name: &str, version: u64) -> UsedContent {
        UsedContent { name: name.into(), version, wanted: version, ..UsedContent::default() }
    }

    #[tokio::test(start_paused = true)]
    async fn sensors_fetch_in_turn_and_get_the_newest_version() {
        let cluster = Cluster::with(&[("feed", 1)]);
        let [mut first, mut second, mut third] = [false; 3].map(|is_canary| cluster.sensor(is_canary));
        assert_eq!(versions(&mut first).await, Some(vec![1]));
        first.reported(&[]);
        assert_eq!((versions(&mut second).await, versions(&mut third).await), (None, None));
        first.reported(&[uses("feed", 1)]);
        cluster.set(&[("feed", 2)]);
        assert_eq!((versions(&mut first).await, versions(&mut third).await), (None, None));
        assert_eq!(versions(&mut second).await, Some(vec![2]));
        // The second never answers, and the third disconnects.
        assert!(timeout(MAX_TURN * 2, second.next()).await.is_err());
        assert_eq!(versions(&mut third).await, Some(vec![2]));
        drop(third);
        assert_eq!(versions(&mut first).await, Some(vec![2]));
    }

    #[tokio::test(start_paused = true)]
    async fn canaries_and_removals_do_not_wait() {
        let cluster = Cluster::with(&[("feed", 1), ("pack", 7)]);
        let (mut sensor, mut slow) = (cluster.sensor(false), cluster.sensor(false));
        assert_eq!(versions(&mut sensor).await, Some(vec![1, 7]));
        sensor.reported(&[uses("feed", 1), uses("pack", 7)]);
        assert_eq!(versions(&mut slow).await, Some(vec![1, 7]));
        cluster.set(&[("feed", 2)]);
        assert_eq!(versions(&mut cluster.sensor(true)).await, Some(vec![2]));
        assert_eq!((versions(&mut sensor).await, versions(&mut sensor).await), (Some(vec![1]), None));
    }
}
