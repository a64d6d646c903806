//! Runs Raft on Tokio with longer timeouts for answers, and without ticks while a node is the only member.
//!
//! openraft takes the heartbeat interval as the timeout of an append, and the shortest election timeout as that of a
//! vote. With a latency of 150 ms each way and a disk that syncs in half a second, both would have to be seconds long,
//! and a dead leader would be noticed just as late. So this runtime prolongs the timeouts of answers only.

use super::types::ClusterView;
use openraft::{AsyncRuntime, OptionalSend, TokioRuntime};
use std::{future::Future, pin::Pin, time::Duration};
use tokio::sync::watch;

/// Factor by which the timeouts of openraft are prolonged: to 1 s for an append and 2.5 s for a vote, by default.
pub(super) const TIMEOUT_FACTOR: u32 = 5;

tokio::task_local! {
    /// The view of the node to which a task of openraft belongs. The runtime's functions have no `self` to hold it.
    pub(super) static CLUSTER: Option<watch::Receiver<ClusterView>>;
}

fn cluster() -> Option<watch::Receiver<ClusterView>> {
    CLUSTER.try_with(Clone::clone).ok().flatten()
}

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct PatientRuntime;

type Tokio = TokioRuntime;

impl AsyncRuntime for PatientRuntime {
    type JoinError = <Tokio as AsyncRuntime>::JoinError;
    type JoinHandle<T: OptionalSend + 'static> = <Tokio as AsyncRuntime>::JoinHandle<T>;
    type Sleep = Pin<Box<dyn Future<Output = ()> + Send + Sync>>;
    type Instant = <Tokio as AsyncRuntime>::Instant;
    type TimeoutError = <Tokio as AsyncRuntime>::TimeoutError;
    type Timeout<R, T: Future<Output = R> + OptionalSend> = <Tokio as AsyncRuntime>::Timeout<R, T>;
    type ThreadLocalRng = <Tokio as AsyncRuntime>::ThreadLocalRng;
    type OneshotSender<T: OptionalSend> = <Tokio as AsyncRuntime>::OneshotSender<T>;
    type OneshotReceiverError = <Tokio as AsyncRuntime>::OneshotReceiverError;
    type OneshotReceiver<T: OptionalSend> = <Tokio as AsyncRuntime>::OneshotReceiver<T>;

    fn spawn<T>(future: T) -> Self::JoinHandle<T::Output>
    where
        T: Future + OptionalSend + 'static,
        T::Output: OptionalSend + 'static,
    {
        Tokio::spawn(CLUSTER.scope(cluster(), future))
    }

    fn sleep(duration: Duration) -> Self::Sleep {
        Box::pin(Tokio::sleep(duration))
    }

    /// Only the ticks of openraft call this, which cause heartbeats and elections.
    fn sleep_until(deadline: Self::Instant) -> Self::Sleep {
        let cluster = cluster();
        Box::pin(async move {
            Tokio::sleep_until(deadline).await;
            if let Some(mut cluster) = cluster {
                // Without a sender, nothing is known about the members, and the ticks go on.
                let _ = cluster.wait_for(|view| !view.leads_alone()).await;
            }
        })
    }

    fn timeout<R, F: Future<Output = R> + OptionalSend>(
        duration: Duration,
        future: F,
    ) -> Self::Timeout<R, F> {
        Tokio::timeout(duration * TIMEOUT_FACTOR, future)
    }

    fn timeout_at<R, F: Future<Output = R> + OptionalSend>(
        deadline: Self::Instant,
        future: F,
    ) -> Self::Timeout<R, F> {
        Tokio::timeout_at(deadline, future)
    }

    fn is_panic(error: &Self::JoinError) -> bool {
        Tokio::is_panic(error)
    }

    fn thread_rng() -> Self::ThreadLocalRng {
        Tokio::thread_rng()
    }

    fn oneshot<T>() -> (Self::OneshotSender<T>, Self::OneshotReceiver<T>)
    where
        T: OptionalSend,
    {
        Tokio::oneshot()
    }
}
