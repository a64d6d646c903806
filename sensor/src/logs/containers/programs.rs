//! Recognises the server in a container that has no annotation.

use super::container::PublishedPort;
use netguard_core::logs::{
    KnownLine, Program, ServiceKind,
    services::{SERVICES, Service},
};
use netguard_detect::logs::{AccessFormat, ContainerLines, SyslogMessage, Unwrapped, read_line, writers_of};

/// How the output of the official images begins.
const FIRST_WORDS: [(&str, &str); 3] = [
    ("/docker-entrypoint.sh: /docker-entrypoint.d/", "nginx"),
    ("AH00558: ", "apache2"),
    ("[NOTICE]   (1) : ", "haproxy"),
];

/// Containers of ingress controllers whose names have no server: the name, a word in that of the pod, and the server.
const CONTROLLERS: [(&str, &str, &str); 3] = [
    ("kubernetes-ingress-controller", "", "haproxy"),
    ("access-logs", "haproxy", "haproxy"),
    ("proxy", "kong", "nginx"),
];

/// Returns the server in the name of a container, image or command, such as `shop-nginx`.
pub(super) fn program_of_name(name: &str) -> Option<&'static str> {
    let has = |word: &str| name.split(['-', '_', '.']).any(|found| found == word);
    let found = SERVICES.iter().find(|it| it.image_words.iter().any(|word| has(word)) && !has("exporter"));
    found.map(|service| service.name).or((name == "apache").then_some("apache2"))
}

/// Returns `sshd` for a container with its usual port, as in the images of Gitea and Forgejo.
pub(super) fn program_of_ports(ports: &[PublishedPort]) -> Option<&'static str> {
    ports.iter().any(|port| ServiceKind::at_port(port.inner) == Some(ServiceKind::Ssh)).then_some("sshd")
}

/// Returns the server that has written a line, judging by its header, or by the request or login in it. Of several
/// with the same format, `hint` is preferred.
pub(super) fn program_of_line(text: &[u8], hint: Option<&str>) -> Option<&'static Service> {
    let header = SyslogMessage::read(text, crate::logs::local_clock());
    if let Some(program) = Program::from_name(header.program).filter(|it| header.at.is_some() && !it.is_web())
    {
        return SERVICES.iter().find(|service| service.reader == Some(program));
    }
    let format = AccessFormat::default();
    let is_evident = |service: &&Service| match service.reader {
        // Clients can write whole lines into the error log of a web server, and into the log of a database.
        Some(program) if service.is_web() => {
            matches!(read_line(program, &format, text), KnownLine::Request(_))
        }
        _ => !service.kind.is_database(),
    };
    // Traefik's lines begin like those of nginx, and end with a duration.
    let hint = if text.ends_with(b"ms") { Some("traefik") } else { hint };
    writers_of(text, &format).filter(is_evident).min_by_key(|service| Some(service.name) != hint)
}

/// Returns the server in a container of a pod.
pub(super) fn program_in_pod(name: &str, pod: &str, is_alone: impl Fn() -> bool) -> Option<&'static str> {
    // Istio's sidecars, waypoints and egress gateways log the requests of the mesh itself.
    let is_gateway =
        name == "istio-proxy" && !pod.contains("egress") && !pod.contains("waypoint") && is_alone();
    // Ingress controllers name only their pod after the web server.
    let by_pod = program_of_name(pod).filter(|_| name.ends_with("controller"));
    let has_word = |word: &str| word.is_empty() || pod.split('-').any(|found| found == word);
    let controller = CONTROLLERS.iter().find(|(container, word, _)| *container == name && has_word(word));
    let by_chart = controller.map(|(.., program)| *program);
    program_of_name(name).or(by_chart).or(by_pod).or(is_gateway.then_some("envoy"))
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
    let by_request = program_of_line(&text, None).filter(|it| it.is_web()).map(|service| service.name);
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
