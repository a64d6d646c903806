//! Finds out which source a line names, and how certain that is.

use super::{finding::Origin, line_time::written_at};
use crate::logs::{
    Author, HiddenClients, Line, Log, Witness,
    proxies::{Client, Proxies},
};
use netguard_core::{
    logs::{KnownLine, Login, LoginMethod, Program},
    net::canonical,
    time::Timestamp,
};

/// What a line says about its source.
#[derive(Debug, Clone, Copy)]
pub(super) struct NamedSource {
    pub(super) at: Timestamp,
    /// The port of the client.
    pub(super) port: Option<u16>,
    pub(super) origin: Origin,
    /// Whether a web server wrote the line.
    pub(super) is_web: bool,
}

impl NamedSource {
    /// Reads the source from a line. If it is a listed proxy, it is replaced by its client. A successful login is
    /// noted for its connection. Returns `None` for a line that must not be judged.
    pub(super) fn find(
        line: &Line,
        known: Option<&mut KnownLine<'_>>,
        log: &Log,
        proxies: &mut Proxies,
        witness: &Witness,
    ) -> Option<Self> {
        let program = Program::from_name(line.program.as_bytes());
        let is_web = program.is_some_and(Program::is_web);
        let mut named = Self { at: line.at, port: None, origin: Origin::Pattern, is_web };
        match known {
            Some(
                KnownLine::AcceptedLogin(Login { method: LoginMethod::Account(service), .. })
                | KnownLine::RefusedLogin(Login { method: LoginMethod::Account(service), .. }),
            ) => {
                named.at = written_at(line);
                if !service.is_database() {
                    named.origin = Origin::Named;
                }
            }
            Some(KnownLine::AcceptedLogin(login)) => {
                (named.origin, named.port) = (Origin::Named, login.port);
                let port = login.port.filter(|_| matches!(line.author, Author::Service | Author::Anybody));
                port.into_iter().for_each(|port| witness.on_accepted(login.source, port));
            }
            // An error log names the proxy instead of its client. The access log has the same request.
            Some(KnownLine::RefusedLogin(login))
                if login.method == LoginMethod::Http && proxies.is_listed(login.source) =>
            {
                return None;
            }
            // sshd writes another line about the same attempt, with the client's port, which can be checked.
            Some(KnownLine::RefusedLogin(login))
                if login.port.is_none() && line.author == Author::Anybody =>
            {
                return None;
            }
            Some(KnownLine::RefusedLogin(login)) => {
                (named.origin, named.port) = (Origin::Named, login.port);
            }
            Some(KnownLine::Request(request)) if witness.proxies().is_challenge(request.status) => {
                return None;
            }
            Some(KnownLine::Request(request)) => {
                (named.origin, named.port) = (Origin::Named, request.port);
                named.at = request.at.unwrap_or(line.at);
                if line.author.is_known() {
                    proxies.read_history(log, named.at);
                }
                match proxies.client_of(request) {
                    Client::Direct(_) if log.format().is_proxied() => {
                        if witness.proxies().has_listed_connected(line.read_at) {
                            named.origin = Origin::Proxy;
                            log.set_connected();
                        } else {
                            named.origin = Origin::Unreliable;
                            log.set_proxy(HiddenClients::Unconnected);
                        }
                    }
                    Client::Direct(_) => {}
                    Client::Behind(client) => (request.source, named.origin) = (client, Origin::Proxy),
                    Client::Hidden => {
                        if line.author.is_known() {
                            log.keep_unnamed(canonical(request.source));
                            proxies.on_hidden_client(log, request);
                        }
                        return None;
                    }
                }
            }
            // Packs may know further formats of the other web servers.
            Some(KnownLine::NotUnderstood)
                if matches!(program, Some(Program::Nginx | Program::Apache | Program::Envoy)) =>
            {
                named.origin = Origin::Unreliable
            }
            Some(KnownLine::Other | KnownLine::NotUnderstood) | None => {}
        }
        Some(named)
    }
}
