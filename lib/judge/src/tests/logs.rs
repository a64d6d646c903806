//! Attacks and refused logins that access logs show.

use super::*;
use netguard_core::logs::Program;
use netguard_detect::logs::{AccessFormat, LineContext, LogFacts, LogReader, Trust};

/// Returns the evidence in a line about a request to host `number`.
pub(super) fn logged(request: &str, status: u16, number: u32, at: Timestamp) -> EvidenceRecord {
    let line = format!(
        r#"{SCANNER} - - [15/Jan/2027:08:00:00 +0000] "{request} HTTP/1.1" {status} 12 "-" "Mozilla/5.0""#
    );
    let (mut reader, mut found) = (LogReader::new(Program::Nginx, AccessFormat::default()), Vec::new());
    let context = LineContext { log: 0, host: None, process: None, at };
    LogFacts::new(7).on_line(&reader.read(line.as_bytes()), context, &mut found);
    let mut record = about(Subject::Source(SCANNER.parse().unwrap()), at);
    found.iter().for_each(|fact| fact.add_to(&mut record, (host(number), 443), 1, Trust::Proven));
    record.add_destination(host(number));
    record
}

/// Returns the kinds of the decisions about requests that come every five seconds, and whether they are only shown.
fn decisions<'a>(requests: impl IntoIterator<Item = (&'a str, u16)>) -> Vec<(Kind, bool)> {
    let mut fixture = TestJudge::with_sensors(3);
    fixture.policy.mode = Mode::Enforce;
    let mut decisions = Vec::new();
    for (request, status) in requests {
        let record = logged(request, status, 1, fixture.now);
        let proposals = fixture.observe_record("web-1", &record);
        decisions.extend(proposals.iter().map(|proposal| (proposal.kinds[0], proposal.is_simulated())));
        fixture.advance(Duration::from_secs(5));
    }
    decisions
}

#[test]
fn one_attack_in_a_log_is_only_shown_and_five_different_ones_are_blocked() {
    let attacks = [
        "GET /item?id=-1+union+select+1,2,3",
        "GET /item?id=1+or+1=1",
        "GET /item?id=<script>alert(1)</script>",
        "GET /item?file=../../../../etc/passwd",
        "GET /item?id=${jndi:ldap://a/b}",
    ]
    .map(|request| (request, 200));
    assert_eq!(decisions(attacks), [(Kind::WebSqli, true), (Kind::WebAttack, false)]);
    assert_eq!(decisions(vec![attacks[0]; 20]), [(Kind::WebSqli, true)], "the same search again and again");
}

#[test]
fn ten_refused_logins_to_a_website_within_a_minute_are_blocked() {
    assert_eq!(decisions([("POST /login", 401); 9]), []);
    assert_eq!(decisions([("POST /login", 401); 10]), [(Kind::BruteForce, false)]);
}
