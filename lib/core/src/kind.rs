//! Kinds of detection and their names, as used in configuration, events and documentation.

mod rule_id;
mod set;
mod words;

pub use rule_id::{MAX_RULE_NAME, RuleId};
pub use set::KindSet;
pub use words::{Category, kind_title};

use serde::{Deserialize, Serialize};
use std::{fmt, str::FromStr};

macro_rules! kinds {
    ($($variant:ident = $name:literal),* $(,)?) => {
        /// A kind of detection: one that is built in, or a rule of a pack.
        ///
        /// Thresholds, weight and ATT&CK technique of the built-in ones are in the table of [`crate::policy`], those
        /// of the others in their [`crate::rules::RulePack`].
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        pub enum Kind {
            $($variant,)*
            /// A rule of a pack, or a kind that only a newer version of this program knows.
            Rule(RuleId),
        }

        /// The position of each built-in kind in [`Kind::BUILT_IN`].
        enum Position { $($variant),* }

        impl Kind {
            /// All built-in kinds.
            pub const BUILT_IN: &'static [Self] = &[$(Self::$variant),*];

            #[must_use]
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)*
                    Self::Rule(rule) => rule.name(),
                }
            }

            /// Returns the kind with this name. Never fails, so that the names of removed rules and of newer versions
            /// are kept and shown.
            #[must_use]
            pub fn from_name(name: &str) -> Self {
                match name { $($name => Self::$variant,)* _ => Self::Rule(RuleId::from_name(name)) }
            }

            /// Returns the position in [`Self::BUILT_IN`], or `None` for a rule of a pack.
            const fn position(self) -> Option<u32> {
                match self {
                    $(Self::$variant => Some(Position::$variant as u32),)*
                    Self::Rule(_) => None,
                }
            }
        }
    };
}

kinds! {
    SynFlood = "syn_flood", UdpFlood = "udp_flood", IcmpFlood = "icmp_flood", Amplification = "amplification",
    TcpReflection = "tcp_reflection", HttpFlood = "http_flood", SlowHttp = "slow_http", DhcpFlood = "dhcp_flood",
    PortScan = "port_scan", PortSweep = "port_sweep", HostSweep = "host_sweep", ArpScan = "arp_scan",
    ProtocolScan = "protocol_scan", ServiceProbe = "service_probe",
    BruteForce = "brute_force", PasswordSpray = "password_spray",
    WebSqli = "web_sqli", WebXss = "web_xss", WebPathTraversal = "web_path_traversal", WebRce = "web_rce",
    WebScan = "web_scan", WebAttack = "web_attack",
    Beacon = "beacon", DnsTunnel = "dns_tunnel", IcmpTunnel = "icmp_tunnel", Exfiltration = "exfiltration",
    ArpSpoof = "arp_spoof",
    Anomaly = "anomaly", Intel = "intel", Decoy = "decoy", DecoyContact = "decoy_contact", Honeytoken = "honeytoken",
    Model = "model", GuessedLogin = "guessed_login", MemberAttack = "member_attack", UnknownLogin = "unknown_login",
    Compromised = "compromised",
}

impl Kind {
    /// Returns the built-in kind with this name.
    #[must_use]
    pub fn built_in(name: &str) -> Option<Self> {
        Self::BUILT_IN.iter().copied().find(|kind| kind.name() == name)
    }

    /// Whether the kind is the use of a decoy or a honeytoken. These kinds decide by themselves, and add to no other.
    #[must_use]
    pub const fn is_deception(self) -> bool {
        matches!(self, Self::Decoy | Self::DecoyContact | Self::Honeytoken)
    }

    /// Whether a text can be parsed as a kind. Stores nothing, so any text may be checked.
    #[must_use]
    pub fn is_name(text: &str) -> bool {
        Self::built_in(text).is_some() || RuleId::is_valid(text)
    }
}

/// Parses the name of a built-in kind, or any valid name of a pack's rule, whether or not that pack exists. A
/// rule's name has a slash, so that a typing error in the name of a built-in kind is noticed.
impl FromStr for Kind {
    type Err = UnknownKind;

    fn from_str(text: &str) -> Result<Self, UnknownKind> {
        match Self::built_in(text) {
            Some(kind) => Ok(kind),
            None => text.parse().map(Self::Rule),
        }
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// A text that names no kind of detection.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("unknown kind {0:?}: see docs/reference/detection.md for the names")]
pub struct UnknownKind(String);

impl UnknownKind {
    fn new(text: &str) -> Self {
        Self(text.chars().take(64).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_name_is_read_back_as_the_same_kind() {
        for (position, kind) in (0..).zip(Kind::BUILT_IN) {
            assert_eq!((kind.name().parse(), Kind::from_name(kind.name())), (Ok(*kind), *kind));
            assert_eq!(kind.position(), Some(position));
        }
        let rule: Kind = "acme/bad-bot".parse().unwrap();
        assert_eq!(
            (rule.name(), rule.to_string().as_str(), rule.position()),
            ("acme/bad-bot", "acme/bad-bot", None)
        );
        assert_eq!(Kind::from_name("acme/bad-bot"), rule);
    }

    #[test]
    fn a_typing_error_is_no_rule() {
        for bad in [
            "port_scna",
            "",
            "/",
            "acme/",
            "/bot",
            "a//b",
            "a/b c",
            "a/b.c",
            &format!("a/{}", "b".repeat(MAX_RULE_NAME)),
        ] {
            assert!(bad.parse::<Kind>().is_err() && !Kind::is_name(bad), "{bad}");
        }
        assert_eq!(Kind::from_name("future_scan").name(), "future_scan", "a stored name is kept");
    }

    #[test]
    fn rules_are_ordered_by_name_after_all_built_in_kinds() {
        let mut kinds = ["b/x", "decoy", "a/y", "syn_flood"].map(Kind::from_name);
        kinds.sort_unstable();
        assert_eq!(kinds.map(Kind::name), ["syn_flood", "decoy", "a/y", "b/x"]);
        assert!(size_of::<Kind>() <= 16);
    }
}
