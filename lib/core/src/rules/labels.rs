//! Reads the labels of CrowdSec's scenarios.

use super::{PackRule, RuleSubject};
use crate::{decision::Verb, policy::Family};

/// The weight of a rule that is reliable enough to decide by itself, and of one that needs evidence of another
/// family.
const DECIDING_WEIGHT: u32 = 80;
const SUPPORTING_WEIGHT: u32 = 60;
/// Highest confidence at which a rule only supports others. CrowdSec's hub uses 0 to 3.
const LOW_CONFIDENCE: u8 = 1;

/// The labels of a CrowdSec scenario. They determine the effect of a match.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct RuleLabels<'a> {
    /// Whether the source is to be blocked.
    pub remediation: bool,
    /// The reliability of the rule, 0 to 3. Older scenarios have none, and CrowdSec acts on them too.
    pub confidence: Option<u8>,
    /// How easily an attacker can cause a match in the name of another address, 0 to 3.
    pub spoofable: u8,
    /// The behaviour, such as `http:bruteforce`. Older scenarios have a `type` instead, such as `bruteforce`.
    pub behavior: &'a str,
    /// The service, such as `ssh`.
    pub service: &'a str,
}

impl RuleLabels<'_> {
    /// Sets the effects of the rule, and a description of what it counts unless there is one.
    pub fn apply(&self, rule: &mut PackRule) {
        let is_unsure = self.confidence.is_some_and(|confidence| confidence <= LOW_CONFIDENCE);
        rule.weight = if is_unsure { SUPPORTING_WEIGHT } else { DECIDING_WEIGHT };
        rule.report_only = !self.remediation;
        let behaviour = Behaviour::of(self.behavior, self.service);
        rule.ordinary = behaviour == Behaviour::Load;
        if rule.subject == RuleSubject::Source && (self.spoofable > 0 || rule.ordinary) {
            rule.verb = Some(Verb::Throttle);
        }
        rule.family = behaviour.family();
        if rule.counts == PackRule::default().counts {
            rule.counts = behaviour.unit(rule.distinct, self.service);
        }
    }
}

/// The behaviour that a rule detects, as far as it matters here.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Behaviour {
    Login,
    /// Crawling and floods of requests. They differ from ordinary use only by their number.
    Load,
    Web,
    Scan,
    Other,
}

impl Behaviour {
    fn of(behavior: &str, service: &str) -> Self {
        let (service, action) = behavior.split_once(':').unwrap_or((service, behavior));
        match action {
            "bf" | "user-enumeration" => Self::Login,
            action if action.ends_with("bruteforce") => Self::Login,
            "crawl" | "dos" => Self::Load,
            "scan" | "discovery" | "exploit" | "xss_probing" | "web_attack" if service == "http" => Self::Web,
            "scan" => Self::Scan,
            _ => Self::Other,
        }
    }

    const fn family(self) -> Family {
        match self {
            Self::Login => Family::Login,
            Self::Load => Family::Flood,
            Self::Web => Family::Web,
            Self::Scan => Family::Scan,
            Self::Other => Family::Other,
        }
    }

    /// Returns a name for the counted events, for operators.
    fn unit(self, distinct: bool, service: &str) -> String {
        let logins = || match service {
            "" => "refused logins".to_owned(),
            service => format!("refused {} logins", displayed(service)),
        };
        match (self, distinct) {
            (Self::Login, false) => logins(),
            (Self::Login, true) => format!("names or addresses in {}", logins()),
            (Self::Load, false) => "requests".to_owned(),
            (Self::Load, true) => "different requests".to_owned(),
            (Self::Web, false) => "suspicious requests".to_owned(),
            (Self::Web, true) => "different suspicious requests".to_owned(),
            (Self::Scan, false) => "failed connections".to_owned(),
            (Self::Scan, true) => "ports or hosts with failed connections".to_owned(),
            (Self::Other, false) => "matching log lines".to_owned(),
            (Self::Other, true) => "different matching log lines".to_owned(),
        }
    }
}

/// Returns the usual spelling of a service's name.
fn displayed(service: &str) -> String {
    let acronyms = ["ftp", "http", "imap", "ldap", "pop3", "rdp", "sip", "smb", "smtp", "ssh", "vnc"];
    if acronyms.contains(&service) { service.to_ascii_uppercase() } else { service.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SSH: RuleLabels<'_> = RuleLabels {
        remediation: true,
        confidence: Some(3),
        spoofable: 0,
        behavior: "ssh:bruteforce",
        service: "ssh",
    };

    fn labelled(labels: RuleLabels<'_>) -> PackRule {
        let mut rule = PackRule::default();
        labels.apply(&mut rule);
        rule
    }

    #[test]
    fn a_confident_rule_decides_and_an_unsure_one_supports() {
        let weight = |confidence| labelled(RuleLabels { confidence, ..SSH }).weight;
        assert_eq!([Some(3), Some(2), Some(1), Some(0), None].map(weight), [80, 80, 60, 60, 80]);
    }

    #[test]
    fn a_rule_without_remediation_only_reports() {
        assert!(!labelled(SSH).report_only);
        assert!(labelled(RuleLabels { remediation: false, ..SSH }).report_only);
    }

    #[test]
    fn spoofable_rules_and_those_about_load_throttle_at_most() {
        let verb = |spoofable, behavior| {
            let rule = labelled(RuleLabels { spoofable, behavior, ..SSH });
            (rule.verb, rule.ordinary)
        };
        assert_eq!(verb(0, "ssh:bruteforce"), (None, false));
        assert_eq!(verb(1, "ssh:bruteforce"), (Some(Verb::Throttle), false));
        assert_eq!(verb(0, "http:crawl"), (Some(Verb::Throttle), true));
        assert_eq!(verb(0, "http:dos"), (Some(Verb::Throttle), true));
        let mut account = PackRule { subject: RuleSubject::Account, ..PackRule::default() };
        RuleLabels { spoofable: 1, ..SSH }.apply(&mut account);
        assert_eq!(account.verb, None, "no firewall can act on an account");
    }

    #[test]
    fn the_behaviour_says_the_family_and_what_is_counted() {
        let described = |behavior, service| {
            let rule = labelled(RuleLabels { behavior, service, ..SSH });
            (rule.family, rule.counts)
        };
        for (behavior, service, family, counts) in [
            ("ssh:bruteforce", "ssh", Family::Login, "refused SSH logins"),
            ("pop3/imap:slow-bruteforce", "dovecot", Family::Login, "refused dovecot logins"),
            ("bruteforce", "ssh", Family::Login, "refused SSH logins"),
            ("http:exploit", "http", Family::Web, "suspicious requests"),
            ("scan", "http", Family::Web, "suspicious requests"),
            ("tcp:scan", "tcp", Family::Scan, "failed connections"),
            ("http:crawl", "http", Family::Flood, "requests"),
            ("smtp:spam", "postfix", Family::Other, "matching log lines"),
        ] {
            assert_eq!(described(behavior, service), (family, counts.to_owned()), "{behavior}");
        }
        let mut named = PackRule { counts: "orders".to_owned(), ..PackRule::default() };
        SSH.apply(&mut named);
        assert_eq!(named.counts, "orders");
    }
}
