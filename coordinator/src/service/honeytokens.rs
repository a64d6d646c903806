//! Creates, lists and revokes honeytokens. Invariant: a secret is only in the answer that creates it.

use super::{
    Service,
    error::ServiceError,
    text::{self, given},
    writer::{ChangeContext, Written},
};
use crate::caller::Caller;
use netguard_core::{honeytoken::HoneytokenKind, identity::Role, net::is_public};
use netguard_honeytoken::CreateError;
use netguard_ledger::{Command, DecoyCommand, Honeytoken};
use netguard_proto::{convert, v1};
use ring::rand::SystemRandom;
use std::{cmp::Reverse, net::SocketAddr};

impl Service {
    pub(crate) async fn create_honeytoken(
        &self,
        by: ChangeContext,
        v1::CreateHoneytokenRequest { kind, place, format, endpoint }: v1::CreateHoneytokenRequest,
    ) -> Result<v1::CreateHoneytokenResponse, ServiceError> {
        let kind = HoneytokenKind::from_name(&kind).ok_or_else(|| {
            let (kind, all) = (text::escape_input(&kind), HoneytokenKind::ALL.map(HoneytokenKind::name));
            ServiceError::invalid(format!("`{kind}` is no kind of honeytoken: use {}", all.join(", ")))
        })?;
        let place = convert::text("place", place)?;
        let open = self.web_decoys(if endpoint.is_empty() { kind } else { HoneytokenKind::Link }).await;
        let is_unknown = reqwest::Url::parse(&endpoint).is_ok_and(|given| {
            let mut open = open.iter().flat_map(|url| reqwest::Url::parse(url));
            !open.any(|url| (url.scheme(), url.port()) == (given.scheme(), given.port()))
        });
        let endpoint = given(endpoint).or(open.into_iter().next());
        let random = ring::rand::generate(&SystemRandom::new())
            .map_err(|_| ServiceError::internal("the operating system returned no random numbers"))?;
        let new =
            netguard_honeytoken::create(kind, given(format).as_deref(), endpoint.as_deref(), random.expose());
        let new = new.map_err(|error| match error {
            CreateError::NoEndpoint(_) => ServiceError::precondition(format!(
                "a {} leads to a web decoy, and none is open at a known address: add `http` to a decoy, or pass its URL as the endpoint (`--endpoint http://192.0.2.1:8080`)",
                kind.name()
            )),
            other => ServiceError::invalid(other.to_string()),
        })?;
        let mut notes = vec![endpoint.map_or_else(
            || "the honeytoken names a synthetic host: to lead a thief to a web decoy that has an address of its own, pass its URL as the endpoint".to_owned(),
            |url| format!("the honeytoken leads to {url}, where a thief has to reach a decoy"),
        )];
        notes.extend(is_unknown.then(|| "warning: no web decoy is known to listen on that port, so nothing is reported unless you forward it to one".to_owned()));
        if let Some(earlier) = self.ledger().honeytokens().find(|it| it.place == place && it.kind == kind) {
            notes.push(format!("honeytoken {} for the same place stays in force", earlier.id));
        }
        let (id, credential, link) =
            (format!("{:012x}", rand::random::<u64>() >> 16), new.credential, new.link);
        let command = DecoyCommand::AddHoneytoken { id: id.clone(), kind, place, credential, link };
        self.writer("honeytoken.create", by).commit(Command::Decoy(Box::new(command))).await?;
        Ok(v1::CreateHoneytokenResponse {
            created: self.ledger().honeytoken(&id).map(write),
            user: new.user.unwrap_or_default(),
            password: new.password.unwrap_or_default(),
            key: new.key.unwrap_or_default(),
            url: new.url.unwrap_or_default(),
            file_name: new.file_name,
            media_type: new.media_type.to_owned(),
            content: new.content,
            notes,
        })
    }

    /// Returns the URLs of the open web decoys. HTTP comes first, since viewers refuse a self-signed certificate.
    async fn web_decoys(&self, kind: HoneytokenKind) -> Vec<String> {
        let (agents, ledger) = (self.agents(&[Role::Decoy]).await.agents, self.ledger());
        let mut found = Vec::new();
        for agent in agents.iter().filter(|agent| agent.connected && !agent.revoked) {
            // Honest programs send a login in `.netrc` to every port of its host, so that host may have no real service.
            let is_shared =
                [Role::Sensor, Role::Responder].iter().any(|role| ledger.agent(*role, &agent.id).is_some());
            if is_shared && kind == HoneytokenKind::Login {
                continue;
            }
            // A decoy beside its coordinator connects from loopback, but the sensor of its host has the addresses.
            let from = convert::ip_of(&agent.address).map(|from| from.to_canonical());
            let place = ledger.agent(Role::Sensor, &agent.id).and_then(|row| row.place.as_ref());
            let own = place
                .into_iter()
                .flat_map(|it| it.pinned.addresses.iter().chain(&it.learned.addresses))
                .copied();
            let own = from
                .into_iter()
                .chain(own)
                .filter(|it| !it.is_loopback())
                .min_by_key(|it| (it.is_ipv6(), !is_public(*it)));
            let listeners = agent.decoy.iter().flat_map(|report| &report.listeners);
            for listener in listeners.filter(|it| it.open && matches!(&*it.protocol, "http" | "https")) {
                let bound =
                    convert::address("address", &listener.address).ok().filter(|it| !it.is_unspecified());
                let endpoint = bound.or(own).zip(u16::try_from(listener.port).ok()).map(SocketAddr::from);
                found.extend(endpoint.map(|it| (it.ip().is_loopback(), &listener.protocol, it)));
            }
        }
        found.sort_unstable();
        found.into_iter().map(|(_, scheme, endpoint)| format!("{scheme}://{endpoint}")).collect()
    }

    /// Lists all: the last used first, then the newest.
    pub(crate) async fn list_honeytokens(
        &self,
        caller: &Caller,
        _: v1::ListHoneytokensRequest,
    ) -> Result<v1::ListHoneytokensResponse, ServiceError> {
        let redaction = self.redaction(caller);
        let mut all: Vec<_> = self.ledger().honeytokens().map(write).collect();
        all.iter_mut().for_each(|token| redaction.place(&token.id, &mut token.place));
        all.sort_by_key(|token| Reverse((token.last_used, token.created_at)));
        Ok(v1::ListHoneytokensResponse { honeytokens: all })
    }

    pub(crate) async fn revoke_honeytoken(
        &self,
        by: ChangeContext,
        request: v1::RevokeHoneytokenRequest,
    ) -> Result<Written, ServiceError> {
        let id = text::escape_input(&request.id);
        let place = self.ledger().honeytoken(&id).map(|it| format!(" for {}", it.place)).unwrap_or_default();
        let outcome = format!("honeytoken {id}{place} is revoked; its use raises no alert any more");
        let command = Command::Decoy(Box::new(DecoyCommand::RevokeHoneytoken { id }));
        self.writer("honeytoken.revoke", by).commit_and_describe(command, |_| outcome).await
    }
}

fn write(token: &Honeytoken) -> v1::Honeytoken {
    v1::Honeytoken {
        id: token.id.clone(),
        kind: token.kind.name().to_owned(),
        place: token.place.clone(),
        created_by: token.created_by.clone(),
        created_at: token.created_at.as_micros(),
        last_used: convert::wire_time(token.last_used),
    }
}
