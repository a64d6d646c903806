//! Parses the lines of a known program.

use super::{
    AccessFormat, KnownLine, Program,
    access_format::{Unread, read_after_host},
    chatter::is_chatter,
    errors, forego,
    forgery::Forgery,
    proxies::{caddy, envoy, haproxy, traefik},
    services, sshd,
};
use netguard_core::logs::services::{SERVICES, Service};

/// Parses the lines of one log, without the header of syslog, and remembers whether the addresses in it are
/// reliable.
///
/// If no format is configured, it is guessed. Sometimes a line begins with a host name, a list or nothing instead
/// of the client's address. Such a line is not understood. If half of the latest lines are like that, the log
/// contains something there that clients can choose, such as a header, and no line is understood until they stop.
/// Clients can also choose the virtual host at the beginning of a line, but that does not prevent other lines from
/// being understood.
#[derive(Debug, Clone)]
pub struct LogReader {
    program: Program,
    format: AccessFormat,
    /// The lines that had something else in the place of the client's address.
    other_names: LatestLines,
    /// The lines that began with a list. If there are many, an address at the beginning is not reliable.
    lists: LatestLines,
    /// Whether lines begin with the virtual host.
    has_hosts: bool,
    forgery: Forgery,
    failures: services::NamedFailures,
    forgeable: Option<&'static str>,
}

/// One bit for each of the latest lines, which is set for an odd one.
#[derive(Debug, Clone, Copy)]
struct LatestLines(u16);

impl LatestLines {
    const LINES: u32 = 12;
    const MANY: u32 = Self::LINES / 2;

    const fn add(&mut self, is_odd: bool) {
        self.0 = (self.0 << 1 | is_odd as u16) & ((1 << Self::LINES) - 1);
    }

    const fn has_many(self) -> bool {
        self.0.count_ones() >= Self::MANY
    }
}

impl LogReader {
    /// Creates a reader. `format` is used for access logs, and ignored for other lines.
    #[must_use]
    pub const fn new(program: Program, format: AccessFormat) -> Self {
        Self {
            program,
            format,
            other_names: LatestLines(0),
            lists: LatestLines(0),
            has_hosts: false,
            forgery: Forgery::NONE,
            failures: services::NamedFailures::NONE,
            forgeable: None,
        }
    }

    #[must_use]
    pub const fn program(&self) -> Program {
        self.program
    }

    pub fn read<'a>(&mut self, text: &'a [u8]) -> KnownLine<'a> {
        let Some(text) = forego::nginx_text(text).filter(|_| self.program == Program::Nginx) else {
            return self.read_plain(text);
        };
        self.has_hosts = true;
        let mut known = self.read_plain(text);
        if let KnownLine::Request(request) = &mut known
            && !self.format.is_configured()
        {
            // nginx-proxy logs the upstream server where others log `X-Forwarded-For`.
            request.forwarded_for = Default::default();
        }
        known
    }

    fn read_plain<'a>(&mut self, text: &'a [u8]) -> KnownLine<'a> {
        let line = text.strip_suffix(b"\r").unwrap_or(text);
        let parsed = match self.program {
            Program::Sshd => return sshd::read(text),
            program if program.service().is_some() => {
                return self.failures.filter(services::read(program, text));
            }
            Program::Traefik if !self.format.is_configured() => traefik::read(line),
            Program::Haproxy if !self.format.is_configured() => haproxy::read(line),
            Program::Caddy if !self.format.is_configured() => caddy::read(line),
            Program::Envoy if !self.format.is_configured() => envoy::read(line),
            _ => Some(self.read_by_format(text)),
        };
        let known = parsed.unwrap_or(KnownLine::NotUnderstood);
        let remedy = self.forgery.on_line(self.program, line);
        self.forgeable = match &known {
            KnownLine::Request(request) if self.program == Program::Envoy => envoy::forgeable(request),
            KnownLine::Request(_) => remedy,
            _ => None,
        };
        match known {
            KnownLine::NotUnderstood if is_chatter(self.program, line) => KnownLine::Other,
            known => known,
        }
    }

    /// Returns the remedy if a client can have written the whole request that was read last, including its source.
    /// Such a request may only be shown.
    #[must_use]
    pub const fn forgeable(&self) -> Option<&'static str> {
        self.forgeable
    }

    fn read_by_format<'a>(&mut self, text: &'a [u8]) -> KnownLine<'a> {
        let read = match self.format.read(text) {
            // The client requested the page by the address of the host.
            Err(Unread::TwoAddresses) if self.has_hosts => read_after_host(text),
            read => read,
        };
        if matches!(read, Ok(_) | Err(Unread::NoAddress | Unread::List)) {
            self.other_names.add(matches!(read, Err(Unread::NoAddress)));
            self.lists.add(matches!(read, Err(Unread::List)));
        }
        match read {
            Ok(request) => {
                let has_host = !request.host.is_empty();
                self.has_hosts |= has_host;
                let is_certain = !self.other_names.has_many() && (has_host || !self.lists.has_many());
                if is_certain { KnownLine::Request(request) } else { KnownLine::NotUnderstood }
            }
            Err(Unread::Local) => KnownLine::Other,
            Err(Unread::NoAddress | Unread::List) => KnownLine::NotUnderstood,
            Err(Unread::OtherFormat | Unread::TwoAddresses) => errors::read(self.program, text),
        }
    }
}

