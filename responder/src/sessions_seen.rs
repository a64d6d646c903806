//! How well this host recognises logins by SSH.

/// Which SSH sessions can be recognised on this host.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum SessionsSeen {
    /// All of them, or nobody can log in by SSH.
    #[default]
    All,
    /// Only those with a terminal; with the reason and a solution.
    OnlyTerminals(&'static str),
    /// None of them; with the reason and a solution.
    None(&'static str),
}
