//! Detects DNS tunnels: a host queries many different names under one domain, and the names or their answers carry
//! data. Names without a registered domain are counted by the server that is queried.
//!
//! A name counts as data if it is longer than any common identifier, or if it is queried with a record type that
//! can return text. An answer counts as data if it contains text that differs from earlier answers and is not mail
//! or service configuration, such as SPF or DKIM. So does a datagram on the port of DNS that is no DNS message: iodine
//! sends its data in this way if it reaches its server directly, as do VPNs on that port. Entropy does not help:
//! hexadecimal digits have at most 4 bits per character, and ordinary words almost as many.

use super::{
    Finding, FindingKind, dns_download::Download, dns_load_test::LoadTestSigns, split_name::SplitName,
};
use crate::{application::Dns, lanes::LaneTable};
use netguard_core::{evidence::EvidenceRecord, time::Timestamp};
use std::{net::IpAddr, time::Duration};

/// Time for which names are counted. An open tunnel sends a query every few seconds (iodine every 4, dnscat2 every
/// second).
const WINDOW: Duration = Duration::from_secs(3600);

/// Number of distinct names with data in a window from which on they are a tunnel. An ordinary client queries 3 to
/// 15 under one domain, most of them only for addresses. anomalous-dns, a package for Zeek, reports more than 8
/// names of any kind, and needs a list of exceptions; five times as many with data need none.
const MIN_NAMES: u16 = 40;
/// Minimum number of bytes in these names and their answers, 40 for each name; mail servers that query the MX
/// records of many short names stay below it. The same number applies to the text of different answers if the names
/// carry no data.
const MIN_BYTES: u32 = 1_600;

/// Number of bytes that a datagram without a DNS message counts as. As many as make a tunnel then have [`MIN_BYTES`].
const OTHER_DATAGRAM_BYTES: u32 = 50;

/// Number of bits in [`LinearCounter`].
const BITS: u32 = 256;
/// Fixed-point scale of the counts that [`LinearCounter`] estimates: 256 stands for one name or answer.
const SCALE: u32 = 256;
/// Lowest estimate that may stand for [`MIN_NAMES`]. With 256 bits, linear counting (Whang et al. 1990) estimates
/// 40 items with a standard error of 1.8; this is two standard errors less.
const MIN_ESTIMATE: u16 = 36;

/// Longest identifier that trackers, content networks and reputation services put into a name: a SHA-256 in
/// hexadecimal digits.
const MAX_IDENTIFIER: usize = 64;

/// Longest data in a name that identifies the SPF record of a mail provider's customer:
/// `u12345678.wl.sendgrid.net`.
const MAX_CUSTOMER_ID: usize = 11;

/// Domains of reputation services, which are queried about files, addresses and mail by long names; those of Sophos
/// have 200 bytes (SANS ISC diary 24844). Attackers cannot register names under these domains. Without
/// this list, a policy that enforces this kind would throttle their clients.
const REPUTATION_SERVICES: [&[u8]; 13] = [
    b"avast.com",
    b"barracudabrts.com",
    b"cymru.com",
    b"dnswl.org",
    b"e5.sk",
    b"mcafee.com",
    b"sophosxl.net",
    b"spamcop.net",
    b"spamhaus.net",
    b"spamhaus.org",
    b"surbl.org",
    b"trendmicro.com",
    b"uribl.com",
];

/// The most bytes of the name that a finding gives as an example. Its end says most.
const MAX_EXAMPLE: usize = 60;

mod kind {
    pub(super) const CNAME: u16 = 5;
    pub(super) const NULL: u16 = 10;
    pub(super) const MX: u16 = 15;
    pub(super) const TXT: u16 = 16;
    pub(super) const KEY: u16 = 25;
    pub(super) const SRV: u16 = 33;
    /// First type for private use (RFC 6895 section 3.1).
    pub(super) const PRIVATE: u16 = 65_280;
}

/// Longest data in a blocklist query: two SHA-256 digests in hexadecimal digits.
const MAX_BLOCKLIST_DATA: usize = 128;

pub(super) const ENTRY_BYTES: usize = LaneTable::<(IpAddr, u64), DomainStatistics, 1>::ENTRY_BYTES;

