//! Lists and changes the people who may use the console, and ends their sessions.

mod message;

use super::{
    Service,
    error::ServiceError,
    text::{given, parse_role},
    writer::{ChangeContext, Written},
};
use crate::{
    caller::Caller,
    sign_in::{Secret, SecretKind},
};
use netguard_cluster::wall_clock;
use netguard_core::{identity::Role, time::Timestamp, trace::TraceParent};
use netguard_ledger::{
    Command, NewLink, Outcome, PeopleCommand, RequestId,
    people::{People, Person, SecretHash, Session},
};
use netguard_proto::{SIGN_IN_LINK_PATH, convert, v1};
use std::collections::BTreeMap;

/// How long a sign-in link is valid by default: enough to pass it on, and too short to be useful to somebody who finds it.
const LINK_TTL_SECONDS: u64 = 3_600;

/// A person with what they use.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ListedPerson {
    pub(crate) person: Person,
    pub(crate) session_count: usize,
    pub(crate) token_count: usize,
    /// When one of the sessions was last used.
    pub(crate) last_used_at: Option<Timestamp>,
    /// Newest first. Only for owners, and for people about themselves.
    pub(crate) sessions: Vec<ListedSession>,
}

/// A session with the role that it has now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ListedSession {
    pub(crate) id: String,
    pub(crate) session: Session,
    pub(crate) role: Role,
    /// Whether the request was made with it.
    pub(crate) is_current: bool,
    /// When the API token ends that is listed as a session. `None`: it is a session.
    pub(crate) token_ends_at: Option<Timestamp>,
}

impl Service {
    /// Lists everybody, or one person.
    pub(crate) async fn list_people(
        &self,
        caller: &Caller,
        request: v1::ListPeopleRequest,
    ) -> Result<v1::ListPeopleResponse, ServiceError> {
        let name = Some(request.name.as_str()).filter(|name| !name.is_empty());
        let ledger = self.ledger();
        let people = list(ledger.people(), caller, name, wall_clock::now());
        if people.is_empty()
            && let Some(name) = name
        {
            let name = super::text::escape_input(name);
            return Err(ServiceError::not_found(format!("there is no person {name}")));
        }
        let people = people.into_iter().map(Into::into).collect();
        Ok(v1::ListPeopleResponse { people, console_url: ledger.people().console_url().to_owned() })
    }

    pub(crate) async fn set_person(
        &self,
        by: ChangeContext,
        request: v1::SetPersonRequest,
    ) -> Result<v1::SetPersonResponse, ServiceError> {
        let v1::SetPersonRequest {
            name,
            add,
            role,
            disabled: is_disabled,
            link,
            link_ttl_seconds,
            remove_second_factor,
        } = request;
        let name = convert::name("name", name)?;
        let role = given(role).map(|role| parse_role(&role)).transpose()?;
        if remove_second_factor {
            if add || link || role.is_some() || is_disabled.is_some() {
                return Err(ServiceError::invalid("remove a second factor without other changes"));
            }
            return self.remove_second_factor(by, name).await;
        }
        let is_own = by.caller.person.as_ref().is_some_and(|person| person.name == name);
        if is_own && (is_disabled == Some(true) || role.is_some_and(|role| role < by.caller.role())) {
            return Err(ServiceError::precondition(
                "you cannot disable yourself or lower your own role: ask another owner, so that one remains",
            ));
        }
        let secret = link.then(|| Secret::generate(SecretKind::Link).ok_or_else(no_random_numbers));
        let secret = secret.transpose()?;
        let link = secret.as_ref().map(|secret| NewLink {
            secret: secret.hash(),
            ttl_seconds: if link_ttl_seconds == 0 { LINK_TTL_SECONDS } else { link_ttl_seconds },
        });
        let shown = name.clone();
        let (action, command) = match (add, role) {
            (true, Some(role)) => ("person.add", PeopleCommand::Add { name, role, link }),
            (true, None) => return Err(ServiceError::invalid("a new person needs a role")),
            (false, role) => ("person.change", PeopleCommand::Change { name, role, is_disabled, link }),
        };
        let (applied, outcome) = self.writer(action, by).commit(Command::People(command)).await?;
        let ledger = self.ledger();
        let person = ledger.people().get(&shown);
        let outcome = match (outcome, person) {
            (Outcome::Unchanged, _) => format!("{shown} is unchanged"),
            (_, Some(person)) if person.is_disabled => {
                format!("{shown} is disabled, and signed out everywhere within 5 s")
            }
            (_, Some(person)) => format!("{shown} has the role {}", person.role),
            (_, None) => format!("{shown} was removed meanwhile"),
        };
        let mut changed =
            v1::SetPersonResponse { outcome, log_index: applied.log_index, ..Default::default() };
        if let Some((secret, link)) = secret.zip(person.and_then(|person| person.link.as_ref())) {
            changed.link = secret.into_text();
            changed.link_expires_at = link.expires_at.as_micros();
            changed.link_url = link_url(ledger.people().console_url(), &changed.link);
        }
        Ok(changed)
    }

