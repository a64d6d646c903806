//! The address to which an FTP client directs data. Ordinary clients name themselves; in a bounce attack (RFC
//! 2577 section 3) they name another host.

use super::super::command::strip_command;
use netguard_core::net::{FIRST_USER_PORT, canonical, is_public};
use std::net::{IpAddr, Ipv4Addr};

/// A bounce: the client requested that an FTP server connect to another host or to a service port.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FtpBounce {
    pub address: IpAddr,
    pub port: u16,
}

impl FtpBounce {
    /// Parses a client's command, and returns the target if it is a bounce.
    pub(super) fn from_command(line: &[u8], client: IpAddr) -> Option<Self> {
        let (address, port) = parse_data_port(line)?;
        let is_service = port < FIRST_USER_PORT;
        // With NAT, the server may know the client by another address, and a company network may translate
        // repeatedly. So a different address counts only if both are public.
        let is_other = address != canonical(client) && is_public(address) && is_public(client);
        (is_service || is_other).then_some(Self { address, port })
    }

    /// Returns whether the target is a service port. Other targets may be legitimate transfers between two
    /// servers, which use a new port for each file.
    #[must_use]
    pub const fn targets_service(&self) -> bool {
        self.port < FIRST_USER_PORT
    }
}

/// Parses `PORT h1,h2,h3,h4,p1,p2` (RFC 959 section 4.1.2) or `EPRT |family|address|port|` (RFC 2428 section
/// 2).
fn parse_data_port(line: &[u8]) -> Option<(IpAddr, u16)> {
    if let Some(numbers) = strip_command(line, "PORT") {
        let text = std::str::from_utf8(numbers).ok()?;
        let numbers: Vec<u8> =
            text.splitn(7, ',').map(|number| number.trim().parse().ok()).collect::<Option<_>>()?;
        let [a, b, c, d, high, low] = *numbers.as_slice() else { return None };
        return Some((Ipv4Addr::new(a, b, c, d).into(), u16::from_be_bytes([high, low])));
    }
    let text = std::str::from_utf8(strip_command(line, "EPRT")?).ok()?;
    let delimiter = text.chars().next()?;
    let fields: Vec<&str> = text.splitn(6, delimiter).collect();
    let ["", _, address, port, ""] = *fields.as_slice() else { return None };
    Some((canonical(address.parse().ok()?), port.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bounce(line: &str, client: &str) -> Option<(String, u16)> {
        let found = FtpBounce::from_command(line.as_bytes(), client.parse().unwrap());
        found.map(|found| (found.address.to_string(), found.port))
    }

    #[test]
    fn connections_to_other_hosts_or_to_services_are_detected() {
        let client = "203.0.113.9";
        let other = |port| Some(("198.51.100.7".to_owned(), port));
        assert_eq!(bounce("PORT 198,51,100,7,0,22", client), other(22));
        assert_eq!(bounce("port 198,51,100,7,156,64", client), other(40_000));
        assert_eq!(bounce("EPRT |1|198.51.100.7|80|", client), other(80));
        assert_eq!(
            bounce("PORT 203,0,113,9,0,25", client).map(|(_, port)| port),
            Some(25),
            "a service of the client's own host"
        );
        assert_eq!(bounce("PORT 10,0,0,8,0,80", "10.0.0.7").map(|(_, port)| port), Some(80));
        assert_eq!(bounce("EPRT |2|2001:db8::7|443|", "2001:db8::9").map(|(_, port)| port), Some(443));
    }

    #[test]
    fn ordinary_active_ftp_is_no_bounce_even_through_nat() {
        for (line, client) in [
            ("PORT 203,0,113,9,195,80", "203.0.113.9"),
            ("PORT 192,168,1,5,195,80", "203.0.113.9"),
            ("PORT 192,168,1,5,195,80", "10.0.0.7"),
            ("PORT 203,0,113,9,195,80", "10.0.0.7"),
            ("EPRT |1|203.0.113.9|50000|", "::ffff:203.0.113.9"),
            ("EPRT |2|2001:db8::9|50000|", "2001:db8::9"),
            ("PASV", "203.0.113.9"),
            ("PORT 1,2,3,4,5", "203.0.113.9"),
            ("PORT 1,2,3,4,5,6,7", "203.0.113.9"),
            ("PORT 1,2,3,4,0,256", "203.0.113.9"),
            ("EPRT |1|nobody|80|", "203.0.113.9"),
            ("EPRT", "203.0.113.9"),
        ] {
            assert_eq!(bounce(line, client), None, "{line} of {client}");
        }
    }
}
