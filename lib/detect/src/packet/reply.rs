//! Distinguishes requests and replies between equal UDP ports.
//!
//! Servers of these protocols query each other from the port that they serve, so the ports do not show the
//! direction. The first bytes of the payload do.

const DNS: u16 = 53;
const NTP: u16 = 123;
const CLDAP: u16 = 389;
const SSDP: u16 = 1_900;

/// Returns whether a UDP payload is a reply. Always false for protocols other than those above.
pub(super) fn is_reply(port: u16, payload: &[u8]) -> bool {
    match port {
        // The QR flag (RFC 1035 section 4.1.1).
        DNS => payload.get(2).is_some_and(|flags| flags & 0x80 != 0),
        NTP => is_ntp_reply(payload),
        CLDAP => is_ldap_reply(payload),
        SSDP => payload.starts_with(b"HTTP/1."),
        _ => false,
    }
}

/// Servers use mode 4 (RFC 5905 section 7.3). Control messages and `monlist` have a response flag (RFC 9327
/// section 2).
fn is_ntp_reply(payload: &[u8]) -> bool {
    let [first, second, ..] = payload else { return false };
    match first & 0x07 {
        4 => true,
        6 => second & 0x80 != 0,
        7 => first & 0x80 != 0,
        _ => false,
    }
}

/// Checks the operation after the message id: a search result entry, search result done or search result
/// reference (RFC 4511 section 4.5.2).
fn is_ldap_reply(payload: &[u8]) -> bool {
    let [0x30, length, ..] = payload else { return false };
    let id_at = if length & 0x80 == 0 { 2 } else { 2 + usize::from(length & 0x7f) };
    let Some([0x02, id_length, ..]) = payload.get(id_at..) else { return false };
    let operation = payload.get(id_at + 2 + usize::from(*id_length));
    matches!(operation, Some(0x64 | 0x65 | 0x73))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_and_replies_between_servers_are_distinguished_by_payload() {
        let cases: [(u16, &[u8], bool); 12] = [
            (53, &[7, 7, 0x01, 0x00], false),
            (53, &[7, 7, 0x81, 0x80], true),
            (123, &[0x23, 3], false),
            (123, &[0x24, 3], true),
            (123, &[0x21, 3], false),
            (123, &[0x17, 0, 3, 0x2a], false),
            (123, &[0xd7, 0, 3, 0x2a], true),
            (389, &[0x30, 0x25, 2, 1, 1, 0x63, 0x20], false),
            (389, &[0x30, 0x84, 0, 0, 0, 0xa0, 2, 1, 7, 0x64, 0x84], true),
            (1_900, b"M-SEARCH * HTTP/1.1\r\n", false),
            (1_900, b"HTTP/1.1 200 OK\r\n", true),
            (514, b"<34>hello", false),
        ];
        for (port, payload, expected) in cases {
            assert_eq!(is_reply(port, payload), expected, "{port} {}", payload.escape_ascii());
        }
        for port in [53, 123, 389, 1_900] {
            assert!(!is_reply(port, &[]));
        }
    }
}
