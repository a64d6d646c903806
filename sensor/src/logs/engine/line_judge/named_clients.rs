//! Notes the clients that lines name, which shows that a log protects its service.

use super::{LineJudge, containers::is_sibling};
use crate::logs::{
    Author, Line, Log, containers::Container, engine::addresses::addresses_in, services::Service,
    witness::Naming,
};
use netguard_core::{
    logs::{KnownLine, LoginMethod, Program, ServiceKind},
    net::{canonical, test_clients},
};
use netguard_detect::logs::{LocalClock, SyslogMessage};
use std::net::IpAddr;

impl LineJudge {
    pub(super) fn note_named_client(
        &self,
        line: &Line,
        known: Option<&KnownLine<'_>>,
        log: &Log,
        untrusted: Option<&Container>,
    ) {
        if self.replayed_at.is_some() || line.author == Author::Datagram {
            return;
        }
        let Some((kind, address)) = named_client(line, known) else { return };
        let address = canonical(address);
        let stranger = untrusted.filter(|container| self.client_port(container, address).is_none());
        let naming = match stranger {
            _ if address.is_loopback() => Naming::Gateway,
            Some(container) if is_sibling(container, address) => Naming::Gateway,
            Some(_) => return,
            None if test_clients::contains(address) => Naming::Test(address),
            None => Naming::Client,
        };
        self.witness.services.add_named((log.id(), kind), naming, address, line.read_at);
    }
}

/// Whether a line is about a request of `netguard services --test`, which must leave no evidence.
pub(super) fn is_of_test(known: Option<&KnownLine<'_>>) -> bool {
    match known {
        Some(KnownLine::Request(request)) => test_clients::contains(request.source),
        Some(KnownLine::AcceptedLogin(login) | KnownLine::RefusedLogin(login)) => {
            test_clients::contains(login.source)
        }
        _ => false,
    }
}

fn named_client(line: &Line, known: Option<&KnownLine<'_>>) -> Option<(ServiceKind, IpAddr)> {
    match known {
        Some(KnownLine::Request(request)) => Some((ServiceKind::Web, request.source)),
        Some(KnownLine::AcceptedLogin(login) | KnownLine::RefusedLogin(login)) => match login.method {
            LoginMethod::Account(service) => Some((ServiceKind::Account(service), login.source)),
            // An error log has no requests.
            LoginMethod::Http => None,
            _ => Some((ServiceKind::Ssh, login.source)),
        },
        Some(KnownLine::NotUnderstood) => None,
        // Most clients of SSH and mail servers never try to log in, and are named when they come or go.
        Some(KnownLine::Other) | None => {
            let kind_of = |name: &[u8]| Program::from_name(name)?.kind();
            let kind = kind_of(line.program.as_bytes()).or_else(|| Some(Service::named(&line.program)?.kind));
            let kind = kind.filter(|kind| *kind != ServiceKind::Web)?;
            // Several servers share the output of a container.
            let header = SyslogMessage::read(&line.text, LocalClock { now: line.read_at, offset: 0 });
            let kind = header.at.and_then(|_| kind_of(header.program)).unwrap_or(kind);
            Some((kind, addresses_in(&line.text).next()?))
        }
    }
}