    /// Removes the second factor of a person who has lost it.
    async fn remove_second_factor(
        &self,
        by: ChangeContext,
        name: String,
    ) -> Result<v1::SetPersonResponse, ServiceError> {
        if by.caller.person.as_ref().is_some_and(|person| person.name == name) {
            return Err(ServiceError::precondition(
                "turn your own second factor off on the page Account, with your password and a code, or ask another owner",
            ));
        }
        let command = Command::People(PeopleCommand::RemoveSecondFactor { name: name.clone(), code: None });
        let (applied, outcome) = self.writer("second_factor.remove", by).commit(command).await?;
        let outcome = match outcome {
            Outcome::Unchanged => format!("{name} has no second factor"),
            _ => format!("the second factor of {name} is removed: the password alone signs in"),
        };
        Ok(v1::SetPersonResponse { outcome, log_index: applied.log_index, ..Default::default() })
    }

    pub(crate) async fn remove_person(
        &self,
        by: ChangeContext,
        request: v1::RemovePersonRequest,
    ) -> Result<Written, ServiceError> {
        let v1::RemovePersonRequest { name, .. } = request;
        if by.caller.person.as_ref().is_some_and(|person| person.name == name) {
            return Err(ServiceError::precondition(
                "you cannot remove yourself: ask another owner, so that one remains",
            ));
        }
        let described = format!("{name} is removed, with all sessions and API tokens");
        let command = Command::People(PeopleCommand::Remove { name });
        self.writer("person.remove", by).commit_and_describe(command, |_| described).await
    }

    /// Ends all sessions of a person, or the one with this id. Without a name, those of the caller.
    pub(crate) async fn end_sessions(
        &self,
        by: ChangeContext,
        request: v1::EndSessionsRequest,
    ) -> Result<Written, ServiceError> {
        let v1::EndSessionsRequest { name, session, .. } = request;
        let session = given(session);
        let name = own_or_named(&by.caller, name, "end the sessions of others")?;
        self.check_account_change(&by.caller)?;
        let (shown, is_one) = (name.clone(), session.is_some());
        let command = Command::People(PeopleCommand::EndSessions { name, session });
        let describe = |outcome: &Outcome| match (outcome, is_one) {
            (Outcome::Unchanged, _) => format!("{shown} has no such session"),
            (_, true) => format!("the session of {shown} has ended"),
            (_, false) => format!("{shown} is signed out everywhere within 5 s"),
        };
        self.writer("session.end", by).commit_and_describe(command, describe).await
    }

    /// Returns the session with this secret. An API token counts as a session that began when it was created.
    pub(crate) fn session_with(&self, secret: &SecretHash) -> Option<ListedSession> {
        session_with(self.ledger().people(), secret, wall_clock::now())
    }

