//! Captures the packets of one request.

use super::pcapng;
use crate::capture::{CaptureOptions, FrameSource as _, Interface, LiveSource, Matcher};
use anyhow::Context as _;
use netguard_proto::v1::{PacketsChunk, PacketsEnd, SavePacketsRequest};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use std::time::{Duration, Instant};
use tokio::sync::mpsc;

/// The limits of `capture.proto`.
const MAX_SECONDS: u32 = 300;
const MAX_BYTES: u32 = 64 << 20;
const MAX_FILTER_BYTES: usize = 512;
const CHUNK_BYTES: usize = 64 << 10;
/// Size of all rings together, but each has at least 256 KiB.
const RING_BYTES: usize = 8 << 20;
/// A packet that segmentation offload has joined.
const SNAP_LENGTH: u32 = 65_550;
/// The longest wait for packets, after which the time and the pause are checked.
const IDLE: Timespec = Timespec { tv_sec: 0, tv_nsec: 20_000_000 };
const PAUSED: &str = "its capture is paused: `netguard capture start` resumes it";

pub(super) struct Recording {
    options: CaptureOptions,
    /// The kernel applies the filter of the request, and the matcher that of this host.
    sources: Vec<(LiveSource, Matcher)>,
    until: Instant,
    bytes_left: usize,
    unsent: Vec<u8>,
    end: PacketsEnd,
}

impl Recording {
    pub(super) fn open(
        options: CaptureOptions,
        names: &[String],
        request: &SavePacketsRequest,
    ) -> anyhow::Result<Self> {
        anyhow::ensure!(!options.pause.is_active(), PAUSED);
        anyhow::ensure!(!names.is_empty(), "it captures on no interface");
        anyhow::ensure!(request.filter.len() <= MAX_FILTER_BYTES, "the filter is longer than 512 bytes");
        let mut live = options.live.clone();
        live.ring.filter = request.filter.parse().context("the filter is invalid")?;
        (live.ring.bytes, live.ring.snap_length) = (RING_BYTES / names.len(), SNAP_LENGTH);
        let coordinators = options.coordinators.borrow().clone();
        let (mut sources, mut unsent) = (Vec::new(), pcapng::section());
        for interface in names.iter().filter_map(|name| Interface::look_up(name).ok()) {
            let own_filter = Matcher::new(&options.live.ring.filter, interface.link, &[])?;
            sources.push((LiveSource::open(&interface.name, &live, &coordinators, None)?, own_filter));
            unsent.extend(pcapng::interface(&interface));
        }
        let bytes_left = (request.max_bytes.min(MAX_BYTES) as usize).checked_sub(unsent.len());
        let bytes_left = bytes_left.context("the size is too small for the header of the file")?;
        let seconds = request.seconds.min(MAX_SECONDS);
        tracing::info!(filter = ?request.filter, seconds, "saving packets for an owner");
        let until = Instant::now() + Duration::from_secs(seconds.into());
        Ok(Self { options, sources, until, bytes_left, unsent, end: PacketsEnd::default() })
    }

    /// Sends the file.
    ///
    /// Errors: the capture was paused, an interface failed, or nobody receives the chunks any more.
    pub(super) fn run(mut self, chunks: &mpsc::Sender<PacketsChunk>) -> anyhow::Result<PacketsEnd> {
        self.send(chunks)?;
        while !self.end.full && Instant::now() < self.until && !chunks.is_closed() {
            anyhow::ensure!(!self.options.pause.is_active(), PAUSED);
            if !self.read()? {
                self.send(chunks)?;
                self.wait();
            } else if self.unsent.len() >= CHUNK_BYTES {
                self.send(chunks)?;
            }
        }
        self.end.dropped = self.sources.drain(..).filter_map(|(mut source, _)| source.dropped()).sum();
        self.send(chunks)?;
        Ok(self.end)
    }

    /// Reads a block of each ring. Returns whether there was any.
    fn read(&mut self) -> anyhow::Result<bool> {
        if self.options.coordinators.has_changed().unwrap_or(false) {
            let moved = self.options.coordinators.borrow_and_update().clone();
            self.sources.iter_mut().try_for_each(|(source, _)| source.exclude_coordinators(&moved))?;
        }
        let mut has_frames = false;
        for (number, (source, own_filter)) in (0..).zip(&mut self.sources) {
            let Some(frames) = source.ready_frames()? else { continue };
            has_frames = true;
            for frame in frames.filter(|frame| own_filter.matches(frame)) {
                let block = pcapng::packet(number, &frame);
                if block.len() > self.bytes_left {
                    self.end.full = true;
                    return Ok(true);
                }
                self.bytes_left -= block.len();
                self.end.packets += 1;
                self.unsent.extend(block);
            }
        }
        Ok(has_frames)
    }

    fn wait(&self) {
        // An interface that went down ends each wait at once, until its error is taken.
        self.sources.iter().for_each(|(source, _)| drop(source.check()));
        let rings = self.sources.iter().filter_map(|(source, _)| source.poll_descriptor());
        let mut waiting: Vec<_> = rings.map(|ring| PollFd::from_borrowed_fd(ring, PollFlags::IN)).collect();
        let _ = poll(&mut waiting, Some(&IDLE));
    }

    fn send(&mut self, chunks: &mpsc::Sender<PacketsChunk>) -> anyhow::Result<()> {
        for data in std::mem::take(&mut self.unsent).chunks(CHUNK_BYTES) {
            chunks.blocking_send(PacketsChunk { data: data.to_vec(), ..PacketsChunk::default() })?;
        }
        Ok(())
    }
}
