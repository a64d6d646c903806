//! Parses the queries of bouncers.

use super::names::{origin, remediation, scenario, scope};
use netguard_core::{
    decision::{Decision, Origin, Verb},
    net::{Prefix, parse_address},
    percent,
};
use netguard_ledger::BouncerScope;

/// The longest query accepted, in bytes.
const MAX_QUERY: usize = 4_096;
/// The most alternatives in one parameter.
const MAX_ALTERNATIVES: usize = 32;

/// Selects decisions. An empty list of alternatives matches everything.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct BouncerQuery {
    pub(super) startup: bool,
    /// What the key of the bouncer is limited to.
    pub(super) scope: BouncerScope,
    /// The address that the decisions must cover, or lie within.
    pub(super) address: Option<std::net::IpAddr>,
    range: Option<Prefix>,
    /// Matches decisions *within* the address or range, instead of those that cover it.
    within: bool,
    value: Option<String>,
    remediation: Option<String>,
    scopes: Vec<String>,
    origins: Vec<String>,
    containing: Vec<String>,
    not_containing: Vec<String>,
    pub(super) limit: Option<usize>,
    pub(super) offset: usize,
}

impl BouncerQuery {
    /// Parses the part after the `?`. Ignores unknown parameters, because bouncers of other versions send them.
    ///
    /// Errors: what is wrong, without quoting the query.
    pub(super) fn parse(text: &str) -> Result<Self, &'static str> {
        if text.len() > MAX_QUERY {
            return Err("the query is too long");
        }
        let mut query = Self::default();
        let mut seen = Vec::new();
        for pair in text.split('&').filter(|pair| !pair.is_empty()) {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            let (name, value) = (decode_form_value(name)?, decode_form_value(value)?);
            if seen.contains(&name) {
                return Err("a parameter is given twice");
            }
            query.set_parameter(&name, &value)?;
            seen.push(name);
        }
        Ok(query)
    }

    fn set_parameter(&mut self, name: &str, value: &str) -> Result<(), &'static str> {
        match name {
            // As for the local API, every other value is false. The Lua bouncer sends `nil` once its memory was full.
            "startup" => self.startup = parse_flag(value).unwrap_or(false),
            "contains" => self.within = !parse_flag(value)?,
            // The local API accepts an address or a prefix in either parameter.
            "ip" if !value.contains('/') => {
                self.address = Some(parse_address(value).map_err(|_| "ip is no address")?);
            }
            "ip" | "range" => self.range = Some(value.parse().map_err(|_| "range is no prefix")?),
            "value" => self.value = Some(value.to_owned()),
            "type" => self.remediation = Some(value.to_owned()),
            "scope" | "scopes" => self.scopes.extend(alternatives(value)?),
            "origin" | "origins" => self.origins = alternatives(value)?,
            "scenarios_containing" => self.containing = lowercase_alternatives(value)?,
            "scenarios_not_containing" => self.not_containing = lowercase_alternatives(value)?,
            "limit" => {
                let limit: u64 = value.parse().map_err(|_| "limit is no number")?;
                self.limit = Some(usize::try_from(limit).unwrap_or(usize::MAX)).filter(|limit| *limit > 0);
            }
            "offset" => self.offset = value.parse().map_err(|_| "offset is no number")?,
            // Our ids are random, so a client that pages by them would miss decisions.
            "id_gt" => return Err("id_gt is not supported: use limit and offset"),
            _ => {}
        }
        Ok(())
    }

    /// Returns the requested verb: block by default, throttle only if requested by name. `None`: a type that NetGuard
    /// never decides.
    pub(super) fn verb(&self) -> Option<Verb> {
        match self.remediation.as_deref() {
            None => Some(Verb::Block),
            Some(requested) => {
                [Verb::Block, Verb::Throttle].into_iter().find(|verb| remediation(*verb) == requested)
            }
        }
    }

    /// Whether the query matches a part of an active decision. Does not check whether the decision is simulated.
    pub(super) fn matches(&self, decision: &Decision, source: Prefix) -> bool {
        let contains = |wide: &Prefix, narrow: &Prefix| {
            wide.prefix_len() <= narrow.prefix_len() && wide.contains(narrow.address())
        };
        let matches = |requested: &Prefix| {
            if self.within { contains(requested, &source) } else { contains(&source, requested) }
        };
        self.verb() == Some(decision.verb)
            && self.scope.includes(decision.target.ports())
            && self.matches_source(&source, decision.origin)
            && self.address.is_none_or(|address| matches(&Prefix::host(address)))
            && self.range.is_none_or(|range| matches(&range))
            && self.matches_scenario(decision)
    }

    /// Whether the query matches a source, which is all that is known about an ended decision.
    pub(super) fn matches_source(&self, source: &Prefix, from: Origin) -> bool {
        let same = |requested: &String, name: &str| requested.eq_ignore_ascii_case(name);
        (self.scopes.is_empty() || self.scopes.iter().any(|requested| same(requested, scope(source))))
            && (self.origins.is_empty()
                || self
                    .origins
                    .iter()
                    .any(|requested| same(requested, origin(from)) || same(requested, from.name())))
            && self.value.as_ref().is_none_or(|value| is_value(value, source))
    }

    fn matches_scenario(&self, decision: &Decision) -> bool {
        if self.containing.is_empty() && self.not_containing.is_empty() {
            return true;
        }
        let scenario = scenario(decision).to_lowercase();
        (self.containing.is_empty() || self.containing.iter().any(|part| scenario.contains(part.as_str())))
            && !self.not_containing.iter().any(|part| scenario.contains(part.as_str()))
    }

    /// Returns the address if the covering decisions are requested, which the ledger finds without a search.
    pub(super) const fn covered_address(&self) -> Option<std::net::IpAddr> {
        if self.within { None } else { self.address }
    }
}

