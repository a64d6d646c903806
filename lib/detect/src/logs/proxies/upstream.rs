//! Finds the server to which an ingress controller has passed a request.

use crate::logs::{errors::apache_client, json};
use std::net::IpAddr;

/// The members in the JSON of Traefik, Envoy and nginx.
const MEMBERS: [&[u8]; 3] = [b"ServiceAddr", b"upstream_host", b"upstream_addr"];

/// Returns the upstream address in a line of an access log. It only names the attacked application, and proves nothing.
#[must_use]
pub fn upstream_of(line: &[u8]) -> Option<IpAddr> {
    if line.starts_with(b"{") {
        let (_, value) = json::members(line).find(|(name, _)| MEMBERS.contains(name))?;
        return address_in(value);
    }
    let mut sections = line.rsplit(|byte| *byte == b'"');
    let (end, last_quoted) = (sections.next()?, sections.next()?);
    // Istio and Traefik quote it, after all that the client has sent. In other formats, that field is a header.
    if line.starts_with(b"[") || end.ends_with(b"ms") {
        return address_in(last_quoted);
    }
    // ingress-nginx ends with `[UPSTREAM] [ALTERNATIVE] ADDRESS LENGTH TIME STATUS ID`.
    address_in(end.get(memchr::memmem::rfind(end, b"] ")? + 2..)?)
}

/// Reads `10.244.1.7:8080`, also as a URL or as the first of several tries.
fn address_in(text: &[u8]) -> Option<IpAddr> {
    let first = text.split(|byte| b" ,".contains(byte)).next()?;
    let after_scheme = first.rsplit(|byte| *byte == b'/').next()?;
    apache_client(after_scheme, true).map(|(address, _)| address)
}

#[cfg(test)]
mod tests {
    use super::*;

    const COMBINED: &str = r#"203.0.113.7 - - [02/Mar/2026:08:00:00 +0000] "GET /.env HTTP/1.1" 404 19 "-""#;

    #[test]
    fn each_controller_names_the_pod_that_has_answered() {
        let lines = [
            r#"{"ClientAddr":"203.0.113.7:4000","ServiceAddr":"10.244.1.7:8080"}"#.to_owned(),
            r#"{"method":"GET","upstream_host":"10.244.1.7:8080"}"#.to_owned(),
            format!(r#"{COMBINED} "-" 1 "shop-web@kubernetes" "http://10.244.1.7:8080" 3ms"#),
            format!(r#"{COMBINED} "curl" 80 0.001 [shop-web-80] [] 10.244.1.7:8080 19 0.001 404 a1"#),
            r#"[2026-03-02T08:00:00.000Z] "GET / HTTP/1.1" 404 - "-" "shop" "10.244.1.7:8080" outbound|80||web 10.244.2.3:5000 - -"#
                .to_owned(),
        ];
        for line in lines {
            assert_eq!(upstream_of(line.as_bytes()), "10.244.1.7".parse().ok(), "{line}");
        }
    }

    #[test]
    fn a_client_cannot_name_an_application() {
        let lines = [
            format!(r#"{COMBINED} "10.244.1.7:8080" 0.003"#),
            format!(r#"{COMBINED} "10.244.1.7:8080" 1 "-" "-" 0ms"#),
            r#"{"RequestPath":"/\",\"ServiceAddr\":\"10.244.1.7:8080"}"#.to_owned(),
        ];
        for line in lines {
            assert_eq!(upstream_of(line.as_bytes()), None, "{line}");
        }
    }
}
