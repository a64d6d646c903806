//! What the names of columns, of fields and of types mean. They are compared in lower case, by letters and digits alone.

use crate::reader::{Omission, Purpose};
use std::{collections::HashMap, sync::LazyLock};

/// The meaning of a field. Up to [`Role::Digest`] they contain indicators, in the order of their precedence.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Role {
    /// The indicator itself, of any kind. A URL beside it is a reference.
    Indicator,
    /// The client in the record of an attack, whose other addresses and names are those of the victim.
    Attacker,
    /// A record may have several of these, and of the next four.
    Host,
    Name,
    /// A field whose name says that it is bad. It may also be a truth value.
    Accused,
    /// Several entries, or only their number.
    Several,
    Url,
    /// The first address of a range.
    First,
    /// Beside an address, this is its provider's network.
    Network,
    /// An attacker, or the publisher of the entry.
    Source,
    /// Beside an address, this is its reverse lookup.
    HostName,
    /// The victim, unless the record has no other place for an address.
    Target,
    Digest,
    Last,
    Mask,
    Type,
    Confidence,
    /// The confidence of AbuseIPDB, and fields about a provider. Beside these and an address, a name is that of the provider.
    Reputation,
    Provider,
    LastSeen,
    Modified,
    ValidUntil,
    /// With the number of seconds in its unit.
    Duration(u64),
    Reason,
    Comment,
    Actor,
    Active,
    /// `to_ids` of MISP, which has a type for every value.
    Detectable,
    Revoked,
    Harmless,
    Action,
    Origin,
    Scope,
    /// Only NetGuard's allowlist has it.
    NeverBlock,
    /// In JSON, it contains entries.
    List,
}

const ROLES: &[(Role, &str)] = &[
    (Role::Indicator, "indicator indicatorvalue ioc iocvalue value observable observablevalue"),
    (Role::Attacker, "ipsrc idorigh saddr cip"),
    (Role::Host, "ip ipaddress ipaddr address addr ipv4 ipv6 ipv4address ipv6address ipport"),
    (Role::Name, "domain domainname fqdn ja4 ja4fingerprint"),
    (
        Role::Accused,
        "c2 cnc malicious bad blocked banned blacklisted decisions bans blocklist blacklist denylist",
    ),
    (
        Role::Several,
        "ips ipaddresses addresses cidrs domains attackers ipv4addresses ipv6addresses ipv4cidrs ipv6cidrs",
    ),
    (Role::Url, "url uri phishurl malwareurl"),
    (Role::First, "start first ipstart ipfrom rangestart"),
    (Role::Network, "cidr prefix ipprefix ipv4prefix ipv6prefix network net subnet netblock range iprange"),
    (
        Role::Source,
        "source src attacker offender client remote attacking intruder abuser angreifer attaquant atacante attaccante aanvaller",
    ),
    (Role::HostName, "host hostname"),
    (Role::Target, "target destination dest dst ipdst idresph daddr"),
    (Role::Digest, "hash filehash md5 md5hash sha1 sha1hash sha256 sha256hash ja3 ja3md5"),
    (Role::Last, "end last ipend ipto rangeend"),
    (
        Role::Mask,
        "mask netmask subnetmask prefixlen prefixlength cidrlength masklen masklength maske netzmaske masque",
    ),
    (Role::Type, "type indicatortype ioctype itype observabletype kind"),
    (Role::Confidence, "confidence confidencelevel confidencescore metaconfidence metacifconfidence"),
    (Role::Reputation, "abuseconfidencescore"),
    (Role::Provider, "isp usagetype"),
    (Role::LastSeen, "lastseen lastseenutc lastonline lastreportedat lasttime metalastseen"),
    (Role::Modified, "modified updated created date dateadded firstseen firstseenutc timestamp"),
    (
        Role::ValidUntil,
        "validuntil validto expires expiresat expiresatus expiration expirationdate expiry expirydate until banneduntil \
         blockeduntil endsat enddate gültigbis",
    ),
    (Role::Reason, "reason scenario"),
    (Role::Comment, "comment comments description note notes remark why cause"),
    (Role::Actor, "actor threatactor adversary"),
    (Role::Active, "active enabled valid"),
    (Role::Detectable, "toids"),
    (Role::Revoked, "revoked deleted removed disabled inactive expired simulated"),
    (
        Role::Harmless,
        "allow allowed allowlist allowlisted whitelist whitelisted metawhitelist falsepositive falsepositives fp benign \
         harmless legitimate safe trusted exempt riot except exception exceptions exclude excluded ignore ignored",
    ),
    (
        Role::Action,
        "action verb verdict classification status state label category tag tags disposition mode role",
    ),
    (Role::Origin, "origin"),
    (Role::Scope, "scope"),
    (Role::NeverBlock, "neverblock"),
    (
        Role::List,
        "data results response objects items entries records list values indicators iocs prefixes ipv4prefixes \
         ipv6prefixes ranges networks names hosts urls hashes lists result new properties addressprefixes",
    ),
];
const DURATIONS: &str = "duration ttl timeout bantime banduration blockduration timeleft left remaining";
const UNITS: [(u64, &str); 4] = [
    (1, " s sec secs seconds ins inseconds"),
    (60, "min minutes inminutes"),
    (3_600, "h hours inhours"),
    (86_400, "days indays"),
];