#[derive(Debug)]
pub(super) struct DnsTunnelDetector {
    /// By client and the hash of the registered domain, or of the server. Only domains with data in names or
    /// answers have an entry.
    domains: LaneTable<(IpAddr, u64), DomainStatistics, 1>,
    max_domains: usize,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct DomainStatistics {
    since: Timestamp,
    names: LinearCounter,
    /// Different answers that contain text, their estimated number and their bytes.
    answers: LinearCounter,
    text_answers: u32,
    answer_bytes: u32,
    /// Number of names that were queried with a text type or are too long for a blocklist, and of other long names.
    /// Like `text_answers`, scaled by [`SCALE`].
    text_names: u32,
    long_names: u32,
    bytes: u32,
    /// Whether an answer had a loopback address, as those of blocklists do (RFC 5782 section 2.1).
    is_blocklist: bool,
    /// Whether an answer had policies only, such as SPF records.
    has_policies: bool,
    download: Download,
    load: LoadTestSigns,
    /// Number of names or answers at the last finding.
    reported: u16,
}

/// Estimates the number of distinct items by linear counting: each sets one bit, chosen by its hash.
#[derive(Debug, Clone, Copy, Default)]
struct LinearCounter([u64; 4]);

impl DnsTunnelDetector {
    pub(super) fn new(max_domains: usize, seed: u64) -> Self {
        Self { domains: LaneTable::new(seed), max_domains: max_domains.max(1) }
    }

    /// Processes a query that `client` sent to `server`, or the response to it. Returns a finding when a tunnel is
    /// first detected, and each time that its count has doubled.
    pub(super) fn on_message(
        &mut self,
        (client, server): (IpAddr, IpAddr),
        message: &Dns,
        at: Timestamp,
    ) -> Option<Finding> {
        let question = message.question.as_ref()?;
        let holds_text = matches!(
            question.kind,
            kind::CNAME | kind::NULL | kind::MX | kind::TXT | kind::KEY | kind::SRV | kind::PRIVATE..
        );
        let text = question.name.text.bytes();
        let is_service_name = is_service_name(text);
        let must_be_long = !holds_text || is_service_name;
        let may_answer = message.text_bytes > 0 && !is_service_name;
        if must_be_long && text.len() <= MAX_IDENTIFIER && !may_answer {
            return None;
        }
        let name = SplitName::new(text)?;
        let data = name.data();
        let has_data = if must_be_long { data.len() > MAX_IDENTIFIER } else { !data.is_empty() };
        let has_answer = may_answer && !name.is_address();
        if !has_data && !has_answer || REPUTATION_SERVICES.contains(&name.registered()) {
            return None;
        }
        let has_domain = !name.registered().is_empty();
        let domain_key =
            if has_domain { self.domains.hash(name.registered()) } else { self.domains.hash(&server) };
        let bit = self.domains.hash(data);
        let domain = self.entry((client, domain_key), at)?;
        domain.has_policies |=
            question.kind == kind::TXT && message.answer_bytes > 0 && message.text_bytes == 0;
        if has_data && !(domain.has_policies && data.len() <= MAX_CUSTOMER_ID) {
            domain.add_name(bit, holds_text || data.len() > MAX_BLOCKLIST_DATA, data.len());
            // Only tunnels query this type.
            if question.kind != kind::NULL {
                domain.load.add_name(bit, data.len(), at);
            }
        }
        if has_answer && domain.add_answer(message.text_digest, message.text_bytes) {
            domain.download.add(message, at);
        }
        if message.is_response {
            domain.load.add_answer(message.answer_digest);
            domain.bytes = domain.bytes.saturating_add(message.answer_bytes);
            domain.is_blocklist |=
                message.answer_list.iter().filter_map(|a| a.address).any(|a| a.is_loopback());
        }
        let (increase, since) = domain.take_increase()?;
        let mut peer =
            if has_domain { name.registered().escape_ascii().to_string() } else { server.to_string() };
        let (skipped, example) = text.split_at(text.len().saturating_sub(MAX_EXAMPLE));
        let dots = if skipped.is_empty() { "" } else { "..." };
        peer = format!("{peer} (such as {dots}{})", example.escape_ascii());
        // Escapes can make it too long. It has only ASCII characters.
        peer.truncate(EvidenceRecord::MAX_PEER);
        Some(Finding { host: client, kind: FindingKind::DnsTunnel, peer, count: increase.into(), since, at })
    }

