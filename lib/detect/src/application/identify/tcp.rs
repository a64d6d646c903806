//! Identifies the protocol of a TCP stream.

use super::Identification;
use crate::application::{ApplicationProtocol, dns};

/// Maximum length of a first line that has to be complete for the decision.
const MAX_FIRST_LINE: usize = 2_048;

/// Byte sequences that only one protocol begins with, in both directions or in one.
const SIGNATURES: &[(ApplicationProtocol, Side, &[u8])] = &[
    (ApplicationProtocol::Ssh, Side::Both, b"SSH-"),
    (ApplicationProtocol::Vnc, Side::Both, b"RFB 00"),
    (ApplicationProtocol::Bittorrent, Side::Both, b"\x13BitTorrent protocol"),
    (ApplicationProtocol::Amqp, Side::Both, b"AMQP\0"),
    (ApplicationProtocol::Amqp, Side::Both, b"AMQP\x01\x01\0"),
    (ApplicationProtocol::Amqp, Side::Both, b"AMQP\x03\x01\0"),
    (ApplicationProtocol::Rsync, Side::Both, b"@RSYNCD:"),
    (ApplicationProtocol::Bitcoin, Side::Both, b"\xf9\xbe\xb4\xd9"),
    (ApplicationProtocol::Http, Side::Server, b"HTTP/1."),
    (ApplicationProtocol::Http, Side::Server, b"HTTP/0."),
    (ApplicationProtocol::Rtsp, Side::Server, b"RTSP/1.0"),
    (ApplicationProtocol::Sip, Side::Server, b"SIP/2.0"),
    (ApplicationProtocol::Imap, Side::Server, b"* OK"),
    (ApplicationProtocol::Imap, Side::Server, b"* PREAUTH"),
    (ApplicationProtocol::Imap, Side::Server, b"* BYE"),
    (ApplicationProtocol::Redis, Side::Server, b"+PONG\r"),
    (ApplicationProtocol::Redis, Side::Server, b"-NOAUTH"),
    (ApplicationProtocol::Redis, Side::Server, b"-DENIED Redis"),
    (ApplicationProtocol::Irc, Side::Client, b"CAP LS"),
    (ApplicationProtocol::Irc, Side::Client, b"NICK "),
    (ApplicationProtocol::Irc, Side::Server, b":irc"),
    (ApplicationProtocol::Http2, Side::Client, b"PRI * HTTP/2.0"),
    (ApplicationProtocol::Memcached, Side::Client, b"gets "),
    (ApplicationProtocol::Memcached, Side::Client, b"stats\r"),
    (ApplicationProtocol::Memcached, Side::Client, b"stats "),
    (ApplicationProtocol::Smb, Side::Client, b"SMBr"),
];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Side {
    Client,
    Server,
    Both,
}

/// Methods that no other protocol uses (RFC 9110, RFC 4918 and others).
const HTTP_METHODS: &[&[u8]] = &[
    b"GET ",
    b"POST ",
    b"HEAD ",
    b"PUT ",
    b"DELETE ",
    b"PATCH ",
    b"TRACE ",
    b"CONNECT ",
    b"PROPFIND ",
    b"PROPPATCH ",
    b"MKCOL ",
    b"COPY ",
    b"MOVE ",
    b"LOCK ",
    b"UNLOCK ",
    b"REPORT ",
    b"SEARCH ",
];

/// Client commands that distinguish the two services that greet with `220`.
const FTP_COMMANDS: &[&[u8]] = &[b"AUTH TLS", b"AUTH SSL", b"FEAT", b"SYST"];
const SMTP_COMMANDS: &[&[u8]] = &[b"EHLO", b"HELO", b"LHLO", b"STARTTLS", b"MAIL FROM"];

pub(super) fn identify(from_initiator: bool, data: &[u8], service_port: u16) -> Identification {
    let mut guess = Identification::Unknown;
    for (service, side, signature) in SIGNATURES {
        // Compare the first byte before anything else, since it excludes nearly all.
        if data.first().is_some_and(|first| signature.first() != Some(first))
            || !matches!(
                (side, from_initiator),
                (Side::Both, _) | (Side::Client, true) | (Side::Server, false)
            )
        {
            continue;
        }
        if data.starts_with(signature) {
            return Identification::Identified(*service);
        }
        if signature.starts_with(data) {
            guess = Identification::NeedMore;
        }
    }
    let line = match from_initiator {
        true => identify_client_line(data, service_port),
        false => identify_server_line(data, service_port),
    };
    for found in [line, identify_binary(from_initiator, data, service_port)] {
        match found {
            Identification::Identified(service) => return Identification::Identified(service),
            Identification::NeedMore => guess = Identification::NeedMore,
            Identification::Unknown => {}
        }
    }
    guess
}

