//! Keeps a worker running, and carries the messages to and from it.

use crate::channel::{Knowledge, Order, Report, receive_report, send_order};
use anyhow::{Context as _, bail};
use std::{
    convert::Infallible,
    io,
    net::TcpStream,
    os::fd::{AsFd as _, OwnedFd},
    process::Stdio,
    sync::Weak,
    time::Duration,
};
use tokio::{
    io::BufReader,
    net::UnixStream,
    process::Command,
    sync::{mpsc, watch},
    time::{Instant, sleep_until, timeout},
};

/// Shortest time between two starts.
const RESTART_EVERY: Duration = Duration::from_millis(500);
/// A worker reports every second. One that is silent for this time is replaced.
const MAX_SILENCE: Duration = Duration::from_secs(20);

/// An order to serve a socket, unless its session has ended meanwhile.
pub(super) type Handover = (Order, Weak<TcpStream>);

/// The supervisor's end of all its workers.
pub(super) struct Child {
    pub(super) command: fn() -> Command,
    pub(super) start: Order,
    pub(super) knowledge: watch::Receiver<Knowledge>,
    pub(super) handovers: mpsc::Receiver<Handover>,
}

impl Child {
    /// Passes on the reports of one worker after another, each followed by [`Report::Ended`].
    pub(super) async fn keep_running(mut self, reports: mpsc::Sender<Report>) {
        loop {
            let started = Instant::now();
            let Err(error) = self.run(&reports).await;
            if reports.send(Report::Ended(format!("{error:#}"))).await.is_err() {
                return;
            }
            sleep_until(started + RESTART_EVERY).await;
        }
    }

    async fn run(&mut self, reports: &mpsc::Sender<Report>) -> anyhow::Result<Infallible> {
        let ((mut orders, input), (received, output)) = (pair()?, pair()?);
        // Standard error would let the worker write into the log.
        let mut worker = (self.command)()
            .stdin(input)
            .stdout(output)
            .stderr(Stdio::null())
            .spawn()
            .context("it cannot be started")?;
        let mut received = BufReader::new(received);
        let receive = async {
            loop {
                match timeout(MAX_SILENCE, receive_report(&mut received))
                    .await
                    .ok()
                    .context("it did not answer any more")?
                {
                    Ok(Report::Ended(why)) => bail!(why),
                    Ok(report) => reports.send(report).await?,
                    Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
                        bail!(timeout(RESTART_EVERY, worker.wait()).await??)
                    }
                    Err(error) => return Err(error.into()),
                }
            }
        };
        let send = async {
            let failed = self.send(&mut orders).await;
            // The worker's last report has the better reason.
            tokio::time::sleep(RESTART_EVERY).await;
            failed
        };
        tokio::select! {
            failed = receive => failed,
            failed = send => failed,
        }
    }

    async fn send(&mut self, orders: &mut UnixStream) -> anyhow::Result<Infallible> {
        send_order(orders, &self.start, None).await?;
        self.knowledge.mark_changed();
        loop {
            tokio::select! {
                biased;
                changed = self.knowledge.changed() => {
                    changed?;
                    let order = Order::Know(Box::new(self.knowledge.borrow_and_update().clone()));
                    send_order(orders, &order, None).await?;
                }
                Some((order, socket)) = self.handovers.recv() => if let Some(socket) = socket.upgrade() {
                    send_order(orders, &order, Some(socket.as_fd())).await?;
                },
            }
        }
    }
}

/// Returns the supervisor's and the worker's end of a connection.
fn pair() -> io::Result<(UnixStream, OwnedFd)> {
    let (own, other) = std::os::unix::net::UnixStream::pair()?;
    own.set_nonblocking(true)?;
    Ok((UnixStream::from_std(own)?, other.into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_worker_that_sends_garbage_is_replaced() {
        let (_knowledge, knowledge) = watch::channel(Knowledge::default());
        let ((_handovers, handovers), (reports, mut received)) = (mpsc::channel(1), mpsc::channel(1));
        let child = Child {
            command: || Command::new("yes"),
            start: Order::Know(Box::default()),
            knowledge,
            handovers,
        };
        tokio::spawn(child.keep_running(reports));
        for _ in 0..2 {
            assert_eq!(
                received.recv().await,
                Some(Report::Ended("a message of 2030729482 bytes is too long".to_owned()))
            );
        }
    }
}