/// Components of the names of fields whose addresses are innocent, whatever they look like.
const INNOCENT: &str = "refer report link source author contact comment descr licen meta victim allow white exclu ignore \
    error pagin homepage target destination sensor honeypot sinkhole resolver gateway customer agent observer";

/// Components of the names of types that no sensor sees, and whose values may look like names or URLs.
const UNSEEN_TYPES: &str = "hash md5 sha1 sha2 sha5 ssdeep file path mail mutex regkey registry process cve vulnerab yara \
    link text comment user software ja3 descr refer";

pub(super) fn simple(name: &str) -> String {
    name.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// Returns all names: those of [`ROLES`], and those that are made of them, such as `src_ip` and `is_active`.
fn roles_by_name() -> HashMap<String, Role> {
    const ADDRESS: &str = "ip ipv4 ipv6 addr address ipaddr ipaddress";
    let mut all = HashMap::new();
    let mut join = |role, starts: &str, ends: &str| {
        for start in starts.split(' ') {
            all.extend(ends.split(' ').map(|end| (format!("{start}{end}"), role)));
        }
    };
    for &(role, names) in ROLES {
        join(role, names, "");
        match role {
            Role::Source => join(Role::Attacker, names, ADDRESS),
            Role::Target | Role::First | Role::Last => join(role, names, ADDRESS),
            Role::ValidUntil => join(role, names, "time datetime timestamp on utc"),
            Role::Active | Role::Revoked => join(role, "is", names),
            Role::Accused | Role::Harmless => {
                join(role, "is", names);
                join(role, names, ADDRESS);
                join(role, "ip domain url", names);
                join(role, names, "ips addresses domain domains host hosts server servers networks url urls");
            }
            _ => {}
        }
    }
    // Shadowserver's name for a control server. By itself, `cc` is a country.
    join(Role::Accused, "cc", "ip dns host");
    UNITS.into_iter().for_each(|(seconds, units)| join(Role::Duration(seconds), DURATIONS, units));
    all
}

impl Role {
    pub(super) fn of(name: &str) -> Option<Self> {
        static BY_NAME: LazyLock<HashMap<String, Role>> = LazyLock::new(roles_by_name);
        // Spreadsheets explain a column, as in `expires (UTC)`. That of a duration has its unit there.
        let explained = || {
            let role = *BY_NAME.get(&simple(name.split_once('(')?.0))?;
            matches!(role, Self::ValidUntil | Self::Harmless | Self::Active | Self::Revoked | Self::Action)
                .then_some(role)
        };
        BY_NAME.get(&simple(name)).copied().or_else(explained)
    }

    /// Returns the role of a field if a person has `chosen` those with the entries, by their names or numbers.
    pub(super) fn by_choice(name: &str, number: Option<usize>, chosen: Option<&str>) -> Option<Self> {
        let (known, Some(chosen)) = (Self::of(name), chosen) else { return Self::of(name) };
        let is = |choice: &str| match choice.trim().parse().ok() {
            None => !name.is_empty() && simple(choice) == simple(name),
            parsed => parsed == number,
        };
        match (chosen.split_once(".."), chosen.split_once('/')) {
            (Some((first, _)), _) if is(first) => Some(Self::First),
            (Some((_, last)), _) if is(last) => Some(Self::Last),
            (None, Some((address, _))) if is(address) => Some(Self::Indicator),
            (None, Some((_, length))) if is(length) => Some(Self::Mask),
            (None, _) if chosen.split(',').any(is) => Some(Self::Indicator),
            _ => known.filter(|role| !role.has_indicators()),
        }
    }

    pub(super) fn has_indicators(self) -> bool {
        self <= Self::Digest
    }
}

pub(super) fn is_innocent(name: &str) -> bool {
    let name = simple(name);
    Role::of(&name) == Some(Role::Harmless)
        || INNOCENT.split(' ').any(|innocent| name.starts_with(innocent) || name.ends_with(innocent))
}

/// What a word beside an entry says about it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Mark {
    Harmless,
    Blocked,
    Lifted,
    Withdrawn,
    /// It is suspect, but not blocked.
    Watched,
}