fn starts_with_any(data: &[u8], words: &[&[u8]]) -> bool {
    words.iter().any(|word| data.get(..word.len()).is_some_and(|begin| begin.eq_ignore_ascii_case(word)))
}

fn identify_client_line(data: &[u8], service_port: u16) -> Identification {
    if HTTP_METHODS.iter().any(|method| data.starts_with(method)) {
        return Identification::Identified(ApplicationProtocol::Http);
    }
    if starts_with_any(data, SMTP_COMMANDS) {
        return Identification::Identified(ApplicationProtocol::Smtp);
    }
    if starts_with_any(data, FTP_COMMANDS) {
        return Identification::Identified(ApplicationProtocol::Ftp);
    }
    let printable = data.iter().take(64).all(|byte| matches!(byte, b'\t' | b'\r' | b'\n' | b' '..=b'~'));
    if !printable {
        return Identification::Unknown;
    }
    let Some(end) = memchr::memchr(b'\n', data) else {
        return if data.len() < MAX_FIRST_LINE { Identification::NeedMore } else { Identification::Unknown };
    };
    let line = data.get(..end).unwrap_or_default().trim_ascii_end();
    let last = line.rsplit(|byte| *byte == b' ').next().unwrap_or_default();
    let second = line.split(|byte| *byte == b' ').nth(1).unwrap_or_default();
    match last {
        b"HTTP/1.1" | b"HTTP/1.0" => return Identification::Identified(ApplicationProtocol::Http),
        b"SIP/2.0" => return Identification::Identified(ApplicationProtocol::Sip),
        b"RTSP/1.0" => return Identification::Identified(ApplicationProtocol::Rtsp),
        _ => {}
    }
    match data.split(|byte| matches!(byte, b' ' | b'\r' | b'\n')).next().unwrap_or_default() {
        b"USER" | b"user" if line.iter().filter(|byte| **byte == b' ').count() >= 4 => {
            Identification::Identified(ApplicationProtocol::Irc)
        }
        // A POP3 server would already have been identified by its greeting.
        b"USER" | b"user" | b"User" => Identification::Identified(if matches!(service_port, 110 | 995) {
            ApplicationProtocol::Pop3
        } else {
            ApplicationProtocol::Ftp
        }),
        b"CAPA" | b"APOP" | b"STLS" => Identification::Identified(ApplicationProtocol::Pop3),
        b"PING" | b"INFO" if service_port == 6379 => Identification::Identified(ApplicationProtocol::Redis),
        _ if second.eq_ignore_ascii_case(b"LOGIN")
            || second.eq_ignore_ascii_case(b"CAPABILITY")
            || second.eq_ignore_ascii_case(b"AUTHENTICATE") =>
        {
            Identification::Identified(ApplicationProtocol::Imap)
        }
        first if first.starts_with(b"*") && is_redis_array(data) => {
            Identification::Identified(ApplicationProtocol::Redis)
        }
        _ => Identification::Unknown,
    }
}

/// Returns whether this is a Redis command: `*1\r\n$4\r\nPING`.
fn is_redis_array(data: &[u8]) -> bool {
    let mut lines = data.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii_end);
    let number = |line: Option<&[u8]>, sign: u8| {
        line.and_then(|line| line.strip_prefix(&[sign]))
            .is_some_and(|digits| !digits.is_empty() && digits.iter().all(u8::is_ascii_digit))
    };
    number(lines.next(), b'*') && number(lines.next(), b'$')
}

/// Identifies the greeting of a server.
fn identify_server_line(data: &[u8], service_port: u16) -> Identification {
    if data.starts_with(b"+OK") {
        // Redis responses begin the same way, but a Redis server never speaks first.
        return if service_port == 6379 {
            Identification::Identified(ApplicationProtocol::Redis)
        } else {
            Identification::Identified(ApplicationProtocol::Pop3)
        };
    }
    if data.starts_with(b"220") && matches!(data.get(3), Some(b' ' | b'-')) {
        let line = data.split(|byte| *byte == b'\n').next().unwrap_or_default();
        let contains = |word: &[u8]| line.windows(word.len()).any(|window| window.eq_ignore_ascii_case(word));
        return match (contains(b"ftp"), contains(b"smtp") || contains(b"mail"), service_port) {
            (true, false, _) | (_, _, 21) => Identification::Identified(ApplicationProtocol::Ftp),
            (_, true, _) | (_, _, 25 | 587 | 465 | 2525) => {
                Identification::Identified(ApplicationProtocol::Smtp)
            }
            // The client's command will decide.
            _ => Identification::NeedMore,
        };
    }
    let is_partial = |word: &[u8]| word.starts_with(data) && data.len() < word.len();
    if is_partial(b"+OK") || is_partial(b"220 ") || data.starts_with(b"220") && data.len() == 3 {
        return Identification::NeedMore;
    }
    if data.starts_with(b":") && memchr::memmem::find(data, b" NOTICE ").is_some() {
        return Identification::Identified(ApplicationProtocol::Irc);
    }
    Identification::Unknown
}

