//! Events of people at the console.

use netguard_core::event::{Event, PersonAction, PersonEvent};
use netguard_ledger::{PeopleCommand, RefusedSignIn, SignInProof};

/// Returns the events of a command about people that had an effect.
pub(super) fn changed(command: &PeopleCommand) -> Vec<Event> {
    let event = match command {
        PeopleCommand::Add { name, role, .. } => {
            PersonEvent { role: Some(role.name().to_owned()), ..event(PersonAction::Added, name) }
        }
        PeopleCommand::Change { name, role, .. } => {
            let role = role.map(|role| role.name().to_owned());
            PersonEvent { role, ..event(PersonAction::Changed, name) }
        }
        PeopleCommand::Remove { name } => event(PersonAction::Removed, name),
        PeopleCommand::AddSecondFactor { name, .. }
        | PeopleCommand::RenewRecoveryCodes { name, .. }
        | PeopleCommand::RemoveSecondFactor { name, .. } => event(PersonAction::Changed, name),
        PeopleCommand::SignIn { by, session } | PeopleCommand::SignInWithCode { by, session, .. } => {
            let (SignInProof::Password { name, .. }
            | SignInProof::Link { name, .. }
            | SignInProof::Oidc { name, .. }) = by;
            PersonEvent { address: session.address, ..event(PersonAction::SignedIn, name) }
        }
        PeopleCommand::NotSignedIn { refused } => return refused.iter().map(not_signed_in).collect(),
        PeopleCommand::SetPassword { name, .. } => event(PersonAction::PasswordSet, name),
        PeopleCommand::EndSessions { name, .. } => event(PersonAction::SignedOut, name),
        PeopleCommand::CreateApiToken { name, person, role, .. } => PersonEvent {
            api_token: Some(name.clone()),
            role: Some(role.name().to_owned()),
            ..event(PersonAction::TokenCreated, person)
        },
        PeopleCommand::CreateTaxiiToken { name, person, .. } => PersonEvent {
            api_token: Some(name.clone()),
            role: Some(netguard_ledger::people::TAXII_ROLE.to_owned()),
            ..event(PersonAction::TokenCreated, person)
        },
        PeopleCommand::RevokeApiToken { name, person } => {
            PersonEvent { api_token: Some(name.clone()), ..event(PersonAction::TokenRevoked, person) }
        }
        PeopleCommand::RecordUse { .. } | PeopleCommand::SetConsoleUrl { .. } => return Vec::new(),
    };
    vec![Event::Person(event)]
}

fn event(action: PersonAction, person: &str) -> PersonEvent {
    PersonEvent {
        action,
        person: person.to_owned(),
        role: None,
        address: None,
        api_token: None,
        attempts: None,
    }
}

fn not_signed_in(refused: &RefusedSignIn) -> Event {
    let attempts = Some(refused.attempts);
    Event::Person(PersonEvent {
        address: refused.address,
        attempts,
        ..event(PersonAction::SignInRefused, &refused.name)
    })
}
