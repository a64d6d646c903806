//! Recognises the payloads that version scanners send to identify a service. Some count only on ports where
//! ordinary clients begin differently.

use memchr::memmem::Finder;
use std::sync::LazyLock;

/// How a probe is recognised.
#[derive(Debug, Clone, Copy)]
enum Match {
    /// The client sends exactly these bytes.
    Exact(&'static [u8]),
    Prefix(&'static [u8]),
    /// The first bytes contain this.
    Contains(&'static [u8]),
}

#[derive(Debug, Clone, Copy)]
enum Ports {
    All,
    /// All except these, where ordinary clients begin the same way.
    Except(&'static [u16]),
    /// Only ports of services that do not speak HTTP.
    NotWeb,
}

/// Well-known ports of services that speak neither HTTP nor a similar protocol.
const NOT_WEB_PORTS: &[u16] = &[
    21, 22, 23, 25, 53, 88, 110, 111, 135, 139, 143, 389, 445, 465, 587, 993, 995, 1433, 1521, 3306, 3389,
    5432, 5900, 6379,
];
/// Number of bytes that are searched.
const SEARCHED_BYTES: usize = 128;

/// Searchers for the probes of type `Contains`, in the order of the table. Creating one takes longer than a
/// search.
static FINDERS: LazyLock<Vec<Option<Finder<'static>>>> = LazyLock::new(|| {
    let finder = |(pattern, _): &'static (Match, Ports)| match pattern {
        Match::Contains(part) => Some(Finder::new(part)),
        _ => None,
    };
    PROBES.iter().map(finder).collect()
});

/// The known probes. Plain HTTP/1.0 requests without headers are also used by load balancers to check web
/// servers.
const PROBES: &[(Match, Ports)] = &[
    (Match::Exact(b"\r\n\r\n"), Ports::Except(&[23])),
    (Match::Exact(b"GET / HTTP/1.0\r\n\r\n"), Ports::NotWeb),
    (Match::Exact(b"OPTIONS / HTTP/1.0\r\n\r\n"), Ports::NotWeb),
    (Match::Exact(b"OPTIONS / RTSP/1.0\r\n\r\n"), Ports::All),
    (Match::Exact(b"HELP\r\n"), Ports::Except(&[21, 25, 119, 465, 587])),
    // A path that provokes an error page, and invented names.
    (Match::Prefix(b"GET /nice%20ports%2C/Tri"), Ports::All),
    (Match::Prefix(b"OPTIONS sip:nm SIP/2.0"), Ports::All),
    (Match::Contains(b"mstshash=nmap"), Ports::All),
    (Match::Contains(b"random1random2"), Ports::All),
    // SMB 1 negotiation.
    (Match::Prefix(b"\0\0\0\xa4\xffSMBr"), Ports::Except(&[139, 445])),
    // DNS over TCP: a query for the server's version, and a status request.
    (Match::Contains(b"\x07version\x04bind\0"), Ports::Except(&[53])),
    (Match::Prefix(b"\0\x0c\0\0\x10\0\0\0\0\0\0\0\0\0"), Ports::Except(&[53])),
    // Sun RPC: a null call of version 2 to the port mapper.
    (Match::Prefix(b"\x80\0\0\x28\x72\xfe\x1d\x13"), Ports::All),
    // X11 with the opposite byte order, the queue of a print server, Java RMI.
    (Match::Prefix(b"\x6c\0\x0b\0\0\0\0\0\0\0\0\0"), Ports::Except(&[6000, 6001, 6002, 6003])),
    (Match::Exact(b"\x01default\n"), Ports::Except(&[515])),
    (Match::Exact(b"JRMI\0\x02K"), Ports::Except(&[1099])),
];

/// Returns the position in the table of the probe that the client's first data matches.
pub(super) fn find_probe(data: &[u8], port: u16) -> Option<u8> {
    let begin = data.get(..SEARCHED_BYTES).unwrap_or(data);
    let position = PROBES.iter().zip(FINDERS.iter()).position(|((pattern, ports), finder)| {
        let matches = match pattern {
            Match::Exact(all) => data == *all,
            Match::Prefix(first) => data.starts_with(first),
            Match::Contains(_) => finder.as_ref().is_some_and(|finder| finder.find(begin).is_some()),
        };
        matches
            && match ports {
                Ports::All => true,
                Ports::Except(usual_ports) => !usual_ports.contains(&port),
                Ports::NotWeb => NOT_WEB_PORTS.contains(&port),
            }
    });
    position.and_then(|position| u8::try_from(position).ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_scans_are_distinguished_from_clients_and_health_checks() {
        for (data, port) in [
            (&b"\r\n\r\n"[..], 5000),
            (b"GET / HTTP/1.0\r\n\r\n", 139),
            (b"OPTIONS / RTSP/1.0\r\n\r\n", 8080),
            (b"HELP\r\n", 9000),
            (b"\0\0\0\xa4\xffSMBr\0\0\0\0", 1025),
            (b"\0\x1e\0\x06\x01\0\0\x01\0\0\0\0\0\0\x07version\x04bind\0\0\x10\0\x03", 135),
        ] {
            assert!(find_probe(data, port).is_some(), "{port} {}", data.escape_ascii());
        }
        for (data, port) in [
            (&b"GET / HTTP/1.0\r\n\r\n"[..], 80),
            (b"OPTIONS / HTTP/1.0\r\n\r\n", 8080),
            (b"GET / HTTP/1.1\r\nHost: a\r\n\r\n", 22),
            (b"OPTIONS rtsp://camera/1 RTSP/1.0\r\nCSeq: 1\r\n\r\n", 554),
            (b"HELP\r\n", 25),
            (b"\0\0\0\xa4\xffSMBr\0\0\0\0", 445),
            (b"\r\n", 4_000),
            (b"", 80),
        ] {
            assert_eq!(find_probe(data, port), None, "{port} {}", data.escape_ascii());
        }
    }
}
