//! Provides generated traffic to the sensor in the same way as a capture file.

use crate::traffic::{SentFrame, Traffic, Visibility};
use netguard_detect::packet::LinkType;
use netguard_sensor::capture::{Checksum, Frame, FrameSource, NextFrame};
use std::convert::Infallible;

/// A direction in which packets travel.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Direction {
    /// From outside to the fleet; between two of its hosts, to the one with the higher number.
    Inbound,
    /// The opposite.
    Outbound,
}

/// The part of the traffic that is visible at one point of the network.
pub(super) struct Capture<'a> {
    pub(super) traffic: &'a mut Traffic,
    /// The only direction that is captured, if it is not both.
    direction: Option<Direction>,
    current: Option<SentFrame>,
}

impl<'a> Capture<'a> {
    pub(super) fn new(traffic: &'a mut Traffic, direction: Option<Direction>) -> Self {
        Self { traffic, direction, current: None }
    }

    /// Whether a frame is captured. Frames between two hosts outside of the fleet always are.
    fn contains(&self, sent: &SentFrame) -> bool {
        match (self.direction, sent.visibility) {
            (Some(Direction::Inbound), Visibility::AtEndpoints([from, to])) => from <= to,
            (Some(Direction::Outbound), Visibility::AtEndpoints([from, to])) => from >= to,
            (None, _) | (_, Visibility::ToAll) => true,
        }
    }

    /// Returns the next visible frame, or `None` at the end.
    pub(super) fn advance(&mut self) -> Option<&SentFrame> {
        loop {
            let sent = self.traffic.next()?;
            if self.contains(&sent) {
                return Some(self.current.insert(sent));
            }
        }
    }
}

impl FrameSource for Capture<'_> {
    type Error = Infallible;

    fn next(&mut self) -> Result<NextFrame<'_>, Infallible> {
        Ok(self.advance().map_or(NextFrame::End, |sent| NextFrame::Frame(frame(sent))))
    }

    fn dropped(&mut self) -> Option<u64> {
        None
    }
}

/// The network interface completes the checksums.
fn frame(sent: &SentFrame) -> Frame<'_> {
    let mut frame = Frame::new(sent.at, LinkType::Ethernet, &sent.bytes, sent.wire_length());
    frame.checksum = Checksum::Trusted;
    frame
}
