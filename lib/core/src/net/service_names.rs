//! The names of services by their usual ports.

use super::Protocol;
use serde::{Deserialize, Serialize};

/// A service on any host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ServicePort {
    pub protocol: Protocol,
    pub port: u16,
}

impl ServicePort {
    /// Returns `None` for port 0, which stands for a whole host or a protocol without ports.
    #[must_use]
    pub const fn new(protocol: Protocol, port: u16) -> Option<Self> {
        if port == 0 { None } else { Some(Self { protocol, port }) }
    }
}

/// The name, the title and the ports of each service. The ports are those of IANA, and customary ones.
const SERVICES: &[(&str, &str, &[u16])] = &[
    ("ftp", "FTP", &[21, 990]),
    ("ssh", "SSH", &[22, 2222]),
    ("telnet", "Telnet", &[23, 2323]),
    ("smtp", "SMTP", &[25, 465, 587]),
    ("dns", "DNS", &[53]),
    ("http", "HTTP", &[80, 8000, 8080]),
    ("pop3", "POP3", &[110, 995]),
    ("ntp", "NTP", &[123]),
    ("imap", "IMAP", &[143, 993]),
    ("ldap", "LDAP", &[389, 636]),
    ("https", "HTTPS", &[443, 8443]),
    ("smb", "SMB", &[139, 445]),
    ("mssql", "SQL Server", &[1433]),
    ("mqtt", "MQTT", &[1883, 8883]),
    ("mysql", "MySQL", &[3306]),
    ("rdp", "RDP", &[3389]),
    ("sip", "SIP", &[5060, 5061]),
    ("postgresql", "PostgreSQL", &[5432]),
    ("vnc", "VNC", &[5900]),
    ("redis", "Redis", &[6379]),
    ("mongodb", "MongoDB", &[27017]),
];

/// Returns the name of the service at a port, such as `ssh`, or else a text such as `tcp/8081`.
#[must_use]
pub fn service_name(protocol: Protocol, port: u16) -> String {
    let known = SERVICES.iter().find(|(.., ports)| ports.contains(&port));
    known.map_or_else(|| format!("{protocol}/{port}"), |(name, ..)| (*name).to_owned())
}

/// Returns the title of a service, such as "SSH" for `ssh`, or the name itself if it is not known.
#[must_use]
pub fn service_title(name: &str) -> &str {
    SERVICES.iter().find(|(known, ..)| *known == name).map_or(name, |(_, title, _)| title)
}

/// Returns the usual ports of the service with this name, or none if it is not known.
#[must_use]
pub fn service_ports(name: &str) -> &'static [u16] {
    SERVICES.iter().find(|(known, ..)| *known == name).map(|(.., ports)| *ports).unwrap_or_default()
}

/// Whether a text in lower case is the name of a known service.
#[must_use]
pub fn is_service_name(name: &str) -> bool {
    SERVICES.iter().any(|(known, ..)| *known == name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_port_is_named_by_its_number() {
        let names = [22, 8081].map(|port| service_name(Protocol::TCP, port));
        assert_eq!(names.each_ref().map(|name| service_title(name)), ["SSH", "tcp/8081"]);
    }
}