    /// Records where people reach a console, so that sign-in links can begin with it.
    pub(crate) fn note_console_url(&self, console: &Caller, url: String) {
        let (consensus, actor) = (self.shared.consensus.clone(), console.actor());
        if url.is_empty() || consensus.ledger().people().console_url() == url {
            return;
        }
        let command = Command::People(PeopleCommand::SetConsoleUrl { url });
        tokio::spawn(async move {
            let id = RequestId(rand::random());
            match consensus
                .propose(id, actor, TraceParent::default(), command)
                .await
                .map(|applied| applied.outcome)
            {
                Ok(Ok(_)) => {}
                Ok(Err(refusal)) => {
                    tracing::warn!(%refusal, "the address of a console is not usable for links")
                }
                Err(error) => tracing::warn!(%error, "could not record the address of a console"),
            }
        });
    }
}

pub(super) fn no_random_numbers() -> ServiceError {
    ServiceError::internal("the operating system returned no random numbers")
}

/// Returns the named person, or the caller if no name is given.
///
/// Errors: only owners may `act` for others; a caller with a certificate has to name somebody.
pub(super) fn own_or_named(caller: &Caller, name: String, act: &str) -> Result<String, ServiceError> {
    match &caller.person {
        None if name.is_empty() => Err(ServiceError::invalid("name a person")),
        Some(person) if name.is_empty() || name == person.name => Ok(person.name.clone()),
        _ if caller.role() == Role::AdminOwner => Ok(name),
        _ => Err(ServiceError::forbidden(format!("only an owner may {act}"))),
    }
}

fn session_with(people: &People, secret: &SecretHash, now: Timestamp) -> Option<ListedSession> {
    let signed_in = people.signed_in(secret, now)?;
    let session = people.session(secret).cloned().or_else(|| {
        let token = people.api_token(secret)?;
        let used_at = token.used_at.unwrap_or(token.created_at);
        let (person, started_at) = (token.person.clone(), token.created_at);
        Some(Session { person, started_at, used_at, recorded_at: used_at, address: None })
    })?;
    let token_ends_at = people.api_token(secret).map(|token| token.expires_at);
    Some(ListedSession { id: secret.id(), session, role: signed_in.role, is_current: true, token_ends_at })
}

fn list(people: &People, caller: &Caller, name: Option<&str>, now: Timestamp) -> Vec<ListedPerson> {
    let own = caller.person.as_ref();
    let mut sessions: BTreeMap<&str, Vec<(&SecretHash, &Session)>> = BTreeMap::new();
    for (secret, session) in people.sessions().filter(|(_, session)| session.expires_at() > now) {
        sessions.entry(&session.person).or_default().push((secret, session));
    }
    let mut token_counts: BTreeMap<&str, usize> = BTreeMap::new();
    for token in people.api_tokens().filter(|token| token.expires_at > now) {
        *token_counts.entry(&token.person).or_default() += 1;
    }
    let selected = people.iter().filter(|person| name.is_none_or(|name| person.name == name));
    let listed = selected.map(|person| {
        let mut of_person = sessions.remove(person.name.as_str()).unwrap_or_default();
        of_person.sort_by_key(|(_, session)| std::cmp::Reverse(session.started_at));
        let is_visible = caller.role() == Role::AdminOwner || own.is_some_and(|own| own.name == person.name);
        let visible = of_person.iter().filter(|_| is_visible).map(|(secret, session)| ListedSession {
            id: secret.id(),
            session: (*session).clone(),
            role: person.role,
            is_current: own.is_some_and(|own| own.secret == **secret),
            token_ends_at: None,
        });
        ListedPerson {
            session_count: of_person.len(),
            token_count: token_counts.get(person.name.as_str()).copied().unwrap_or_default(),
            last_used_at: of_person.iter().map(|(_, session)| session.used_at).max(),
            sessions: visible.collect(),
            person: person.clone(),
        }
    });
    listed.collect()
}

/// Returns a whole sign-in link, or an empty text if the console's address is not known.
fn link_url(console_url: &str, secret: &str) -> String {
    match console_url.trim_end_matches('/') {
        "" => String::new(),
        console => format!("{console}{SIGN_IN_LINK_PATH}{secret}"),
    }
}
