//! Recognises what web servers, their images and their ingress controllers write beside requests.

use super::Program;

// Each text is the beginning of a line. `9` stands for any digit.
const NGINX: &[&str] = &[
    "/docker-entrypoint.sh: ",
    "99-",
    "nginx: [",
    "nginx version: ",
    "-----",
    "NGINX Ingress",
    "Release: ",
    "Build: ",
    "Repository: ",
    "starting nginx",
    "time=9999-",
];
const APACHE: &[&str] = &["AH99999: "];
const TRAEFIK: &[&str] = &[
    "9999-99-99T",
    "\x1b[",
    "time=\"",
    "Version check ",
    "You will not ",
    "Stats collection ",
    "Help us ",
    "Many thanks ",
    "More details",
    "Traefik ",
];
const HAPROXY: &[&str] = &[
    "[NOTICE]",
    "[WARNING]",
    "[ALERT]",
    "Proxy ",
    "Server ",
    "Backup Server ",
    "Health check ",
    "Stopping ",
    "backend ",
    "9999/99/99 ",
    "s6-rc: ",
    "Memory limit ",
];
const ENVOY: &[&str] = &["[9999-99-99 ", "9999-99-99T"];
/// The logger of Kubernetes, which ingress controllers use.
const KLOG: &[&str] = &["I9999 ", "W9999 ", "E9999 "];

/// Whether a line without a request is usual for a program.
pub(super) fn is_chatter(program: Program, line: &[u8]) -> bool {
    let beginnings = match program {
        Program::Nginx => NGINX,
        Program::Apache => APACHE,
        Program::Traefik => TRAEFIK,
        Program::Haproxy => HAPROXY,
        Program::Envoy => ENVOY,
        _ => &[],
    };
    let line = line.trim_ascii();
    let is_known = beginnings.iter().chain(KLOG).any(|beginning| begins_like(line, beginning));
    // An access log in an unknown format may begin in the same way.
    line.is_empty() || is_known && memchr::memmem::find(line, b" HTTP/").is_none()
}

fn begins_like(line: &[u8], beginning: &str) -> bool {
    let fits = |(expected, byte): (u8, &u8)| expected == *byte || expected == b'9' && byte.is_ascii_digit();
    line.len() >= beginning.len() && beginning.bytes().zip(line).all(fits)
}
