//! Signs people in to the console, and out.
//!
//! * `passwords` hashes passwords, and `guessing` limits how often they can be tried
//! * `second_factor` requires a code after the password; `codes` checks it, and `pending` connects the two steps
//! * [`oidc`] signs people in by their accounts at an OpenID Connect provider
//! * `refused` writes refused attempts to the audit trail
//! * `uses` records when sessions and API tokens were last used; `secret` generates their secrets
//!
//! Invariants: the ledger checks each sign-in again when it applies the command, so that a link or an account that has changed meanwhile
//! is refused. A name that does not exist, a disabled account and a wrong password get the same answer after the same time.

mod codes;
mod error;
mod guessing;
pub mod oidc;
mod password_limits;
mod passwords;
mod pending;
mod refused;
mod second_factor;
mod secret;
pub(crate) mod uses;

pub(crate) use error::SignInError;
pub(crate) use password_limits::{MAX_PASSWORD_BYTES, MIN_PASSWORD_CHARS};
pub(crate) use second_factor::NewKey;
pub(crate) use secret::{Secret, SecretKind};

use crate::{caller::Caller, coordinator_metrics::AccessMetrics, log_budget::LogBudget};
use guessing::Guessing;
use netguard_cluster::{raft::Consensus, wall_clock};
use netguard_core::{identity::is_name, trace::TraceParent};
use netguard_ledger::{
    Command, Ledger, NewSession, PeopleCommand, RequestId, SignInProof,
    people::{Account, CodeProof, Person, SecretHash, SignedIn},
};
use netguard_proto::error::ErrorKind;
use oidc::{BegunSignIn, OidcProvider, ProvenPerson, SignInConfig};
use passwords::{Passwords, Requester};
use refused::RefusedAttempts;
use std::{sync::Arc, time::Instant};

/// Signs people in and out. Clones share the same state.
#[derive(Debug, Clone)]
pub(crate) struct SignIn {
    shared: Arc<SignInState>,
}

#[derive(Debug)]
struct SignInState {
    consensus: Consensus,
    passwords: Passwords,
    guessing: Guessing,
    provider: Option<OidcProvider>,
    refused: RefusedAttempts,
    log: LogBudget,
    metrics: AccessMetrics,
}

/// A new session. Its secrets are not stored anywhere else.
#[derive(Debug)]
pub(crate) struct BegunSession {
    pub(crate) token: Secret,
    /// The secret that identifies the browser at later sign-ins. `None` if it already has one.
    pub(crate) browser: Option<Secret>,
}

/// What follows from a right password.
pub(crate) enum AfterPassword {
    Session(BegunSession),
    /// A code is needed, with this text for [`SignIn::by_code`].
    Pending(String),
}

impl SignIn {
    /// Errors: the provider's settings cannot be used.
    pub(crate) fn new(
        consensus: Consensus,
        config: SignInConfig,
        metrics: AccessMetrics,
    ) -> anyhow::Result<Self> {
        let provider = config.oidc.map(OidcProvider::new).transpose()?;
        let shared = SignInState {
            consensus,
            passwords: Passwords::new(),
            guessing: Guessing::default(),
            provider,
            refused: RefusedAttempts::default(),
            log: LogBudget::default(),
            metrics,
        };
        Ok(Self { shared: Arc::new(shared) })
    }

    /// Returns the name of the OpenID Connect provider, if one is configured.
    pub(crate) fn provider_name(&self) -> Option<&str> {
        self.shared.provider.as_ref().map(OidcProvider::name)
    }

    /// Signs a person in by a password. `browser` is the secret of the browser, or empty.
    pub(crate) async fn by_password(
        &self,
        caller: &Caller,
        name: &str,
        password: String,
        browser: &str,
    ) -> Result<AfterPassword, SignInError> {
        let result = self.try_password(caller, name, password, browser).await;
        if !matches!(result, Ok(AfterPassword::Pending(_))) {
            self.report(caller, name, &result);
        }
        result
    }

    async fn try_password(
        &self,
        caller: &Caller,
        typed: &str,
        password: String,
        browser: &str,
    ) -> Result<AfterPassword, SignInError> {
        let SignInState { consensus, passwords, guessing, .. } = self.shared.as_ref();
        let name = to_name(typed);
        let source = caller.client_address.unwrap_or_else(|| caller.remote.ip());
        let browser = known_browser(&consensus.ledger(), &name, browser);
        guessing
            .count(&name, source, browser, Instant::now())
            .map_err(|wait| SignInError::TooMany { wait })?;
        let person = self.current_ledger().await?.people().get(&name).cloned();
        let needs_code = person.as_ref().is_some_and(|person| person.second_factor.is_some());
        let hash = person.filter(|person| !person.is_disabled).and_then(|person| password_hash(&person));
        let requester = if browser.is_some() { Requester::Known } else { Requester::Stranger };
        let is_right = passwords.check(requester, password, hash.clone()).await?;
        let password_hash = hash.filter(|_| is_right).ok_or(SignInError::Wrong)?;
        if needs_code {
            return Ok(AfterPassword::Pending(second_factor::pending_sign_in(&name, &password_hash)));
        }
        let by = SignInProof::Password { name, password_hash };
        self.begin(caller, by, None, browser.is_none()).await.map(AfterPassword::Session)
    }

