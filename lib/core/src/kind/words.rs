//! Kinds in the words of people, and the categories in which charts show them.

use super::Kind;

/// A group of kinds that people think of as one type of attack.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Category {
    Guessing,
    Scans,
    Web,
    Floods,
    /// Rules of packs, and all other kinds.
    Other,
    /// Decisions without a kind, which a person made.
    Manual,
}

impl Category {
    pub const ALL: [Self; 6] =
        [Self::Guessing, Self::Scans, Self::Web, Self::Floods, Self::Other, Self::Manual];

    /// Returns the category of a decision with these kinds: that of the first one.
    #[must_use]
    pub fn of_kinds(kinds: &[impl AsRef<str>]) -> Self {
        let Some(first) = kinds.first() else { return Self::Manual };
        Kind::built_in(first.as_ref()).map_or(Self::Other, Kind::category)
    }

    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|category| category.name() == name)
    }

    #[must_use]
    pub const fn name(self) -> &'static str {
        self.words().0
    }

    #[must_use]
    pub const fn title(self) -> &'static str {
        self.words().1
    }

    const fn words(self) -> (&'static str, &'static str) {
        match self {
            Self::Guessing => ("guessing", "Password guessing"),
            Self::Scans => ("scans", "Scans"),
            Self::Web => ("web", "Web attacks"),
            Self::Floods => ("floods", "Floods"),
            Self::Other => ("other", "Other rules"),
            Self::Manual => ("manual", "Blocked by hand"),
        }
    }
}

/// Returns the title of the kind with this name, or the name itself if it is not built in.
#[must_use]
pub fn kind_title(name: &str) -> &str {
    Kind::built_in(name).map_or(name, |kind| kind.words().1)
}

impl Kind {
    #[must_use]
    pub const fn category(self) -> Category {
        self.words().0
    }

    const fn words(self) -> (Category, &'static str) {
        use Category::{Floods, Guessing, Other, Scans, Web};
        match self {
            Self::SynFlood => (Floods, "SYN flood"),
            Self::UdpFlood => (Floods, "UDP flood"),
            Self::IcmpFlood => (Floods, "ICMP flood"),
            Self::Amplification => (Floods, "Amplification attack"),
            Self::TcpReflection => (Floods, "TCP reflection"),
            Self::HttpFlood => (Floods, "Request flood"),
            Self::SlowHttp => (Floods, "Slow requests"),
            Self::DhcpFlood => (Floods, "DHCP flood"),
            Self::PortScan => (Scans, "Port scan"),
            Self::PortSweep => (Scans, "Port sweep"),
            Self::HostSweep => (Scans, "Host sweep"),
            Self::ArpScan => (Scans, "ARP scan"),
            Self::ProtocolScan => (Scans, "Protocol scan"),
            Self::ServiceProbe => (Scans, "Service probe"),
            Self::BruteForce => (Guessing, "Password guessing"),
            Self::PasswordSpray => (Guessing, "Password spraying"),
            Self::WebSqli => (Web, "SQL injection"),
            Self::WebXss => (Web, "Cross-site scripting"),
            Self::WebPathTraversal => (Web, "Path traversal"),
            Self::WebRce => (Web, "Code injection"),
            Self::WebScan => (Web, "Web scan"),
            Self::WebAttack => (Web, "Web attack"),
            Self::Beacon => (Other, "Beacon"),
            Self::DnsTunnel => (Other, "DNS tunnel"),
            Self::IcmpTunnel => (Other, "ICMP tunnel"),
            Self::Exfiltration => (Other, "Unusual upload"),
            Self::ArpSpoof => (Other, "ARP spoofing"),
            Self::Anomaly => (Other, "Anomaly"),
            Self::Intel => (Other, "Known threat"),
            Self::Decoy => (Other, "Decoy touched"),
            Self::DecoyContact => (Scans, "Decoy contacted"),
            Self::Honeytoken => (Other, "Honeytoken used"),
            Self::GuessedLogin => (Other, "Password guessed"),
            Self::Compromised => (Other, "Host may be compromised"),
            Self::MemberAttack => (Other, "Attack from a spared address"),
            Self::UnknownLogin => (Other, "Possible login page"),
            Self::Model => (Other, "Unusual for this fleet"),
            Self::Rule(rule) => (Other, rule.name()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_decision_has_the_category_of_its_first_kind() {
        let categories = [&["web_sqli", "port_scan"][..], &["acme/bot"], &[]].map(Category::of_kinds);
        assert_eq!(categories, [Category::Web, Category::Other, Category::Manual]);
        assert_eq!(["brute_force", "acme/bot"].map(kind_title), ["Password guessing", "acme/bot"]);
    }
}
