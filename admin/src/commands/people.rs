//! `people`: manages who may use the console.

use super::{change, preview, request::new_request_id};
use crate::{
    Failure,
    args::{PeopleCommand, PersonRole},
    cluster::{Cluster, Retry},
    moment::{ago, time_left},
    output::{Format, Output, View, table},
};
use netguard_proto::{
    SIGN_IN_LINK_PATH,
    json::{ChangedPerson, People},
    v1::{
        EndSessionsRequest, ListPeopleRequest, RemovePersonRequest, SetPersonRequest, preview_request::Change,
    },
};

impl View for People {
    fn text(&self, now: u64) -> String {
        let rows = self.people.iter().map(|person| {
            let signs_in = match person {
                person if person.disabled => "disabled".to_owned(),
                person if !person.issuer.is_empty() => format!("at {}", person.issuer),
                person if person.has_second_factor => "by password and code".to_owned(),
                person if person.has_password => "by password".to_owned(),
                person if person.link_expires_at_us > now => {
                    format!("by link, {} left", time_left(person.link_expires_at_us, now))
                }
                _ => "needs a link".to_owned(),
            };
            [
                person.name.clone(),
                person.role.clone(),
                signs_in,
                ago(person.last_used_at_us, now),
                person.session_count.to_string(),
                person.token_count.to_string(),
                person.created_by.clone(),
            ]
        });
        table(["PERSON", "ROLE", "SIGNS IN", "LAST USE", "SESSIONS", "API TOKENS", "ADDED BY"], rows)
    }
}

impl View for ChangedPerson {
    /// Returns only the link, if there is one, so that `$(netguard people add …)` works.
    fn text(&self, _: u64) -> String {
        let text = match (self.link.as_str(), self.link_url.as_str()) {
            ("", _) => self.outcome.clone(),
            (link, "") => format!("{SIGN_IN_LINK_PATH}{link}"),
            (_, url) => url.to_owned(),
        };
        crate::escape::one_line(&text).into_owned()
    }
}

pub(super) async fn execute(
    command: Option<PeopleCommand>,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let change = match command.unwrap_or(PeopleCommand::List) {
        PeopleCommand::List => return output.show(&fetch(cluster).await?),
        PeopleCommand::Remove { name } => return remove(name, cluster, output).await,
        PeopleCommand::SignOut { name } => return sign_out(name, cluster, output).await,
        PeopleCommand::Add { name, role, ttl } => {
            let role = role.name().to_owned();
            with_link(SetPersonRequest { name, add: true, role, ..SetPersonRequest::default() }, ttl)
        }
        PeopleCommand::Link { name, ttl } => {
            with_link(SetPersonRequest { name, ..SetPersonRequest::default() }, ttl)
        }
        PeopleCommand::RemoveSecondFactor { name } => {
            SetPersonRequest { name, remove_second_factor: true, ..SetPersonRequest::default() }
        }
        PeopleCommand::Role { name, role } => {
            SetPersonRequest { name, role: role.name().to_owned(), ..SetPersonRequest::default() }
        }
        PeopleCommand::Disable { name } => {
            SetPersonRequest { name, disabled: Some(true), ..SetPersonRequest::default() }
        }
        PeopleCommand::Enable { name } => {
            SetPersonRequest { name, disabled: Some(false), ..SetPersonRequest::default() }
        }
    };
    if output.is_preview {
        return preview::show(Change::SetPerson(change), cluster, output).await;
    }
    // A repeated request would replace a link that nobody has seen.
    let retry = if change.link { Retry::Never } else { Retry::Safe };
    let changed = cluster.call(retry, async |mut client| client.set_person(change.clone()).await).await?;
    let changed = ChangedPerson::from(changed);
    if output.format == Format::Table && !changed.link.is_empty() {
        let left = time_left(changed.link_expires_at_us, output.now());
        output.remark(&format!(
            "{}. Link for signing in once, valid for {left} and shown only once:",
            changed.outcome
        ));
        if changed.link_url.is_empty() {
            output.remark("(no console has connected yet: put its address in front of the link)");
        }
    }
    output.show(&changed)
}

/// Prints a link for a person, who becomes an owner if the name is new.
pub(super) async fn sign_in(
    name: String,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let command = if fetch(cluster).await?.people.iter().any(|person| person.name == name) {
        PeopleCommand::Link { name, ttl: None }
    } else {
        PeopleCommand::Add { name, role: PersonRole::Owner, ttl: None }
    };
    execute(Some(command), cluster, output).await
}

fn with_link(request: SetPersonRequest, ttl: Option<u64>) -> SetPersonRequest {
    SetPersonRequest { link: true, link_ttl_seconds: ttl.unwrap_or_default(), ..request }
}

async fn fetch(cluster: &mut Cluster) -> Result<People, Failure> {
    let request = ListPeopleRequest::default();
    let listed =
        cluster.call(Retry::Safe, async |mut client| client.list_people(request.clone()).await).await?;
    Ok(listed.into())
}

async fn remove(name: String, cluster: &mut Cluster, output: &mut Output<'_>) -> Result<(), Failure> {
    let request = RemovePersonRequest { name, request_id: new_request_id()? };
    change::make(Retry::Safe, Change::RemovePerson(request), cluster, output).await
}

async fn sign_out(name: String, cluster: &mut Cluster, output: &mut Output<'_>) -> Result<(), Failure> {
    let request = EndSessionsRequest { name, session: String::new(), request_id: new_request_id()? };
    change::make(Retry::Safe, Change::EndSessions(request), cluster, output).await
}
