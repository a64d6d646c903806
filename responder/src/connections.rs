//! Samples this host's TCP connections every few seconds.
//!
//! Invariant: the sampling uses a limited part of one CPU, however many connections there are, since a slow
//! sample is followed by a longer pause.

pub(crate) mod diag;
mod known_peers_file;

use crate::{clock::now, decoys::DecoySockets};
use diag::SocketDiagnosis;
pub(crate) use known_peers_file::KnownPeersFile;
use netguard_core::{
    known_peers::{ConnectionSample, MAX_CONNECTIONS},
    time::Timestamp,
};
use netguard_daemon::ticks;
use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};
use tokio::sync::mpsc;

/// Minimum pause between two samples.
const SAMPLE_EVERY: Duration = Duration::from_secs(2);
/// The pause if no connection has lasted from one sample to the next, so that none can be that of a known peer.
const SAMPLE_IDLE_EVERY: Duration = Duration::from_secs(10);
/// A sample may take at most one part in this many of the time.
const MAX_SHARE: u32 = 50;

/// The connections at a time, or why they could not be read.
pub(crate) type Sample = Result<(Timestamp, Vec<ConnectionSample>), String>;

/// Samples the connections in the network namespace of the calling thread until the receiver is closed. Ends
/// if the kernel refuses the requests from the start.
pub(crate) fn start_sampling(
    decoys: DecoySockets,
) -> (impl Future<Output = ()> + Send, mpsc::Receiver<Sample>) {
    let (samples, taken) = mpsc::channel(1);
    let opened = SocketDiagnosis::open(decoys);
    let looking = async move {
        let mut diag = match opened {
            Ok(diag) => diag,
            Err(error) => {
                let _ =
                    samples.send(Err(format!("no socket for the kernel's connection data: {error}"))).await;
                return;
            }
        };
        let mut earlier: BTreeSet<u64> = BTreeSet::new();
        loop {
            let sampled = tokio::task::spawn_blocking(move || {
                let began = Instant::now();
                let found = diag.established(MAX_CONNECTIONS);
                (diag, found, began.elapsed())
            });
            let Ok((returned, found, took)) = sampled.await else { return };
            diag = returned;
            let open: BTreeSet<u64> = found.iter().flatten().map(|connection| connection.cookie).collect();
            let pause = if open.is_disjoint(&earlier) { SAMPLE_IDLE_EVERY } else { SAMPLE_EVERY };
            earlier = open;
            let sample = found.map(|found| (now(), found)).map_err(|error| {
                format!("the kernel refuses to list connections ({error}): is the module tcp_diag loaded?")
            });
            if samples.send(sample).await.is_err() {
                return;
            }
            ticks::pause(pause.max(took * MAX_SHARE)).await;
        }
    };
    (looking, taken)
}