fn identify_binary(from_initiator: bool, data: &[u8], port: u16) -> Identification {
    // Telnet begins with an option: WILL, WON'T, DO, DON'T, or a subnegotiation.
    match data {
        [255, 250..=254, _, ..] => return Identification::Identified(ApplicationProtocol::Telnet),
        [255] | [255, 250..=254] => return Identification::NeedMore,
        _ => {}
    }
    let Some(first) = data.first_chunk() else {
        // These bytes can begin one of the protocols below.
        let is_possible =
            matches!(data.first(), Some(0..=0x32 | 0x80 | 0x81)) || port == 53 || !from_initiator;
        return if is_possible && !data.is_empty() {
            Identification::NeedMore
        } else {
            Identification::Unknown
        };
    };
    let service = identify_greeting(from_initiator, first, data, port);
    match service.or_else(|| identify_message(first, data, port)) {
        Some(service) => Identification::Identified(service),
        None if is_partial_dns_query(first, data) => Identification::NeedMore,
        None => Identification::Unknown,
    }
}

/// Identifies protocols by how a connection begins. `first` are the first bytes of `data`.
fn identify_greeting(
    from_initiator: bool,
    first: &[u8; 8],
    data: &[u8],
    port: u16,
) -> Option<ApplicationProtocol> {
    let [a, b, c, d, e, f, g, h] = *first;
    let length = u32::from_be_bytes([a, b, c, d]);
    let rest = data.get(4..).unwrap_or_default();
    match (a, b) {
        // A TLS record of type handshake or alert, version 3.x, with a hello in it.
        (22, 3) if c <= 4 && (f == if from_initiator { 1 } else { 2 }) => Some(ApplicationProtocol::Tls),
        (21, 3) if c <= 4 && d == 0 && e == 2 && matches!(f, 1 | 2) => Some(ApplicationProtocol::Tls),
        // A hello in the format of SSL 2 that offers SSL 3 or TLS.
        (0x80.., _) if from_initiator && c == 1 && d == 3 && e <= 3 && usize::from(b) + 2 <= data.len() => {
            Some(ApplicationProtocol::Tls)
        }
        // TPKT with a connection request or confirmation of X.224 (RDP, S7comm), or S7 data.
        (3, 0) if e > 5 && matches!(f, 0xe0 | 0xd0) => match port {
            102 => Some(ApplicationProtocol::S7comm),
            _ => Some(ApplicationProtocol::Rdp),
        },
        (3, 0) if f == 0xf0 && data.get(7) == Some(&0x32) => Some(ApplicationProtocol::S7comm),
        (0, _) if matches!(rest, [0xfd..=0xff, b'S', b'M', b'B', ..]) => Some(ApplicationProtocol::Smb),
        // NetBIOS session request with two names of 34 bytes.
        (0x81, 0) if c == 0 && d == 68 => Some(ApplicationProtocol::NetbiosSession),
        (0, 0) if from_initiator && is_postgresql(length, [e, f, g, h]) => {
            Some(ApplicationProtocol::Postgresql)
        }
        // MySQL: a greeting of protocol 10 with a version that begins with a digit, or an error instead.
        _ if !from_initiator && c == 0 && d == 0 && e == 10 && f.is_ascii_digit() => {
            Some(ApplicationProtocol::Mysql)
        }
        _ if !from_initiator
            && c == 0
            && d == 0
            && e == 0xff
            && matches!(f, 0x10 | 0x69 | 0x6a)
            && g == 4 =>
        {
            Some(ApplicationProtocol::Mysql)
        }
        // SQL Server: pre-login in a single packet.
        (0x12, 1) if from_initiator && g == 0 => Some(ApplicationProtocol::Mssql),
        _ => None,
    }
}