    /// Processes a datagram on the port of DNS that is no DNS message. Returns findings as [`Self::on_message`] does.
    pub(super) fn on_other_datagram(
        &mut self,
        (client, server): (IpAddr, IpAddr),
        at: Timestamp,
    ) -> Option<Finding> {
        let (server_key, datagram) = (self.domains.hash(&server), self.domains.hash(&at));
        let domain = self.entry((client, server_key), at)?;
        domain.add_answer(datagram, OTHER_DATAGRAM_BYTES);
        let (increase, since) = domain.take_increase()?;
        let (kind, peer) = (FindingKind::DnsTunnel, server.to_string());
        Some(Finding { host: client, kind, peer, count: increase.into(), since, at })
    }

    fn entry(&mut self, key: (IpAddr, u64), at: Timestamp) -> Option<&mut DomainStatistics> {
        let domain = self.domains.renew(key, self.max_domains, || DomainStatistics::new(at))?;
        if at.since(domain.since) >= WINDOW {
            *domain = DomainStatistics::new(at);
        }
        Some(domain)
    }

    #[cfg(test)]
    pub(super) fn len(&self) -> usize {
        self.domains.len()
    }
}

/// Returns whether ordinary programs query text records of this name: service names (RFC 8552) for DKIM, DMARC or
/// certificates, and SPF records (RFC 7208), of which bulk mail providers have one for each customer.
fn is_service_name(name: &[u8]) -> bool {
    name.starts_with(b"_")
        || name.windows(2).any(|window| window == b"._")
        || name.windows(3).any(|window| window.eq_ignore_ascii_case(b"spf"))
}

impl DomainStatistics {
    fn new(since: Timestamp) -> Self {
        Self {
            since,
            names: LinearCounter::default(),
            answers: LinearCounter::default(),
            text_answers: 0,
            answer_bytes: 0,
            text_names: 0,
            long_names: 0,
            bytes: 0,
            is_blocklist: false,
            has_policies: false,
            download: Download::default(),
            load: LoadTestSigns::default(),
            reported: 0,
        }
    }

    /// Returns the increase since the last finding, and since when it is counted, if the count makes a tunnel and has
    /// doubled since then.
    fn take_increase(&mut self) -> Option<(u16, Timestamp)> {
        let count = self.data_count().max(if self.download.is_file() { MIN_NAMES } else { 0 });
        if count < MIN_ESTIMATE.max(self.reported.saturating_mul(2)) {
            return None;
        }
        let count = count.max(MIN_NAMES);
        Some((count - std::mem::replace(&mut self.reported, count), self.since))
    }

    fn add_name(&mut self, hash: u64, holds_text: bool, length: usize) {
        let new = self.names.add(hash);
        if new > 0 {
            *(if holds_text { &mut self.text_names } else { &mut self.long_names }) += new;
            self.bytes = self.bytes.saturating_add(u32::try_from(length).unwrap_or_default());
        }
    }

    /// Returns whether the answer is new.
    fn add_answer(&mut self, digest: u64, bytes: u32) -> bool {
        let new = self.answers.add(digest);
        if new > 0 {
            self.text_answers += new;
            self.answer_bytes = self.answer_bytes.saturating_add(bytes);
        }
        new > 0
    }

    /// Returns the number of names or of answers that carry data, whichever is larger.
    fn data_count(&self) -> u16 {
        let names = if self.is_blocklist { self.text_names } else { self.text_names + self.long_names };
        let names = if self.bytes < MIN_BYTES || self.load.is_load_test() { 0 } else { names };
        let answers = if self.answer_bytes < MIN_BYTES { 0 } else { self.text_answers };
        u16::try_from((names.max(answers) + SCALE / 2) / SCALE).unwrap_or(u16::MAX)
    }
}

impl LinearCounter {
    /// Adds an item. Returns by how much the estimate grows, scaled by [`SCALE`]: more than one item if others
    /// probably shared a bit, and 0 if the item's bit is set already. The estimate reaches at most about 1,500.
    fn add(&mut self, hash: u64) -> u32 {
        let free: u32 = self.0.iter().map(|word| word.count_zeros()).sum();
        let bit = 1 << (hash >> 8 & 63);
        let word = usize::try_from(hash & 3).ok().and_then(|word| self.0.get_mut(word));
        let Some(word) = word.filter(|word| **word & bit == 0) else { return 0 };
        *word |= bit;
        BITS * SCALE / free.max(1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::application::{Answer, ApplicationProtocol, Name, Question, Text};
    use std::net::Ipv4Addr;

    const HOST: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 0, 0, 1));
    const SERVER: IpAddr = IpAddr::V4(Ipv4Addr::new(203, 0, 113, 9));

