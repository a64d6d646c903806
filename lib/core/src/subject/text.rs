//! The text form of subjects. Each text stands for one subject, and each subject has one text.
//!
//! Names of accounts and hosts begin with `account:` and `host:`, and everything in them except visible ASCII
//! characters is percent-encoded. So no name can look like an address, like another name, or like anything else in
//! a terminal.

use super::{Service, Subject, SubjectName};
use crate::{
    net::{Prefix, canonical},
    percent,
};
use percent_encoding::{AsciiSet, CONTROLS, percent_decode_str, utf8_percent_encode};
use std::{
    fmt,
    net::{IpAddr, SocketAddr},
    str::FromStr,
};

const ACCOUNT: &str = "account:";
const HOST: &str = "host:";

impl fmt::Display for Service {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.address {
            IpAddr::V4(address) => write!(f, "{}/{address}:{}", self.protocol, self.port),
            IpAddr::V6(address) => write!(f, "{}/[{address}]:{}", self.protocol, self.port),
        }
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Source(address) => address.fmt(f),
            Self::Service(service) => service.fmt(f),
            Self::Network(network) => network.fmt(f),
            Self::Account(name) => write_name(ACCOUNT, name, f),
            Self::Host(name) => write_name(HOST, name, f),
        }
    }
}

fn write_name(begin: &str, name: &SubjectName, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    const ESCAPED: &AsciiSet = &CONTROLS.add(b' ').add(b'%');
    write!(f, "{begin}{}", utf8_percent_encode(name.as_str(), ESCAPED))
}

/// A text that names no subject.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "name an address, a network as 192.0.2.0/24, a service as tcp/192.0.2.1:80, an account as account:alice, or a host as host:web-1"
)]
pub struct BadSubject;

impl FromStr for Subject {
    type Err = BadSubject;

    /// Parses the text that is displayed. In names, characters that need no encoding for people may stand as they are.
    fn from_str(text: &str) -> Result<Self, BadSubject> {
        if let Some(name) = text.strip_prefix(ACCOUNT) {
            return read_name(name).map(Self::Account);
        }
        if let Some(name) = text.strip_prefix(HOST) {
            return read_name(name).map(Self::Host);
        }
        match text.parse::<Prefix>() {
            Ok(prefix) => Ok(Self::from(prefix)),
            Err(_) => text.parse().map(Self::Service).map_err(|_| BadSubject),
        }
    }
}

fn read_name(text: &str) -> Result<SubjectName, BadSubject> {
    if !percent::has_valid_escapes(text) {
        return Err(BadSubject);
    }
    let name = percent_decode_str(text).decode_utf8().map_err(|_| BadSubject)?;
    SubjectName::new(&name).map_err(|_| BadSubject)
}

impl FromStr for Service {
    type Err = NoService;

    /// Parses the text of [`fmt::Display`], such as `tcp/192.0.2.1:443` or `udp/[2001:db8::1]:53`.
    fn from_str(text: &str) -> Result<Self, NoService> {
        let (protocol, endpoint) = text.split_once('/').ok_or(NoService)?;
        let protocol = protocol.parse().map_err(|_| NoService)?;
        let endpoint: SocketAddr = endpoint.parse().map_err(|_| NoService)?;
        Ok(Self { address: canonical(endpoint.ip()), protocol, port: endpoint.port() })
    }
}

/// A text that names no service.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("not a service: write it as tcp/192.0.2.1:443")]
pub struct NoService;

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn subjects_are_parsed_from_their_text() {
        for text in [
            "192.0.2.1",
            "2001:db8::1",
            "192.0.2.0/24",
            "tcp/192.0.2.1:443",
            "udp/[2001:db8::1]:53",
            "ip/192.0.2.1:0",
            "ip-47/192.0.2.1:0",
            "account:alice",
            "account:CORP\\alice",
            "account:192.0.2.1",
            "account:host:web-1",
            "host:web-1",
        ] {
            let subject: Subject = text.parse().unwrap();
            assert_eq!(subject.to_string(), text);
        }
        assert_eq!("192.0.2.1/32".parse(), Ok(Subject::Source([192, 0, 2, 1].into())));
        assert_eq!("account:jürgen".parse::<Subject>().unwrap().to_string(), "account:j%C3%BCrgen");
    }

    #[test]
    fn a_text_with_two_meanings_is_refused() {
        for bad in [
            "",
            "alice",
            "account:",
            "host:",
            "user:alice",
            "account:%",
            "account:%+1",
            "account:%FF",
            "010.0.0.1",
            "tcp/192.0.2.1",
            "tcp/[192.0.2.1]:80",
            "tcp/2001:db8::1:53",
            "ip-300/192.0.2.1:80",
            &format!("account:{}", "a".repeat(257)),
        ] {
            assert_eq!(bad.parse::<Subject>(), Err(BadSubject), "{bad}");
        }
    }

    proptest! {
        #[test]
        fn a_name_is_shown_in_visible_characters_and_read_back(name in "\\PC{1,40}|[\\x00-\\x7f]{1,40}") {
            let Ok(name) = SubjectName::new(&name) else { return Ok(()) };
            for subject in [Subject::Account(name.clone()), Subject::Host(name)] {
                let text = subject.to_string();
                prop_assert!(text.bytes().all(|byte| byte.is_ascii_graphic()), "{}", text);
                prop_assert_eq!(text.parse(), Ok(subject));
            }
        }
    }
}
