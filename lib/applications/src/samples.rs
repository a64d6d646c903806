//! Runs the samples in a file against its own rules.

use crate::{
    Application,
    lines::{LineRule, plain},
    requests::{Request, RequestRule},
};
use netguard_core::logs::{LoggedRequest, Meaning};
use serde::Deserialize;
use std::net::{IpAddr, Ipv4Addr};

/// The address that forged lines accuse.
const VICTIM: Ipv4Addr = Ipv4Addr::new(198, 18, 7, 7);

/// An item of the section `samples`: a line or a request, and what it has to mean.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Sample {
    line: Option<String>,
    refused: Option<IpAddr>,
    accepted: Option<IpAddr>,
    account: Option<String>,
    #[serde(default)]
    passed_on: bool,
    /// `METHOD TARGET STATUS`, and optionally the length of the response.
    request: Option<String>,
    means: Option<Meaning>,
}

/// The rule that a sample has matched.
#[derive(Debug, Clone, Copy)]
enum Hit<'a> {
    Line(&'a LineRule),
    Request(&'a RequestRule),
    Nothing,
}

/// Runs all samples. Returns the rules that none has matched.
///
/// Errors: the first sample that does not mean what it says.
pub(crate) fn run(application: &Application) -> Result<Vec<String>, String> {
    let mut lines: Vec<&LineRule> = application.log.rules().collect();
    let mut requests: Vec<&RequestRule> = application.requests.iter().collect();
    for (index, sample) in application.samples.iter().enumerate() {
        match sample.run(application).map_err(|cause| format!("samples[{index}]: {cause}"))? {
            Hit::Line(rule) => lines.retain(|other| !std::ptr::eq(*other, rule)),
            Hit::Request(rule) => requests.retain(|other| !std::ptr::eq(*other, rule)),
            Hit::Nothing => {}
        }
    }
    let patterns = lines.into_iter().flat_map(LineRule::patterns).map(|pattern| pattern.source().to_owned());
    Ok(patterns.chain(requests.iter().map(|rule| format!("{} ({:?})", rule.path.text, rule.means))).collect())
}

impl Sample {
    fn run<'a>(&self, application: &'a Application) -> Result<Hit<'a>, String> {
        let expects_login = self.refused.or(self.accepted).is_some();
        match (&self.line, &self.request) {
            (Some(line), None) if self.means.is_none() => self.run_line(line, application),
            (None, Some(request)) if !expects_login => self.run_request(request, application),
            _ => {
                Err("write either `line` with `refused` or `accepted`, or `request` with `means`".to_owned())
            }
        }
    }

    fn run_line<'a>(&self, line: &str, application: &'a Application) -> Result<Hit<'a>, String> {
        let found = application.log.read_with_rule(line.as_bytes());
        let source_if = |is_accepted: bool| {
            found.as_ref().filter(|(it, _)| it.is_accepted == is_accepted).map(|(it, _)| it.source)
        };
        match (source_if(false), source_if(true)) {
            sources if sources == (self.refused, self.accepted) => {}
            (Some(source), _) => return Err(format!("the line is a refusal of {source}")),
            (_, Some(source)) => return Err(format!("the line is an accepted login of {source}")),
            _ => return Err("no pattern matches the whole line".to_owned()),
        }
        let Some((attempt, rule)) = found else { return Ok(Hit::Nothing) };
        if self.account.as_ref().is_some_and(|account| account.as_bytes() != attempt.account) {
            return Err(format!("the account is {:?}", String::from_utf8_lossy(&attempt.account)));
        }
        if attempt.is_passed_on != self.passed_on {
            return Err(format!("`passed_on` is {}", attempt.is_passed_on));
        }
        let accuses = |line: &Vec<u8>| application.log.read(line).is_some_and(|it| it.source == VICTIM);
        if attempt.source != VICTIM && forgeries(rule, line, attempt.source).iter().any(accuses) {
            return Err("a client could accuse another address by its user name or other text".to_owned());
        }
        Ok(Hit::Line(rule))
    }

    fn run_request<'a>(&self, request: &str, application: &'a Application) -> Result<Hit<'a>, String> {
        let logged = parse_request(request).ok_or("write METHOD TARGET STATUS, and optionally BYTES")?;
        let request = Request::of(&logged);
        let segments = request.segments();
        let rule = application.requests.iter().find(|rule| rule.matches(&request, &segments));
        match rule {
            _ if rule.map(|rule| rule.means) == self.means => {}
            Some(rule) => return Err(format!("the rule for {} gives {:?}", rule.path.text, rule.means)),
            None => return Err("no rule matches the request".to_owned()),
        }
        if rule.is_some_and(RequestRule::counts) && !logged.may_be_login() {
            return Err("a GET is a refusal only with 400, 401, 403 or 429: see `refused_before`".to_owned());
        }
        Ok(rule.map_or(Hit::Nothing, Hit::Request))
    }

    /// Returns its request with the meaning that it has to have.
    #[cfg(test)]
    pub(crate) fn request(&self) -> Option<(LoggedRequest<'_>, Option<Meaning>)> {
        Some((parse_request(self.request.as_deref()?)?, self.means))
    }
}

pub(crate) fn parse_request(text: &str) -> Option<LoggedRequest<'_>> {
    let mut words = text.split_whitespace();
    let request = LoggedRequest {
        method: words.next()?.as_bytes().into(),
        target: words.next()?.as_bytes().into(),
        status: words.next()?.parse().ok()?,
        bytes: words.next().map(str::parse).transpose().ok()?,
        ..LoggedRequest::of(VICTIM.into())
    };
    words.next().is_none().then_some(request)
}

/// Returns the lines that result if a client puts the line about a victim, or either half of it, into each text that it
/// chooses. Fields need no such test, since their format delimits them.
fn forgeries(rule: &LineRule, line: &str, source: IpAddr) -> Vec<Vec<u8>> {
    let LineRule::Text(pattern) = rule else { return Vec::new() };
    let line = plain(line.as_bytes());
    let accusing =
        |text: &[u8]| String::from_utf8_lossy(text).replace(&source.to_string(), &VICTIM.to_string());
    let mut forged = Vec::new();
    for place in pattern.chosen_places(&line) {
        let (before, after) =
            (line.get(..place.start).unwrap_or_default(), line.get(place.end..).unwrap_or_default());
        for text in [accusing(&line), accusing(before), accusing(after)] {
            forged.push([before, &b"x"[..], text.as_bytes(), &b"x"[..], after].concat());
        }
    }
    forged
}