    fn answer(name: &str, kind: u16, bytes: u32, address: Option<IpAddr>) -> Dns {
        let answer_digest = name.bytes().map(u64::from).sum();
        let name = Name { text: Text::new(name.as_bytes(), 255) };
        Dns {
            service: ApplicationProtocol::Dns,
            id: 1,
            is_response: true,
            opcode: 0,
            rcode: 0,
            authoritative: false,
            truncated: false,
            recursion_desired: true,
            recursion_available: true,
            questions: 1,
            answers: 1,
            authorities: 0,
            additionals: 0,
            question: Some(Question { name, kind, class: 1 }),
            answer_list: vec![Answer { kind, ttl: 60, size: 4, address }],
            answer_bytes: bytes,
            answer_digest,
            text_bytes: 0,
            text_digest: 0,
            edns_size: None,
            size: 100,
            is_truncated_by_capture: false,
        }
    }

    /// Returns the findings (domain, count) from 2,000 queries with their answers, two per second.
    fn reported(
        kind: u16,
        bytes: u32,
        address: Option<IpAddr>,
        name: impl Fn(u64) -> String,
    ) -> Vec<(String, u64)> {
        reported_of(|n| answer(&name(n), kind, bytes, address))
    }

    /// Returns the findings from any 2,000 messages, two per second.
    fn reported_of(message: impl Fn(u64) -> Dns) -> Vec<(String, u64)> {
        let mut domains = DnsTunnelDetector::new(100, 1);
        let findings = |n| domains.on_message((HOST, SERVER), &message(n), Timestamp::from_secs(n / 2));
        (0..2_000).filter_map(findings).map(|finding| (finding.peer, finding.count)).collect()
    }

    /// Returns an answer that contains this text.
    fn text(name: &str, kind: u16, text: &str) -> Dns {
        let bytes = u32::try_from(text.len()).unwrap();
        let text_digest = text.bytes().fold(7, |digest: u64, byte| {
            (digest ^ u64::from(byte)).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(23)
        });
        Dns { text_bytes: bytes, text_digest, ..answer(name, kind, bytes, None) }
    }

    /// Asserts that there is a finding at the threshold, and then each time that the count has doubled.
    fn assert_doubles(reported: &[(String, u64)], expected_peer: &str) {
        assert!(
            reported.len() >= 5
                && reported.iter().all(|(peer, _)| peer.starts_with(&format!("{expected_peer} (such as "))),
            "{reported:?}"
        );
        let mut sum = 0;
        for (_, increase) in reported {
            assert!(sum == 0 && *increase == 40 || (sum..=sum + sum / 10).contains(increase), "{reported:?}");
            sum += increase;
        }
    }

    /// Returns `count` pseudo-random hexadecimal digits.
    fn digits(n: u64, count: usize) -> String {
        let digit = |place| n.wrapping_add(place).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 60;
        (0u64..).take(count).map(|place| format!("{:x}", digit(place * 7_919))).collect()
    }

    #[test]
    fn tunnels_of_every_record_type_are_reported_again_when_they_doubled() {
        for kind in [kind::NULL, kind::TXT, kind::CNAME, kind::MX, 65_399] {
            let findings = reported(kind, 90, None, |n| format!("{n}{}.t.example.com", digits(n, 10)));
            assert_doubles(&findings, "example.com");
        }
        let addresses =
            reported(1, 4, None, |n| format!("{n}.{}.{}.Example.co.uk", digits(n, 60), digits(n + 9, 60)));
        assert_doubles(&addresses, "example.co.uk");
    }

    #[test]
    fn datagrams_that_are_no_dns_are_a_tunnel_to_the_server_on_the_port_of_dns() {
        let mut domains = DnsTunnelDetector::new(100, 1);
        let mut findings = |seconds: std::ops::Range<u64>| {
            let send = |second| domains.on_other_datagram((HOST, SERVER), Timestamp::from_secs(second));
            let found = seconds.filter_map(send);
            found.map(|finding| (finding.peer, finding.count)).collect::<Vec<_>>()
        };
        assert_eq!(findings(0..30), [], "a few broken messages");
        assert_eq!(findings(30..60), [(SERVER.to_string(), 40)]);
        assert_eq!(findings(10_000..10_030), [], "some hours later");
    }

