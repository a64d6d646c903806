//! Reads the names of the network interfaces: gRPC calls with the numbers of their fields, and HTTP paths and
//! headers.

use super::{Surface, files::files_below};
use std::{fs, path::Path};

/// The paths that users put into the settings of other programs, besides those below `/v1/`.
const PATHS: [&str; 7] = ["/metrics", "/healthz", "/readyz", "/health", "/mcp", "/ui/", "/ui/oidc/callback"];

pub(super) fn read(root: &Path, surface: &mut Surface) {
    for path in files_below(&root.join("proto/proto/netguard"), "proto") {
        add_protocol(&fs::read_to_string(path).unwrap(), surface);
    }
    for member in ["console", "coordinator", "lib/daemon", "responder"] {
        for path in files_below(&root.join(member).join("src"), "rs") {
            let text = fs::read_to_string(path).unwrap();
            add_http_names(text.split("#[cfg(test)]").next().unwrap_or_default(), surface);
        }
    }
}

/// Reads a protocol file that has at most one field, value or call per line, like those of this repository.
fn add_protocol(text: &str, surface: &mut Surface) {
    let (mut package, mut open_scopes) = (String::new(), Vec::new());
    for line in text.lines() {
        // The options of a field are in brackets.
        let line = line.split("//").next().unwrap_or_default().split(" [").next().unwrap_or_default().trim();
        let words: Vec<_> = line.split([' ', '(', ')', ';']).filter(|word| !word.is_empty()).collect();
        match words.as_slice() {
            ["package", name] => (*name).clone_into(&mut package),
            ["message" | "enum" | "service", name, "{"] => open_scopes.push(format!("{package}.{name}")),
            // The fields of a `oneof` belong to the message around it.
            ["oneof", _, "{"] => open_scopes.extend(open_scopes.last().cloned()),
            ["option", ..] => {}
            ["rpc", call, ..] => {
                let messages: Vec<_> = line.split(['(', ')']).skip(1).step_by(2).take(2).collect();
                surface
                    .add(format!("call {}/{call}", open_scopes.last().unwrap()), messages.join(" returns "));
            }
            [.., name, "=", number] if !open_scopes.is_empty() => {
                let kind = line.split_once(&format!("{name} =")).map_or("", |(kind, _)| kind);
                surface.add(
                    format!("message {} {number}", open_scopes.last().unwrap()),
                    format!("{kind}{name}"),
                );
            }
            _ => {}
        }
        if line.ends_with('}') && !line.contains('{') {
            open_scopes.pop();
        }
    }
    assert!(open_scopes.is_empty(), "{open_scopes:?} is not closed");
}

/// Adds the HTTP paths and response headers that are string literals in the source.
fn add_http_names(text: &str, surface: &mut Surface) {
    for literal in text.split('"').skip(1).step_by(2) {
        // The console calls `/v1/chat/` at a model's server.
        if PATHS.contains(&literal) || literal.starts_with("/v1/") && !literal.starts_with("/v1/chat/") {
            surface.add(format!("route {literal}"), "");
        } else if literal.starts_with("x-netguard-") || literal == "netguard-stale" {
            surface.add(format!("header {literal}"), "");
        }
    }
}
