//! The answers to reverse proxies, and their form in HTTP.

use netguard_access::Proxy;
use netguard_challenge::Challenge;
use netguard_core::{decision::DecisionId, forward_auth::ClientAddressError};
use std::{net::IpAddr, sync::Arc, time::Duration};

/// Why every client passes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OpenReason {
    /// They do not: the decisions are applied.
    Closed,
    /// There was no snapshot yet.
    NoSnapshot,
    /// Enforcement was switched off by `netguard-responder panic` or `flush`.
    SwitchedOff,
}

impl OpenReason {
    pub(super) const fn number(self) -> u8 {
        match self {
            Self::NoSnapshot => 0,
            Self::Closed => 1,
            Self::SwitchedOff => 2,
        }
    }

    pub(super) const fn of(number: u8) -> Self {
        match number {
            0 => Self::NoSnapshot,
            1 => Self::Closed,
            _ => Self::SwitchedOff,
        }
    }

    /// Returns the name in headers and metrics.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Closed => "no",
            Self::NoSnapshot => "no-snapshot",
            Self::SwitchedOff => "switched-off",
        }
    }
}

/// The answer to a proxy about one request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Answer {
    /// An access rule refuses the client.
    Denied {
        rule: Arc<str>,
    },
    Challenged(Challenge),
    /// The request is for a secret or has an exploit.
    Probe,
    /// The client has requested the path that shows whether a site is connected.
    Check {
        client: IpAddr,
    },
    /// The client needs a pass, and cannot show the challenge.
    Busy,
    /// There is no decision about the client.
    Pass,
    /// Every client passes at the moment, so decisions are not checked.
    Open(OpenReason),
    /// The client is throttled, and this request is within its rate.
    Slowed {
        decision: DecisionId,
    },
    Throttled {
        decision: DecisionId,
        wait: Duration,
    },
    Blocked {
        decision: DecisionId,
        left: Duration,
    },
    /// The client's address is unknown. The configuration says whether such requests pass.
    Unreadable {
        why: ClientAddressError,
        passes: bool,
    },
}

/// HTTP status for a blocked client, and for one that may try again soon.
const FORBIDDEN: u16 = 403;
const TOO_MANY_REQUESTS: u16 = 429;

impl Answer {
    /// Returns the HTTP status. Only 200 lets the request pass.
    #[must_use]
    pub const fn status(&self) -> u16 {
        match self {
            Self::Pass | Self::Open(_) | Self::Slowed { .. } | Self::Unreadable { passes: true, .. } => 200,
            Self::Challenged(_) | Self::Busy | Self::Throttled { .. } => TOO_MANY_REQUESTS,
            Self::Check { .. }
            | Self::Denied { .. }
            | Self::Probe
            | Self::Blocked { .. }
            | Self::Unreadable { .. } => FORBIDDEN,
        }
    }

    #[must_use]
    pub const fn passes(&self) -> bool {
        self.status() == 200
    }

    /// Returns the name in headers and metrics.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Pass => "pass",
            Self::Denied { .. } => "denied",
            Self::Challenged(_) => "challenge",
            Self::Busy => "busy",
            Self::Probe => "probe",
            Self::Check { .. } => "check",
            Self::Open(_) => "open",
            Self::Slowed { .. } => "slowed",
            Self::Throttled { .. } => "throttle",
            Self::Blocked { .. } => "block",
            Self::Unreadable { .. } => "unreadable",
        }
    }

    #[must_use]
    pub const fn decision(&self) -> Option<DecisionId> {
        match self {
            Self::Slowed { decision } | Self::Throttled { decision, .. } | Self::Blocked { decision, .. } => {
                Some(*decision)
            }
            _ => None,
        }
    }

    /// Returns the reason if no decision caused the answer.
    #[must_use]
    pub const fn why(&self) -> Option<&'static str> {
        match self {
            Self::Open(open) => Some(open.name()),
            Self::Unreadable { why, .. } => Some(why.name()),
            _ => None,
        }
    }

    /// Returns the number of seconds, at least one, after which the client may try again.
    #[must_use]
    pub fn retry_after(&self) -> Option<u64> {
        match self {
            Self::Challenged(_) | Self::Busy => Some(Challenge::WAIT_SECONDS + 1),
            Self::Throttled { wait: left, .. } | Self::Blocked { left, .. } => {
                Some(left.as_secs() + u64::from(left.subsec_nanos() > 0)).map(|seconds| seconds.max(1))
            }
            _ => None,
        }
    }

    /// Returns the text or the page for the person who is refused.
    #[must_use]
    pub fn message(&self) -> String {
        match self {
            Self::Throttled { decision, .. } => format!("too many requests (decision {decision})\n"),
            Self::Blocked { decision, .. } => format!("blocked (decision {decision})\n"),
            Self::Denied { rule } => {
                format!("this website is not available from your address (access rule {rule})\n")
            }
            Self::Probe => "this request looks like an attack, and was refused\n".to_owned(),
            Self::Check { client } => format!("{}, and sees you as {client}\n", Proxy::CHECK_ANSWER),
            Self::Challenged(challenge) => challenge.page(),
            Self::Busy => {
                "too many requests: try again in a few seconds, or open this website in a browser first\n"
                    .to_owned()
            }
            Self::Unreadable { why, passes: false } => format!("{why}\n"),
            _ => String::new(),
        }
    }
}