/// Parses a single line. For a whole log, [`LogReader`] is more reliable.
#[must_use]
pub fn read_line<'a>(program: Program, format: &AccessFormat, text: &'a [u8]) -> KnownLine<'a> {
    LogReader::new(program, format.clone()).read(text)
}

/// Returns the services whose readers find a request or a login in a line.
pub fn writers_of(text: &[u8], format: &AccessFormat) -> impl Iterator<Item = &'static Service> {
    // Its format `common` begins like that of nginx, but has no escapes.
    let is_traefik = !format.is_configured() && traefik::is_common(text);
    SERVICES.iter().filter(move |service| {
        if is_traefik {
            return service.reader == Some(Program::Traefik);
        }
        let known = service.reader.map(|program| read_line(program, format, text));
        !matches!(known, None | Some(KnownLine::Other | KnownLine::NotUnderstood))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const LINE: &[u8] = br#"203.0.113.9 - - [17/May/2015:10:05:03 +0000] "GET / HTTP/1.1" 200 5"#;

    #[test]
    fn an_odd_line_costs_that_line_and_many_cost_the_trust_until_they_stop() {
        let request = r#" - - [17/May/2015:10:05:03 +0000] "GET / HTTP/1.1" 200 5"#;
        for first in ["-", "dsl-12.isp.example", "198.51.100.7, 203.0.113.9"] {
            let mut reader = LogReader::new(Program::Nginx, AccessFormat::default());
            let odd = format!("{first}{request}");
            let mut is_read = |line: &[u8]| matches!(reader.read(line), KnownLine::Request(_));
            for _ in 0..5 {
                assert_eq!([odd.as_bytes(), LINE].map(&mut is_read), [false, true], "{first}");
            }
            assert_eq!([odd.as_bytes(), LINE].map(&mut is_read), [false, false], "{first}");
            assert!((0..100).all(|_| !is_read(odd.as_bytes())), "{first}");
            assert_eq!((0..12).position(|_| is_read(LINE)), Some(6), "{first}");
        }
    }

    #[test]
    fn any_number_of_local_requests_costs_no_trust() {
        let mut reader = LogReader::new(Program::Nginx, AccessFormat::default());
        for first in ["localhost", "unix:"].repeat(10) {
            let local = format!(r#"{first} - - [17/May/2015:10:05:03 +0000] "GET / HTTP/1.1" 200 5"#);
            assert_eq!(reader.read(local.as_bytes()), KnownLine::Other);
        }
        assert!(matches!(reader.read(LINE), KnownLine::Request(_)));
    }

    #[test]
    fn no_host_that_a_client_requests_hides_its_attacks() {
        let mut reader = LogReader::new(Program::Nginx, AccessFormat::default());
        let mut source = |host: &str, line: &[u8]| match reader.read(&[host.as_bytes(), line].concat()) {
            KnownLine::Request(request) => Some(request.source.to_string()),
            _ => None,
        };
        let real = Some("203.0.113.9".to_owned());
        assert_eq!(source("198.51.100.7 ", LINE), None, "it may be a header behind the client");
        assert_eq!(source("shop.example ", LINE), real);
        assert_eq!(source("198.51.100.7 ", LINE), real);
        let refused: &[u8] = br#"203.0.113.9 - - [17/May/2015:10:05:03 +0000] "GET / HTTP/1.1" 400 5"#;
        for host in ["a, ", "198.51.100.7, ", "x - y "] {
            source(host, if host.contains('-') { refused } else { LINE });
            assert_eq!(source("shop.example ", LINE), real, "after {host}");
        }
    }

    #[test]
    fn a_log_may_have_requests_and_errors() {
        let mut reader = LogReader::new(Program::Nginx, AccessFormat::default());
        let error = br#"2012/04/09 11:53:29 [error] 28#0: *7 user "x": password mismatch, client: 203.0.113.9, server: a"#;
        assert!(matches!(reader.read(error), KnownLine::RefusedLogin(_)));
        assert!(matches!(reader.read(LINE), KnownLine::Request(_)));
        assert_eq!(reader.read(b"\xff\x00 garbage"), KnownLine::NotUnderstood);
        assert!(matches!(reader.read(LINE), KnownLine::Request(_)));
    }
}