/// Whether `value` is any valid form of the source's address or prefix.
fn is_value(value: &str, source: &Prefix) -> bool {
    value.parse::<Prefix>().is_ok_and(|value| value == *source)
}

fn parse_flag(value: &str) -> Result<bool, &'static str> {
    match value {
        "true" | "True" | "TRUE" | "1" | "t" => Ok(true),
        "false" | "False" | "FALSE" | "0" | "f" | "" => Ok(false),
        _ => Err("a flag must be true or false"),
    }
}

fn alternatives(value: &str) -> Result<Vec<String>, &'static str> {
    let all: Vec<String> =
        value.split(',').map(str::trim).filter(|one| !one.is_empty()).map(str::to_owned).collect();
    if all.len() > MAX_ALTERNATIVES { Err("too many alternatives in one parameter") } else { Ok(all) }
}

/// Returns the alternatives in lower case, since the local API ignores case when it compares scenarios.
fn lowercase_alternatives(value: &str) -> Result<Vec<String>, &'static str> {
    Ok(alternatives(value)?.into_iter().map(|one| one.to_lowercase()).collect())
}

/// Decodes `application/x-www-form-urlencoded` (URL standard, section 5.1). Refuses invalid escapes, text that is not
/// UTF-8, and control characters.
fn decode_form_value(text: &str) -> Result<String, &'static str> {
    const INVALID_ENCODING: &str = "the query is not correctly URL-encoded";
    if !percent::has_valid_escapes(text) {
        return Err(INVALID_ENCODING);
    }
    let mut bytes = Vec::with_capacity(text.len());
    percent::decode_form(text.as_bytes(), &mut bytes);
    let text = String::from_utf8(bytes).map_err(|_| INVALID_ENCODING)?;
    if text.chars().any(char::is_control) { Err(INVALID_ENCODING) } else { Ok(text) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_the_queries_of_bouncers() {
        let query = BouncerQuery::parse("startup=true&scopes=ip%2Crange&origins=crowdsec,cscli&x=1").unwrap();
        assert!(query.startup);
        assert_eq!(query.scopes, ["ip", "range"]);
        assert_eq!(query.origins, ["crowdsec", "cscli"]);
        assert_eq!(
            BouncerQuery::parse("ip=::ffff:192.0.2.1").unwrap().address,
            Some("192.0.2.1".parse().unwrap())
        );
        assert_eq!(BouncerQuery::parse("limit=9223372036854775808").unwrap().limit, Some(1 << 63));
        assert_eq!(
            BouncerQuery::parse("ip=198.51.100.0/24").unwrap().range,
            BouncerQuery::parse("range=198.51.100.0/24").unwrap().range
        );
        assert_eq!(BouncerQuery::parse("dedup=false&simulated=true").unwrap(), BouncerQuery::default());
        assert!(!BouncerQuery::parse("startup=nil").unwrap().startup);
        assert_eq!(BouncerQuery::parse("type=captcha").unwrap().verb(), None);
        assert_eq!(BouncerQuery::parse("type=throttle").unwrap().verb(), Some(Verb::Throttle));
        assert_eq!(BouncerQuery::parse("").unwrap().verb(), Some(Verb::Block));
    }

    #[test]
    fn invalid_queries_are_refused() {
        for bad in [
            "ip=010.0.0.1",
            "ip=1.2.3",
            "ip=0x7f.1",
            "ip=fe80::1%25eth0",
            "range=1.2.3.4/",
            "ip=",
            "ip=1.2.3.4&ip=1.2.3.5",
            "range=1.2.3.4/33",
            "range=1.2.3.4/8",
            "contains=maybe",
            "id_gt=7",
            "offset=-1",
            "limit=-1",
            "limit=99999999999999999999",
            "ip=%",
            "ip=%4",
            "ip=%zz",
            "value=%00",
            "value=%ff",
        ] {
            assert!(BouncerQuery::parse(bad).is_err(), "{bad}");
        }
        assert!(BouncerQuery::parse(&format!("value={}", "x".repeat(MAX_QUERY))).is_err());
        assert!(BouncerQuery::parse(&format!("origins={}", "x,".repeat(MAX_ALTERNATIVES + 1))).is_err());
    }

    proptest::proptest! {
        /// Combines typical pieces of queries in any order.
        #[test]
        fn any_query_is_parsed_or_refused(
            pieces in proptest::collection::vec(
                "ip=|range=|type=|scopes=|origins=|limit=|offset=|contains=|startup=|value=|&|,|/|%2F|%00|%|::1|1\\.2\\.3\\.4|[0-9]{1,25}|\\PC",
                0..24,
            ),
        ) {
            let text: String = pieces.concat();
            let read = BouncerQuery::parse(&text);
            proptest::prop_assert_eq!(&read, &BouncerQuery::parse(&text));
            if text.contains("%00") {
                proptest::prop_assert!(read.is_err(), "{}", text);
            }
        }
    }
}
