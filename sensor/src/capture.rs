//! Captures frames: from live interfaces, by threads of their own, and from capture files. Both are a [`FrameSource`].

pub(crate) mod file;
pub mod filter;
mod live;
mod metrics;
mod options;
mod pause;
mod save;
mod selection;
mod supervisor;
mod threads;
mod wake;
mod worker;

pub use crate::frame::{Checksum, Frame, FrameSource, NextFrame};
pub(crate) use file::open_input;
pub use file::{CaptureFile, CaptureInput, FileError, FrameClock};
pub use filter::{Filter, FilterError, FilteredError, FilteredSource, Matcher};
pub use live::{
    FanoutGroup, Interface, LiveError, LiveOptions, LiveSource, PacketSockets, RingOptions, RingSource,
    SourceKind,
};
pub(crate) use live::{MAX_HANDOVER_DELAY, PodSocket, SynSocket};
pub use metrics::CaptureMetrics;
pub use options::{Alternative, CaptureOptions, RING_TOTAL, RecordingOptions};
pub use pause::Pause;
pub use save::PacketSaver;
pub use selection::{InterfaceSelection, SelectionError};
pub use supervisor::monitored_addresses;
pub(crate) use supervisor::{MIN_RING_BYTES, bridge_or_bond};
pub use threads::Capture;
pub(crate) use wake::Wake;