impl Mark {
    /// Returns whether a heading or the name of a set, such as `office_allowlist4`, has a word with this mark.
    pub(super) fn is_in(self, name: &str) -> bool {
        name.split(|c: char| !c.is_alphabetic()).chain([name]).any(|word| Self::of(word) == Some(self))
    }

    /// Returns why an entry beside this word does not belong on a list.
    pub(super) fn omission(word: &str, purpose: Purpose) -> Option<Omission> {
        match (Self::of(word)?, purpose) {
            (Self::Harmless, Purpose::Feed | Purpose::Block) | (Self::Blocked, Purpose::Allow) => {
                Some(Omission::Exception)
            }
            (Self::Harmless | Self::Blocked, _) | (Self::Watched, Purpose::Feed) => None,
            (Self::Lifted, Purpose::Feed | Purpose::Block) => Some(Omission::Lifted),
            _ => Some(Omission::Because(format!("marked as `{}`", simple(word)))),
        }
    }

    /// Returns `None` for a word that belongs to the list itself, such as `ipv4`.
    pub(super) fn of(word: &str) -> Option<Self> {
        match (simple(word).as_str(), Role::of(word)) {
            ("accept" | "accepted" | "pass" | "permit" | "permitted" | "bypass" | "clean" | "nomatch", _)
            | (
                "rpzpassthru" | "donotblock" | "notmalicious" | "knowngood" | "erlaubt" | "autorisé"
                | "permitido",
                _,
            )
            | (_, Some(Role::Harmless)) => Some(Self::Harmless),
            ("ban" | "block" | "deny" | "denied" | "drop" | "dropped" | "reject" | "rejected", _)
            | (_, Some(Role::Accused)) => Some(Self::Blocked),
            (
                "unban" | "unbanned" | "unblock" | "unblocked" | "lift" | "lifted" | "release" | "released"
                | "freigegeben" | "entsperrt",
                _,
            ) => Some(Self::Lifted),
            (
                "remove" | "delete" | "delisted" | "victim" | "victims" | "victimip" | "sinkhole"
                | "sinkholes" | "sinkholed" | "inaktiv",
                _,
            )
            | (_, Some(Role::Revoked)) => Some(Self::Withdrawn),
            ("throttle" | "shield" | "captcha" | "log" | "monitor", _) => Some(Self::Watched),
            _ => None,
        }
    }
}

/// What the declared type of a value says about it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Type {
    /// An address, a network, a name or a JA4 fingerprint.
    Seen,
    Url,
    Unseen,
    /// Possibly a category of the list, such as `scanner`.
    Unknown,
}

impl Type {
    /// Reads a type of MISP, OTX, Zeek, ThreatFox and the like.
    pub(super) fn of(name: &str) -> Self {
        let name = simple(name);
        match name.trim_start_matches("intel") {
            "url" | "uri" | "urlpath" | "urls" => Self::Url,
            "ipv4addr" | "ipv6addr" => Self::Seen,
            name if matches!(
                Role::of(name),
                Some(
                    Role::Host | Role::Name | Role::Attacker | Role::Target | Role::Network | Role::HostName
                )
            ) =>
            {
                Self::Seen
            }
            name if UNSEEN_TYPES.split(' ').any(|unseen| name.contains(unseen)) => Self::Unseen,
            _ => Self::Unknown,
        }
    }
}

/// Reads a truth value as programs and spreadsheets write it.
pub(super) fn flag(text: &str) -> Option<bool> {
    // People add a reason, as in `yes (ticket 42)`.
    let word = text.split(['(', ',']).next().unwrap_or(text).split(" - ").next().unwrap_or(text).trim_end();
    let word = if word.contains(char::is_alphabetic) { word } else { text };
    match word.to_ascii_lowercase().trim_end_matches(".0") {
        "1" | "true" | "t" | "yes" | "y" | "x" | "on" | "ja" | "wahr" | "oui" | "vrai" | "✓" => Some(true),
        "0" | "false" | "f" | "no" | "n" | "off" | "nein" | "falsch" | "non" | "faux" => Some(false),
        _ => None,
    }
}
