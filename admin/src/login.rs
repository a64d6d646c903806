//! `login` and `logout`, and the way through Kubernetes that all other commands take in between.

mod gateway;
mod saved;

pub(crate) use saved::exists;

use crate::{
    Failure,
    args::{Connection, LoginArgs},
    escape,
    output::{Output, View},
};
use gateway::{Kubernetes, failure};
use netguard_client::{
    gateway::{Gateway, log_in},
    identity::IdentityDir,
    operator::own_identity_directory,
};
use netguard_kubernetes::login::{Context, Session};
use saved::SavedLogin;
use serde::Serialize;
use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

/// The result of `login`.
#[derive(Serialize)]
struct LoggedIn {
    context: String,
    namespace: String,
    /// The name in Kubernetes.
    user: String,
    /// The name in the audit trail.
    name: String,
    role: String,
    identity: PathBuf,
}

impl View for LoggedIn {
    fn text(&self, _: u64) -> String {
        let Self { context, namespace, user, name, role, identity } = self;
        let lines = [
            format!(
                "logged in to NetGuard in {namespace} (context {context}) as {user}, with the role {role}"
            ),
            format!("the audit trail names you {name}; your identity is in {}", identity.display()),
        ];
        lines.map(|line| escape::one_line(&line).into_owned()).join("\n")
    }
}

/// The result of `logout`.
#[derive(Serialize)]
struct LoggedOut {
    was_logged_in: bool,
}

impl View for LoggedOut {
    fn text(&self, _: u64) -> String {
        if self.was_logged_in { "logged out" } else { "you were not logged in" }.to_owned()
    }
}

pub(crate) async fn login(
    args: &LoginArgs,
    connection: &Connection,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let directory = directory(connection)?;
    if IdentityDir::at(&directory).exists() && !exists(&directory) {
        return Err(Failure::usage(format!(
            "{} has an identity that is not from `netguard login`: name another directory with --identity or NETGUARD_IDENTITY",
            directory.display()
        )));
    }
    let context = Context::find(args.kubeconfig.as_deref(), args.context.as_deref())
        .map_err(|error| Failure::usage(format!("the kubeconfig cannot be used: {error}")))?;
    let session = Session::discover(context.clone(), args.namespace.as_deref()).await.map_err(failure)?;
    let user = session.user().await.map_err(failure)?;
    let saved = SavedLogin { context, release: session.release().clone() };
    let identity = log_in(&Kubernetes::new(session).await?, &directory).await?;
    saved.store(&directory)?;
    output.show(&LoggedIn {
        context: saved.context.name,
        namespace: saved.release.namespace,
        user,
        name: identity.spiffe.id,
        role: identity.spiffe.role,
        identity: directory,
    })
}

/// Deletes the key of a login, but no other identity.
pub(crate) fn logout(connection: &Connection, output: &mut Output<'_>) -> Result<(), Failure> {
    let directory = directory(connection)?;
    let was_logged_in = exists(&directory);
    if was_logged_in {
        IdentityDir::at(&directory).remove().map_err(|error| Failure::usage(error.to_string()))?;
        saved::remove(&directory)?;
    }
    output.show(&LoggedOut { was_logged_in })
}

/// Returns the way to the coordinators if the identity in `directory` is from a login.
pub(crate) async fn resume(directory: &Path) -> Result<Option<Arc<dyn Gateway>>, Failure> {
    if !exists(directory) {
        return Ok(None);
    }
    let SavedLogin { context, release } = SavedLogin::load(directory)?;
    let session = Session::open(context, release).await.map_err(failure)?;
    Ok(Some(Arc::new(Kubernetes::new(session).await?)))
}

fn directory(connection: &Connection) -> Result<PathBuf, Failure> {
    let directory = connection.identity.clone().or_else(own_identity_directory);
    directory.ok_or_else(|| Failure::usage("HOME is not set: name a directory with --identity"))
}
