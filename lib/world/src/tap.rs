//! Records the packets that leave an attacker's interface: their number, and when the first ones were sent.

use super::namespace::{INTERFACE, Namespace};
use anyhow::{Context, bail};
use netguard_core::time::Timestamp;
use pnet_datalink::{Channel, Config};
use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::{Duration, SystemTime},
};

/// How long a read may block before the tap checks whether it was stopped.
const READ_TIMEOUT: Duration = Duration::from_millis(50);

/// Counts the IPv4 TCP packets that leave a namespace.
#[derive(Debug)]
pub struct Tap {
    shared: Arc<Shared>,
    thread: Option<std::thread::JoinHandle<()>>,
}

#[derive(Debug)]
struct Shared {
    stop: AtomicBool,
    /// When each of the first packets was sent, in microseconds since the Unix epoch. 0 if it was not sent
    /// yet.
    sent_at: [AtomicU64; MAX_TIMESTAMPS],
    packets: AtomicU64,
}

/// Number of packets whose sending time is recorded: more than the threshold of any scan.
const MAX_TIMESTAMPS: usize = 64;

impl Tap {
    /// Starts to listen. Every packet that is sent after this function has returned is counted.
    pub fn open(namespace: &Namespace) -> anyhow::Result<Self> {
        let shared = Arc::new(Shared {
            stop: AtomicBool::new(false),
            sent_at: [const { AtomicU64::new(0) }; MAX_TIMESTAMPS],
            packets: AtomicU64::new(0),
        });
        let own_mac = namespace.within(interface)??.mac.context("the interface has no MAC address")?;
        let mut receiver = namespace.within(|| -> anyhow::Result<_> {
            let config = Config { read_timeout: Some(READ_TIMEOUT), ..Config::default() };
            match pnet_datalink::channel(&interface()?, config)? {
                Channel::Ethernet(_, receiver) => Ok(receiver),
                _ => bail!("{INTERFACE} is no Ethernet interface"),
            }
        })??;
        let thread = std::thread::Builder::new().name("tap".into()).spawn({
            let shared = shared.clone();
            move || {
                while !shared.stop.load(Ordering::Relaxed) {
                    let frame = match receiver.next() {
                        Ok(frame) => frame,
                        Err(error) if error.kind() == std::io::ErrorKind::TimedOut => continue,
                        // The interface does not exist any more.
                        Err(_) => return,
                    };
                    if is_sent_tcp(frame, own_mac) {
                        // Only this thread changes the counter.
                        let number = shared.packets.load(Ordering::Relaxed);
                        if let Some(at) = usize::try_from(number).ok().and_then(|n| shared.sent_at.get(n)) {
                            at.store(now().as_micros(), Ordering::Relaxed);
                        }
                        shared.packets.store(number + 1, Ordering::Release);
                    }
                }
            }
        })?;
        Ok(Self { shared, thread: Some(thread) })
    }

    /// Returns when the first packet was sent.
    #[must_use]
    pub fn first_packet(&self) -> Option<Timestamp> {
        self.time_of_packet(1)
    }

    /// Returns when the `number`th packet was sent, counted from 1. Only the first 64 times are recorded.
    #[must_use]
    pub fn time_of_packet(&self, number: usize) -> Option<Timestamp> {
        let at = self.shared.sent_at.get(number.checked_sub(1)?)?.load(Ordering::Acquire);
        (at > 0).then(|| Timestamp::from_micros(at))
    }

    /// Returns the number of packets sent so far.
    #[must_use]
    pub fn packets(&self) -> u64 {
        self.shared.packets.load(Ordering::Acquire)
    }
}

impl Drop for Tap {
    fn drop(&mut self) {
        self.shared.stop.store(true, Ordering::Relaxed);
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

fn interface() -> anyhow::Result<pnet_datalink::NetworkInterface> {
    pnet_datalink::interfaces()
        .into_iter()
        .find(|interface| interface.name == INTERFACE)
        .context("the namespace has no eth0")
}

/// Returns whether a frame is IPv4 with TCP and was sent from this interface. Replies arrive at the same
/// interface.
fn is_sent_tcp(frame: &[u8], own_mac: pnet_datalink::MacAddr) -> bool {
    frame.get(6..12) == Some(&own_mac.octets())
        && frame.get(12..14) == Some(&[0x08, 0x00])
        && frame.get(23) == Some(&6)
}

/// Returns the time of the machine's clock, which all processes in the world share.
#[must_use]
pub fn now() -> Timestamp {
    SystemTime::now().into()
}