    /// Returns the person whom a sign-in link belongs to. The link remains valid.
    pub(crate) async fn read_link(&self, caller: &Caller, link: &str) -> Result<Person, SignInError> {
        let secret = SecretHash::of(link);
        let find = |ledger: &Ledger| ledger.people().with_link(&secret, wall_clock::now()).cloned();
        // This replica may be outdated, and the link used already. The ledger then refuses the sign-in itself.
        if let Some(person) = find(&self.shared.consensus.ledger()) {
            return Ok(person);
        }
        self.count_unverified(caller)?;
        let ledger = self.current_ledger().await?;
        find(&ledger).ok_or(SignInError::Link)
    }

    /// Counts an attempt whose link or provider answer may be forged.
    ///
    /// Errors: there were too many from the caller's address.
    fn count_unverified(&self, caller: &Caller) -> Result<(), SignInError> {
        let source = caller.client_address.unwrap_or_else(|| caller.remote.ip());
        let counted = self.shared.guessing.count_unverified(source, Instant::now());
        counted.map_err(|wait| SignInError::TooMany { wait })
    }

    /// Signs a person in by a link, which becomes invalid. A `password` that is not empty becomes the person's password.
    /// A person with a second factor needs a `code`.
    pub(crate) async fn by_link(
        &self,
        caller: &Caller,
        link: &str,
        password: String,
        code: &str,
    ) -> Result<BegunSession, SignInError> {
        let result = self.try_link(caller, link, password, code).await;
        self.report(caller, "", &result);
        result
    }

    async fn try_link(
        &self,
        caller: &Caller,
        link: &str,
        password: String,
        code: &str,
    ) -> Result<BegunSession, SignInError> {
        let person = self.read_link(caller, link).await?;
        let code = self.check_code(&person, code, Some(SecretHash::of(link)))?;
        let password_hash = match password.as_str() {
            "" => None,
            _ => Some(self.shared.passwords.hash(password).await?),
        };
        let secret = SecretHash::of(link);
        self.begin(caller, SignInProof::Link { name: person.name, secret, password_hash }, code, true).await
    }

    /// Begins a sign-in at the OpenID Connect provider.
    pub(crate) async fn begin_oidc(&self, redirect_uri: &str) -> Result<BegunSignIn, SignInError> {
        self.shared.provider.as_ref().ok_or(SignInError::NoProvider)?.begin(redirect_uri).await
    }

    /// Finishes a sign-in at the provider. `code` and `state` are from the provider's redirect, `pending` from the browser's cookie.
    pub(crate) async fn finish_oidc(
        &self,
        caller: &Caller,
        code: String,
        state: &str,
        pending: &str,
    ) -> Result<BegunSession, SignInError> {
        let provider = self.shared.provider.as_ref().ok_or(SignInError::NoProvider)?;
        let result = self.try_provider(caller, provider, code, state, pending).await;
        self.report(caller, "", &result);
        result
    }

    async fn try_provider(
        &self,
        caller: &Caller,
        provider: &OidcProvider,
        code: String,
        state: &str,
        pending: &str,
    ) -> Result<BegunSession, SignInError> {
        self.count_unverified(caller)?;
        let ProvenPerson { issuer, subject, name, role } = provider.finish(code, state, pending).await?;
        self.begin(caller, SignInProof::Oidc { issuer, subject, name, role }, None, false).await
    }

    /// Sets another password for the signed-in person, whose other sessions end.
    pub(crate) async fn set_password(
        &self,
        caller: &Caller,
        current: String,
        new: String,
    ) -> Result<(), SignInError> {
        let SignedIn { name, secret, .. } = session_of(caller)?;
        let person = self.current_ledger().await?.people().get(name).cloned().ok_or(SignInError::Wrong)?;
        let previous = password_hash(&person);
        if let Some(hash) = previous.clone() {
            self.confirm_password(caller, current, hash).await?;
        }
        let password_hash = self.shared.passwords.hash(new).await?;
        let (name, keep) = (name.clone(), *secret);
        self.commit(caller, PeopleCommand::SetPassword { name, previous, password_hash, keep }).await
    }

