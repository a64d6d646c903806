//! Captures that are sent over an interface at full speed give the same results live as from their files.
#![allow(clippy::unwrap_used, clippy::print_stdout, reason = "a test: a panic is its report")]

use crate::world::World;
use netguard_core::evidence::Fact;
use netguard_detect::packet::LinkType;
use netguard_sensor::{
    capture::{
        CaptureFile, Frame, FrameSource, LiveError, LiveOptions, LiveSource, NextFrame, RingOptions,
        SourceKind,
    },
    pipeline::{ChecksumPolicy, Pipeline, PipelineSettings, ReplayOutput, replay},
};
use netguard_testkit::{
    network::{inside, ip},
    requirements::{has_programs, samples},
};
use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    process::Command,
    sync::atomic::{AtomicBool, Ordering},
    thread,
};

/// A live source that ends when the sender has finished and the interface is silent.
struct UntilSilent<'a> {
    source: LiveSource,
    is_sent: &'a AtomicBool,
    quiet: usize,
    frames: u64,
}

impl FrameSource for UntilSilent<'_> {
    type Error = LiveError;

    fn next(&mut self) -> Result<NextFrame<'_>, LiveError> {
        match self.source.next()? {
            NextFrame::Frame(frame) => {
                self.frames += 1;
                self.quiet = 0;
                Ok(NextFrame::Frame(frame))
            }
            NextFrame::Idle if self.quiet < 4 || !self.is_sent.load(Ordering::Relaxed) => {
                self.quiet += 1;
                Ok(NextFrame::Idle)
            }
            NextFrame::Idle | NextFrame::End => Ok(NextFrame::End),
        }
    }

    fn dropped(&mut self) -> Option<u64> {
        self.source.dropped()
    }
}

/// Results without times: packets and bytes of each flow, and handshakes of each subject.
type Outcome = BTreeMap<String, (u64, u64)>;

fn outcome<S: FrameSource>(source: &mut S) -> Outcome
where
    S::Error: std::fmt::Debug,
{
    let settings = PipelineSettings {
        flow_events: true,
        // Some checksums are written again on the way through an interface.
        checksums: ChecksumPolicy::Ignore,
        ..PipelineSettings::replay()
    };
    let (mut pipeline, mut seen) = (Pipeline::new(settings), Outcome::new());
    replay(source, &mut pipeline, |output| match output {
        ReplayOutput::Flow(flow) => {
            let (packets, bytes) = (
                flow.to_server.packets + flow.to_client.packets,
                flow.to_server.bytes + flow.to_client.bytes,
            );
            let entry = seen.entry(format!("flow {:?}", flow.flow)).or_default();
            *entry = (entry.0 + packets, entry.1 + bytes);
        }
        ReplayOutput::Evidence(_, record) => {
            // Only what does not depend on time: for example, the load of a host is high only at full speed.
            let handshakes = record.counters.get(Fact::Handshake);
            if handshakes > 0 {
                seen.entry(format!("handshakes of {}", record.subject)).or_default().0 += handshakes;
            }
        }
        ReplayOutput::Transaction(_) => {}
    })
    .unwrap();
    seen
}

fn count(path: &Path, mut wanted: impl FnMut(&Frame<'_>) -> bool) -> Option<u64> {
    let (mut file, mut count) = (CaptureFile::open(path).ok()?, 0);
    loop {
        match file.next() {
            Ok(NextFrame::Frame(frame)) if wanted(&frame) => count += 1,
            Ok(NextFrame::End) => return Some(count),
            _ => return None,
        }
    }
}

/// Returns captures of complete Ethernet frames that an interface accepts.
fn captures(samples: &Path) -> Vec<PathBuf> {
    [
        "attack/ef_TCP_CONNECT_SCAN.pcap",
        "attack/zeek_ssh_sshguess.pcap",
        "attack/cs_synscan.pcapng",
        "benign/ndpi_ftp.pcap",
        "benign/ndpi_imap.pcap",
    ]
    .iter()
    .map(|name| samples.join(name))
    .filter(|path| path.exists())
    .filter(|path| {
        let fits = |frame: &Frame<'_>| {
            frame.link == LinkType::Ethernet
                && (14..9_000).contains(&frame.bytes.len())
                && frame.bytes.len() == frame.wire_length as usize
        };
        count(path, fits).is_some()
    })
    .collect()
}

#[test]
fn a_capture_sent_at_full_speed_gives_the_same_results_as_its_file() {
    let Some(world) = World::make("replay") else { return };
    if !has_programs(&["tcpreplay"]) {
        return;
    }
    // Nothing but the sender sends, and nobody answers.
    for namespace in [&world.outside, &world.host] {
        inside(namespace, || fs::write("/proc/sys/net/ipv6/conf/all/disable_ipv6", "1").unwrap());
        ip(namespace, "addr flush dev eth0\nlink set eth0 mtu 9000\nlink set eth0 arp off");
    }
    let Some(samples) = samples("pcap") else { return };
    let captures = captures(&samples);
    assert!(captures.len() >= 3, "only {captures:?}");
    for path in captures {
        let sent = count(&path, |_| true).unwrap();
        let ring = RingOptions { bytes: 64 << 20, snap_length: 9_100, ..RingOptions::default() };
        let options = LiveOptions { source: SourceKind::Ring, ring };
        let source = inside(&world.host, || LiveSource::open("eth0", &options, &[], None)).unwrap();
        let is_sent = AtomicBool::new(false);
        let mut live = UntilSilent { source, is_sent: &is_sent, quiet: 0, frames: 0 };
        let seen = thread::scope(|scope| {
            let sender = scope.spawn(|| {
                let sender = Command::new("ip")
                    .args(["netns", "exec", &world.outside, "tcpreplay", "--topspeed", "-q", "-i", "eth0"])
                    .arg(&path)
                    .output();
                is_sent.store(true, Ordering::Relaxed);
                sender.unwrap()
            });
            let seen = outcome(&mut live);
            let sender = sender.join().unwrap();
            assert!(sender.status.success(), "{}", String::from_utf8_lossy(&sender.stderr));
            seen
        });
        let name = path.file_name().unwrap().display();
        assert_eq!((live.frames, live.dropped()), (sent, Some(0)), "{name}");
        let from_file = outcome(&mut CaptureFile::open(&path).unwrap());
        assert!(!from_file.is_empty());
        for (key, figures) in &from_file {
            assert_eq!(seen.get(key), Some(figures), "{key} in {name}");
        }
        assert_eq!(seen.len(), from_file.len(), "{name}");
        println!("{name}: {sent} packets, {} facts", seen.len());
    }
}
