//! Applies a filter to a source of frames. This is for files, which no kernel filters.

use super::{Filter, FilterError, Matcher};
use crate::frame::{Frame, FrameSource, NextFrame};
use netguard_core::time::Timestamp;
use netguard_detect::packet::LinkType;

/// Link types whose compiled filter is kept. A file may name any number of them.
const MAX_LINKS: usize = 64;

/// Why there are no more frames.
#[derive(Debug, thiserror::Error)]
pub enum FilteredError<E> {
    #[error(transparent)]
    Source(E),
    #[error(transparent)]
    Filter(#[from] FilterError),
}

/// The frames of a source that a filter accepts.
#[derive(Debug)]
pub struct FilteredSource<S> {
    source: S,
    filter: Filter,
    matchers: Vec<(LinkType, Matcher)>,
    /// The bytes of the last frame.
    bytes: Vec<u8>,
}

impl<S: FrameSource> FilteredSource<S> {
    #[must_use]
    pub fn new(source: S, filter: Filter) -> Self {
        Self { source, filter, matchers: Vec::new(), bytes: Vec::new() }
    }

    /// Returns the source itself.
    pub fn source(&self) -> &S {
        &self.source
    }
}

/// Whether the filter accepts the frame. It is compiled with the first frame of each link type.
fn accepts(
    matchers: &mut Vec<(LinkType, Matcher)>,
    filter: &Filter,
    frame: &Frame<'_>,
) -> Result<bool, FilterError> {
    if let Some((_, matcher)) = matchers.iter().find(|(link, _)| *link == frame.link) {
        return Ok(matcher.matches(frame));
    }
    let matcher = Matcher::new(filter, frame.link, &[])?;
    let takes = matcher.matches(frame);
    matchers.truncate(MAX_LINKS - 1);
    matchers.push((frame.link, matcher));
    Ok(takes)
}

impl<S: FrameSource> FrameSource for FilteredSource<S> {
    type Error = FilteredError<S::Error>;

    fn next(&mut self) -> Result<NextFrame<'_>, Self::Error> {
        let Self { source, filter, matchers, bytes } = self;
        // The frame is copied into a buffer, since the source is borrowed again in each round of the loop.
        let (at, link, wire_length, vlan, checksum): (Timestamp, _, _, _, _) = loop {
            match source.next().map_err(FilteredError::Source)? {
                NextFrame::Frame(frame) if accepts(matchers, filter, &frame)? => {
                    bytes.clear();
                    bytes.extend_from_slice(frame.bytes);
                    break (frame.at, frame.link, frame.wire_length, frame.vlan, frame.checksum);
                }
                NextFrame::Frame(_) => {}
                NextFrame::Idle => return Ok(NextFrame::Idle),
                NextFrame::End => return Ok(NextFrame::End),
            }
        };
        Ok(NextFrame::Frame(Frame { at, link, bytes, wire_length, vlan, checksum }))
    }

    fn dropped(&mut self) -> Option<u64> {
        self.source.dropped()
    }
}