/// Returns whether a message of this length, with this code after it, begins a connection to PostgreSQL.
fn is_postgresql(length: u32, code: [u8; 4]) -> bool {
    match code {
        // Start-up of protocol 3. Its minor version is 0, and 2 since PostgreSQL 18.
        [0, 3, _, _] => length < 10_000,
        // A request for TLS or for GSS encryption.
        [4, 0xd2, 0x16, 0x2f | 0x30] => length == 8,
        // A request to cancel a query, with the process and a key of up to 256 bytes.
        [4, 0xd2, 0x16, 0x2e] => (16..=268).contains(&length),
        _ => false,
    }
}

/// Identifies protocols by the form that all their messages have. `first` are the first bytes of `data`.
fn identify_message(first: &[u8; 8], data: &[u8], port: u16) -> Option<ApplicationProtocol> {
    let [a, b, c, d, e, f, _, _] = *first;
    match (a, b) {
        // MQTT CONNECT with the protocol name.
        (0x10, _)
            if memchr::memmem::find(data.get(2..16.min(data.len())).unwrap_or_default(), b"\0\x04MQTT")
                .is_some()
                || memchr::memmem::find(
                    data.get(2..16.min(data.len())).unwrap_or_default(),
                    b"\0\x06MQIsdp",
                )
                .is_some() =>
        {
            Some(ApplicationProtocol::Mqtt)
        }
        // LDAP: a sequence with a short message id, and a bind, search or extended request or its response.
        (0x30, _) if is_ldap(data) => Some(ApplicationProtocol::Ldap),
        // Kerberos after its length: AS, TGS or AP messages.
        (0, 0) if matches!(e, 0x6a..=0x6f | 0x7e) && matches!(f, 0x81 | 0x82) => {
            Some(ApplicationProtocol::Kerberos)
        }
        // DNP3: the start bytes, a length of at least 5, and a function of the primary or secondary station.
        (5, 100) if c >= 5 && matches!(d & 0x4f, 0x40 | 0x42..=0x44 | 0x49 | 0 | 1 | 11 | 15) => {
            Some(ApplicationProtocol::Dnp3)
        }
        // Modbus: protocol 0, and the length of the rest.
        _ if c == 0 && d == 0 && port == 502 && usize::from(u16::from_be_bytes([e, f])) + 6 == data.len() => {
            Some(ApplicationProtocol::Modbus)
        }
        // SOCKS only on its port, since its first bytes are not distinctive.
        (4 | 5, 1..=3) if port == 1080 => Some(ApplicationProtocol::Socks),
        // Sun RPC over TCP: a last fragment with a call of version 2.
        (0x80, _) if data.get(8..16) == Some(&[0, 0, 0, 0, 0, 0, 0, 2]) => Some(ApplicationProtocol::Rpc),
        // MongoDB: OP_MSG or OP_QUERY, little endian.
        _ if matches!(data.get(12..16), Some([0xdd, 7, 0, 0] | [0xd4, 7, 0, 0])) && c == 0 && d == 0 => {
            Some(ApplicationProtocol::Mongodb)
        }
        // Git protocol: a hexadecimal length, then the command.
        _ if data.get(4..8) == Some(b"git-") => Some(ApplicationProtocol::Git),
        _ if port == 53 || is_dns_over_tcp(data) => Some(ApplicationProtocol::Dns),
        _ => None,
    }
}

/// Whether the data may be the beginning of a DNS query over TCP.
fn is_partial_dns_query(first: &[u8; 8], data: &[u8]) -> bool {
    let [a, b, _, _, e, f, g, h] = *first;
    a <= 1
        && e & 0x78 == 0
        && f & 0x40 == 0
        && (g, h) == (0, 1)
        && data.len() < usize::from(u16::from_be_bytes([a, b])) + 2
}

fn is_ldap(data: &[u8]) -> bool {
    let after = match data.get(1) {
        Some(0x84) => data.get(6..),
        Some(0x82) => data.get(4..),
        Some(0x81) => data.get(3..),
        Some(0..=0x7f) => data.get(2..),
        _ => None,
    };
    match after {
        Some([2, 1, _, operation, ..]) | Some([2, 2, _, _, operation, ..]) => {
            matches!(operation, 0x60 | 0x61 | 0x63 | 0x64 | 0x65 | 0x77 | 0x78)
        }
        _ => false,
    }
}

fn is_dns_over_tcp(data: &[u8]) -> bool {
    data.split_at_checked(2).is_some_and(|(length, message)| {
        <[u8; 2]>::try_from(length)
            .is_ok_and(|length| usize::from(u16::from_be_bytes(length)) == message.len())
            && dns::looks_like_dns(message)
    })
}
