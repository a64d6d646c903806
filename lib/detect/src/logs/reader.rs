//! Parses the lines of a known program.

use super::{
    AccessFormat, KnownLine, Program,
    access_format::{Unread, read_after_host},
    errors, sshd,
};

/// Parses the lines of one log, without the header of syslog, and remembers whether the addresses in it are
/// reliable.
///
/// If no format is configured, it is guessed. Sometimes a line begins with a host name, a list or nothing instead
/// of the client's address. Then the log contains something there that clients can choose, such as a header, and no
/// further line is understood until its format is configured. Clients can also choose the virtual host at the
/// beginning of a line, but that does not prevent other lines from being understood.
#[derive(Debug, Clone)]
pub struct LogReader {
    program: Program,
    format: AccessFormat,
    /// Whether a line had something else in the place of the client's address.
    has_other_names: bool,
    /// Whether a line began with a list. Then an address at the beginning is not reliable.
    has_lists: bool,
    /// Whether lines begin with the virtual host.
    has_hosts: bool,
}

impl LogReader {
    /// Creates a reader. `format` is used for access logs, and ignored for other lines.
    #[must_use]
    pub const fn new(program: Program, format: AccessFormat) -> Self {
        Self { program, format, has_other_names: false, has_lists: false, has_hosts: false }
    }

    #[must_use]
    pub const fn program(&self) -> Program {
        self.program
    }

    pub fn read<'a>(&mut self, text: &'a [u8]) -> KnownLine<'a> {
        if self.program == Program::Sshd {
            return sshd::read(text);
        }
        let read = match self.format.read(text) {
            // The client requested the page by the address of the host.
            Err(Unread::TwoAddresses) if self.has_hosts => read_after_host(text),
            read => read,
        };
        match read {
            Ok(request) => {
                let has_host = !request.host.is_empty();
                self.has_hosts |= has_host;
                let is_certain = !self.has_other_names && (has_host || !self.has_lists);
                if is_certain { KnownLine::Request(request) } else { KnownLine::NotUnderstood }
            }
            Err(Unread::Local) => KnownLine::Other,
            Err(Unread::NoAddress) => {
                self.has_other_names = true;
                KnownLine::NotUnderstood
            }
            Err(Unread::List) => {
                self.has_lists = true;
                KnownLine::NotUnderstood
            }
            Err(Unread::OtherFormat | Unread::TwoAddresses) => errors::read(self.program, text),
        }
    }
}

/// Parses a single line. For a whole log, [`LogReader`] is more reliable.
#[must_use]
pub fn read_line<'a>(program: Program, format: &AccessFormat, text: &'a [u8]) -> KnownLine<'a> {
    LogReader::new(program, format.clone()).read(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    const LINE: &[u8] = br#"203.0.113.9 - - [17/May/2015:10:05:03 +0000] "GET / HTTP/1.1" 200 5"#;

    #[test]
    fn a_log_with_a_header_in_the_place_of_the_client_is_not_trusted() {
        let mut reader = LogReader::new(Program::Nginx, AccessFormat::default());
        assert!(matches!(reader.read(LINE), KnownLine::Request(_)));
        let direct = br#"- - - [17/May/2015:10:05:03 +0000] "GET / HTTP/1.1" 200 5"#;
        assert_eq!(reader.read(direct), KnownLine::NotUnderstood);
        assert_eq!(reader.read(LINE), KnownLine::NotUnderstood);
        let mut reader = LogReader::new(Program::Nginx, AccessFormat::default());
        assert_eq!(reader.read(&[b"198.51.100.7, ".as_slice(), LINE].concat()), KnownLine::NotUnderstood);
        assert_eq!(reader.read(LINE), KnownLine::NotUnderstood);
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
