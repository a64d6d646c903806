//! How far evidence from a log is trusted.

/// The strongest effect that evidence from a line may have. It depends on who can have written the line, and on
/// whether packets show a connection of the source.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Trust {
    /// The line is only shown.
    Shown,
    /// The source may be throttled.
    Limited,
    /// Any decision is possible.
    Proven,
}