    #[test]
    fn ordinary_names_are_no_tunnel_however_many_there_are() {
        let listed = Some(IpAddr::V4(Ipv4Addr::new(127, 0, 0, 2)));
        let reversed = |n: u64| format!("{}.{}.7.9", n % 256, n / 256);
        let silent = [
            ("content network", reported(1, 200, None, |n| format!("{}.cloudfront.net", digits(n, 14)))),
            (
                "tracker",
                reported(28, 200, None, |n| {
                    format!("{}.safeframe.example.com", digits(n, 64)[..32].to_owned())
                }),
            ),
            ("blocklist", reported(kind::TXT, 60, listed, |n| format!("{}.bl.example.org", reversed(n)))),
            (
                "hashes",
                reported(1, 4, listed, |n| format!("{}.{}.h.example.org", digits(n, 40), digits(n + 5, 40))),
            ),
            (
                "antivirus",
                reported(kind::TXT, 60, None, |n| format!("{}.i.01.mac.sophosxl.net", digits(n, 60))),
            ),
            ("reverse", reported(12, 60, None, |n| format!("{}.in-addr.arpa", reversed(n)))),
            ("dkim", reported(kind::TXT, 400, None, |n| format!("s{}._domainkey.example.org", n % 9))),
            ("dmarc", reported(kind::TXT, 60, None, |n| format!("_dmarc.{}.example.org", digits(n, 8)))),
            ("spf", reported(kind::TXT, 200, None, |n| format!("{n}.spf03.example.net"))),
            (
                "spf of customers",
                reported(kind::TXT, 40, None, |n| format!("u{}.wl.example.net", n + 10_000_000)),
            ),
            ("mail to many", reported(kind::MX, 60, None, |n| format!("mail.example{n}.org"))),
        ];
        for (case, reported) in silent {
            assert!(reported.is_empty(), "{case}: {reported:?}");
        }
    }

    #[test]
    fn a_tunnel_without_a_domain_is_reported_with_its_server() {
        for kind in [kind::TXT, kind::CNAME, kind::MX] {
            let idle = reported(kind, 40, None, |n| format!("dnscat.{n:04x}{}", digits(n, 30)));
            assert_doubles(&idle, "203.0.113.9");
        }
        let busy = reported(1, 4, None, |n| format!("dnscat.{}.{}", digits(n, 60), digits(n + 9, 60)));
        assert!(busy[0].0.starts_with("203.0.113.9 (such as ...") && busy[0].1 == 40, "{busy:?}");
        // Ordinary queries for names that do not exist either.
        let silent = [
            ("hosts", reported(1, 0, None, |n| format!("host-{n}.rack7"))),
            ("mail greetings", reported(kind::TXT, 0, None, |n| format!("desktop-{}", digits(n, 7)))),
            ("addresses", reported(kind::MX, 0, None, |n| format!("10.0.{}.{}", n / 256, n % 256))),
        ];
        for (case, reported) in silent {
            assert!(reported.is_empty(), "{case}: {reported:?}");
        }
    }

    #[test]
    fn data_in_answers_is_detected_for_any_names() {
        let chunk = |n| digits(n, 120);
        for kind in [kind::TXT, kind::NULL] {
            let counted = reported_of(|n| text(&format!("{n}.f.example.com"), kind, &chunk(n)));
            assert_doubles(&counted, "example.com");
            let repeated = reported_of(|n| text("f.example.com", kind, &chunk(n)));
            assert_eq!(
                repeated[0],
                ("example.com (such as f.example.com)".to_owned(), 40),
                "the same name each time"
            );
        }
        let without_domain = reported_of(|n| text(&n.to_string(), kind::TXT, &chunk(n)));
        assert_eq!(without_domain[0], ("203.0.113.9 (such as 36)".to_owned(), 40));
    }

    #[test]
    fn texts_that_ordinary_programs_query_are_no_tunnel() {
        let listed = |n: u64| format!("{}.{}.7.9.bl.example.org", n % 256, n / 256);
        let silent = [
            (
                "the same text each time",
                reported_of(|_| text("version.example.com", kind::TXT, &digits(1, 90))),
            ),
            ("short", reported_of(|n| text("clock.example.com", kind::TXT, &(n % 39).to_string()))),
            (
                "blocklist",
                reported_of(|n| {
                    text(&listed(n), kind::TXT, &format!("https://bl.example.org/query/{}", listed(n)))
                }),
            ),
            (
                "dkim",
                reported_of(|n| text(&format!("s{n}._domainkey.example.org"), kind::TXT, &digits(n, 390))),
            ),
            ("antivirus", reported_of(|n| text(&format!("{n}.i.sophosxl.net"), kind::TXT, &digits(n, 60)))),
        ];
        for (case, reported) in silent {
            assert!(reported.is_empty(), "{case}: {reported:?}");
        }
    }
}
