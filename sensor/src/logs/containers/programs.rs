//! Recognises the server in a container that has no annotation.

use netguard_core::logs::{KnownLine, Program};
use netguard_detect::logs::{AccessFormat, ContainerLines, Unwrapped, read_line};

/// Words in names, and the programs that they stand for. Many other products have `apache` in theirs.
const NAMES: [(&str, &str); 13] = [
    ("nginx", "nginx"),
    ("openresty", "nginx"),
    ("httpd", "apache2"),
    ("apache2", "apache2"),
    ("traefik", "traefik"),
    ("haproxy", "haproxy"),
    ("caddy", "caddy"),
    ("envoy", "envoy"),
    ("postfix", "postfix"),
    ("mailserver", "postfix"),
    ("dovecot", "dovecot"),
    ("exim", "exim"),
    ("vsftpd", "vsftpd"),
];
/// How the output of the official images begins.
const FIRST_WORDS: [(&str, &str); 3] = [
    ("/docker-entrypoint.sh: /docker-entrypoint.d/", "nginx"),
    ("AH00558: ", "apache2"),
    ("[NOTICE]   (1) : ", "haproxy"),
];

/// Returns the server in the name of a container, image or command, such as `shop-nginx`.
pub(super) fn program_of_name(name: &str) -> Option<&'static str> {
    let has = |word: &str| name.split(['-', '_', '.']).any(|found| found == word);
    let found = NAMES.iter().find(|(word, _)| has(word) && !has("exporter"));
    found.map(|(_, program)| *program).or((name == "apache").then_some("apache2"))
}

/// Returns the server in a container of a pod.
pub(super) fn program_in_pod(name: &str, pod: &str, is_alone: impl Fn() -> bool) -> Option<&'static str> {
    // Istio's sidecars, waypoints and egress gateways log the requests of the mesh itself.
    let is_gateway =
        name == "istio-proxy" && !pod.contains("egress") && !pod.contains("waypoint") && is_alone();
    // Ingress controllers name only their pod after the web server.
    let by_pod = program_of_name(pod).filter(|_| name.ends_with("controller"));
    program_of_name(name).or(by_pod).or(is_gateway.then_some("envoy"))
}

/// Returns the name of the program in a container's image: `nginx` for `docker.io/library/nginx:1.27`.
pub(in crate::logs) fn program_of_image(image: &str) -> &str {
    let name = image.rsplit('/').next().unwrap_or(image);
    name.split([':', '@']).next().unwrap_or(name)
}

/// Returns the web server that wrote the first record of a file. Later ones prove nothing, since a client of any
/// program may be able to add lines.
pub(in crate::logs) fn program_of_record(record: &[u8]) -> Option<&'static str> {
    let Unwrapped::Line { text, .. } = ContainerLines::new(None).read(record) else { return None };
    let is_request = |name: &&str| {
        let known = Program::from_name(name.as_bytes())
            .map(|program| read_line(program, &AccessFormat::default(), &text));
        matches!(known, Some(KnownLine::Request(_)))
    };
    // Traefik's lines begin like those of nginx, and end with a duration.
    let like_nginx = if text.ends_with(b"ms") { "traefik" } else { "nginx" };
    let by_request = [like_nginx, "caddy", "traefik", "haproxy", "envoy"].into_iter().find(is_request);
    by_request.or_else(|| program_of_message(&String::from_utf8_lossy(&text)))
}

fn program_of_message(text: &str) -> Option<&'static str> {
    let is_process =
        |word: &str| word.split_once('#').is_some_and(|(number, _)| number.parse::<u32>().is_ok());
    match text.splitn(7, ' ').collect::<Vec<_>>()[..] {
        [_, _, "[notice]" | "[warn]" | "[error]", process, ..] if is_process(process) => Some("nginx"),
        [_, _, _, _, _, module, _] if module.starts_with("[mpm_") => Some("apache2"),
        _ => FIRST_WORDS.iter().find(|(words, _)| text.starts_with(words)).map(|(_, program)| *program),
    }
}