    /// Checks the password of the signed-in person.
    async fn confirm_password(
        &self,
        caller: &Caller,
        password: String,
        hash: String,
    ) -> Result<(), SignInError> {
        let SignInState { passwords, guessing, .. } = self.shared.as_ref();
        let SignedIn { name, secret, .. } = session_of(caller)?;
        // Attempts are limited here, too, so that nobody can guess the password at a browser that was left signed in.
        let source = caller.client_address.unwrap_or_else(|| caller.remote.ip());
        let counted = guessing.count(name, source, Some(*secret), Instant::now());
        counted.map_err(|wait| SignInError::TooMany { wait })?;
        let is_right = passwords.check(Requester::Known, password, Some(hash)).await?;
        if is_right { Ok(()) } else { Err(SignInError::Wrong) }
    }

    /// Ends the session with which the request was made.
    pub(crate) async fn sign_out(&self, caller: &Caller) -> Result<(), SignInError> {
        let SignedIn { name, secret, .. } = session_of(caller)?;
        let (name, session) = (name.clone(), Some(secret.id()));
        self.commit(caller, PeopleCommand::EndSessions { name, session }).await
    }

    async fn begin(
        &self,
        caller: &Caller,
        by: SignInProof,
        code: Option<CodeProof>,
        is_new_browser: bool,
    ) -> Result<BegunSession, SignInError> {
        let generate = |kind| {
            Secret::generate(kind)
                .ok_or(SignInError::Internal("the operating system returned no random numbers"))
        };
        let token = generate(SecretKind::Session)?;
        let browser = is_new_browser.then(|| generate(SecretKind::Browser)).transpose()?;
        let session = NewSession {
            secret: token.hash(),
            address: caller.client_address,
            browser: browser.as_ref().map(Secret::hash),
        };
        let command = match code {
            Some(code) => PeopleCommand::SignInWithCode { by, code, session },
            None => PeopleCommand::SignIn { by, session },
        };
        self.commit(caller, command).await?;
        Ok(BegunSession { token, browser })
    }

    async fn commit(&self, caller: &Caller, command: PeopleCommand) -> Result<(), SignInError> {
        let (id, command) = (RequestId(rand::random()), Command::People(command));
        let proposed = self.shared.consensus.propose(id, caller.actor(), TraceParent::default(), command);
        proposed.await?.outcome?;
        Ok(())
    }

    /// Returns the ledger with all acknowledged changes, including those of other coordinators.
    async fn current_ledger(&self) -> Result<Arc<Ledger>, SignInError> {
        self.shared.consensus.ensure_linearizable().await?;
        Ok(self.shared.consensus.ledger())
    }

    fn report<T>(&self, caller: &Caller, name: &str, result: &Result<T, SignInError>) {
        let label = result.as_ref().map_or_else(SignInError::label, |_| "signed_in");
        self.shared.metrics.count_sign_in(label);
        let Err(error) = result else { return };
        let (name, address) = (to_name(name), caller.client_address);
        if !matches!(error, SignInError::TooMany { .. }) && self.shared.log.spend() {
            tracing::warn!(person = name, ?address, console = %caller.spiffe, "refused a sign-in: {error}");
        }
        if *error == SignInError::WrongCode
            || matches!(
                error.kind(),
                ErrorKind::Unauthenticated | ErrorKind::Forbidden | ErrorKind::Exhausted
            )
        {
            self.shared.refused.add(name, address, 1);
        }
    }

    /// Writes refused attempts to the audit trail until the coordinator stops.
    pub(crate) async fn record_refused(self) {
        self.shared.refused.record(self.shared.consensus.clone()).await;
    }
}

/// Normalises a typed name as in the ledger. Returns an empty text if it is not a valid name.
fn to_name(typed: &str) -> String {
    let name = typed.get(..typed.len().min(256)).unwrap_or_default().trim().to_lowercase();
    if is_name(&name) { name } else { String::new() }
}

/// Returns the digest of a browser's secret if it signed in as this person before.
fn known_browser(ledger: &Ledger, name: &str, browser: &str) -> Option<SecretHash> {
    let secret = Some(browser).filter(|browser| !browser.is_empty()).map(SecretHash::of)?;
    ledger.people().get(name)?.browsers.contains(&secret).then_some(secret)
}

fn password_hash(person: &Person) -> Option<String> {
    match &person.account {
        Account::Local { password_hash } => password_hash.clone(),
        Account::Oidc { .. } => None,
    }
}

/// Returns the person of the caller's session.
///
/// Errors: the caller has an API token.
fn session_of(caller: &Caller) -> Result<&SignedIn, SignInError> {
    caller.person.as_ref().filter(|person| person.token.is_none()).ok_or(SignInError::NoSession)
}
