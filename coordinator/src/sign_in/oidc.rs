//! Signs people in at an OpenID Connect provider: authorization code flow with PKCE, state and nonce.
//!
//! Invariants: this coordinator redeems the code and checks the ID token itself, so that a compromised console cannot sign in as anybody.
//! A person is identified by the issuer and its `sub`, never by an e-mail address, which could be reassigned.

mod claims;
mod config;
pub mod hostile;
mod pending;
mod requests;

pub use config::{OidcConfig, PersonRole, SignInConfig};

use super::error::SignInError;
use crate::log_budget::LogBudget;
use anyhow::Context as _;
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use claims::{Claims, explain_missing_role, name_of, role_of};
use http::{HeaderValue, header::AUTHORIZATION};
use netguard_cluster::wall_clock;
use netguard_core::identity::Role;
use netguard_daemon::{config::read_group_secret, tls::certificate_problem};
use openidconnect::{
    AccessToken, AccessTokenHash, AuthorizationCode, ClientId, ClientSecret, CsrfToken, EndpointMaybeSet,
    EndpointNotSet, EndpointSet, HttpRequest, IssuerUrl, Nonce, OAuth2TokenResponse as _, PkceCodeChallenge,
    PkceCodeVerifier, RedirectUrl, Scope, SubjectIdentifier, TokenResponse as _,
    core::{CoreAuthenticationFlow, CoreClient, CoreIdToken, CoreProviderMetadata, CoreTokenResponse},
};
use pending::PendingSignIn;
use requests::HttpError;
use std::{
    fmt,
    time::{Duration, Instant},
};
use tokio::sync::{Mutex, Semaphore};

/// Maximum age of the provider's endpoints and keys. Older ones are read again.
const METADATA_AGE: Duration = Duration::from_secs(300);
/// Pause after a failed request for the provider's endpoints.
const RETRY_PAUSE: Duration = Duration::from_secs(5);
/// Maximum number of sign-ins that wait for the provider. It is below the number of simultaneous calls of a console, so that a slow
/// provider does not delay sign-ins by password.
const MAX_WAITING: usize = 12;
const TOO_MANY: SignInError = SignInError::TooMany { wait: RETRY_PAUSE };
/// The name of a person if the provider's claims have none.
const NAMELESS: &str = "person";

/// The library's client with the endpoints that a sign-in needs.
type ProviderClient = CoreClient<
    EndpointSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointMaybeSet,
    EndpointMaybeSet,
>;

/// An OpenID Connect provider, with its endpoints and keys.
pub(super) struct OidcProvider {
    config: OidcConfig,
    name: String,
    secret: Option<ClientSecret>,
    http: reqwest::Client,
    known: Mutex<Known>,
    waiting: Semaphore,
    log: LogBudget,
}

/// The provider's endpoints and keys with the time of the request, and the time of the last failure.
#[derive(Default)]
struct Known {
    metadata: Option<(Instant, CoreProviderMetadata)>,
    failed_at: Option<Instant>,
}

impl fmt::Debug for OidcProvider {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OidcProvider").field("issuer", &self.config.issuer).finish_non_exhaustive()
    }
}

/// The provider's URL for a sign-in, and the state that the browser stores until the provider redirects it back.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct BegunSignIn {
    pub(crate) url: String,
    pub(crate) pending: String,
}

/// A person whom the provider has identified.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ProvenPerson {
    pub(super) issuer: String,
    pub(super) subject: String,
    pub(super) name: String,
    pub(super) role: Role,
}

impl OidcProvider {
    /// Errors: a setting or a file that it names cannot be used.
    pub(super) fn new(config: OidcConfig) -> anyhow::Result<Self> {
        let http = requests::client(&config)?;
        let secret = config.client_secret_file.as_deref().map(read_group_secret).transpose()?;
        let (name, secret) = (config.display_name(), secret.map(ClientSecret::new));
        let (known, waiting) = (Mutex::default(), Semaphore::new(MAX_WAITING));
        Ok(Self { config, name, secret, http, known, waiting, log: LogBudget::default() })
    }

    /// Returns the provider's name for people.
    pub(super) fn name(&self) -> &str {
        &self.name
    }

    /// Begins a sign-in, after which the provider sends the browser to `redirect_uri`.
    pub(super) async fn begin(&self, redirect_uri: &str) -> Result<BegunSignIn, SignInError> {
        let _place = self.waiting.try_acquire().map_err(|_| TOO_MANY)?;
        let client =
            self.client(redirect_uri, METADATA_AGE).await.map_err(|error| self.unavailable(&error))?;
        let (challenge, verifier) = PkceCodeChallenge::new_random_sha256();
        let mut request = client.authorize_url(
            CoreAuthenticationFlow::AuthorizationCode,
            CsrfToken::new_random,
            Nonce::new_random,
        );
        for scope in &self.config.scopes {
            request = request.add_scope(Scope::new(scope.clone()));
        }
        let (url, state, nonce) = request.set_pkce_challenge(challenge).url();
        let pending = PendingSignIn {
            state: state.secret().clone(),
            nonce: nonce.secret().clone(),
            verifier: verifier.secret().clone(),
            redirect_uri: redirect_uri.to_owned(),
            begun_at: wall_clock::now(),
        };
        let pending = pending.to_text().ok_or(SignInError::Restart)?;
        Ok(BegunSignIn { url: url.to_string(), pending })
    }

    /// Finishes a sign-in with the `code` and `state` of the provider's redirect.
    pub(super) async fn finish(
        &self,
        code: String,
        state: &str,
        pending: &str,
    ) -> Result<ProvenPerson, SignInError> {
        let pending = PendingSignIn::read(pending, state, wall_clock::now()).ok_or(SignInError::Restart)?;
        let _place = self.waiting.try_acquire().map_err(|_| TOO_MANY)?;
        let client = self
            .client(&pending.redirect_uri, METADATA_AGE)
            .await
            .map_err(|error| self.unavailable(&error))?;
        let tokens = self.redeem(&client, code, pending.verifier).await;
        let tokens = tokens.map_err(|error| self.not_confirmed(&error))?;
        let nonce = Nonce::new(pending.nonce);
        let (subject, mut claims) = match verify(&self.config, &client, &tokens, &nonce) {
            Ok(verified) => verified,
            // The provider may have replaced its keys since they were read.
            Err(_) => {
                let client = self.client(&pending.redirect_uri, Duration::ZERO).await;
                let client = client.map_err(|error| self.unavailable(&error))?;
                verify(&self.config, &client, &tokens, &nonce).map_err(|error| self.not_confirmed(&error))?
            }
        };
        let role = |claims: &Claims| role_of(claims, &self.config.role_claim, &self.config.roles);
        if role(&claims).is_none() || name_of(&claims).is_none() {
            let more = self.user_info(&client, tokens.access_token().clone(), &subject).await;
            claims.extend(more.map_err(|error| self.not_confirmed(&error))?);
        }
        let Some(role) = role(&claims) else {
            let subject = subject.as_str();
            let why = explain_missing_role(&claims, &self.config.role_claim);
            tracing::warn!(
                ?subject,
                why,
                "refused a sign-in: the provider's claims give this person no role"
            );
            return Err(SignInError::NoRole(self.name.clone()));
        };
        Ok(ProvenPerson {
            issuer: self.config.issuer.clone(),
            subject: subject.to_string(),
            name: name_of(&claims).unwrap_or_else(|| NAMELESS.to_owned()),
            role: role.into(),
        })
    }

    /// Returns a client with endpoints and keys that are no older than `age`.
    async fn client(&self, redirect_uri: &str, age: Duration) -> anyhow::Result<ProviderClient> {
        let redirect_uri = RedirectUrl::new(redirect_uri.to_owned()).context("the console's address")?;
        let metadata = self.metadata(age).await?;
        let id = ClientId::new(self.config.client_id.clone());
        let client = CoreClient::from_provider_metadata(metadata, id, self.secret.clone());
        Ok(client.set_redirect_uri(redirect_uri))
    }

    async fn metadata(&self, age: Duration) -> anyhow::Result<CoreProviderMetadata> {
        // Simultaneous sign-ins wait here for the same request.
        let mut known = self.known.lock().await;
        if let Some((read_at, metadata)) = &known.metadata
            && read_at.elapsed() < age
        {
            return Ok(metadata.clone());
        }
        let has_just_failed = known.failed_at.is_some_and(|at| at.elapsed() < RETRY_PAUSE);
        anyhow::ensure!(!has_just_failed, "its endpoints could not be read a moment ago");
        let issuer = IssuerUrl::new(self.config.issuer.clone()).context("sign_in.oidc.issuer")?;
        let http = self.http.clone();
        let send = move |request: HttpRequest| requests::send(http.clone(), request);
        match CoreProviderMetadata::discover_async(issuer, &send).await {
            Ok(metadata) => {
                known.metadata = Some((Instant::now(), metadata.clone()));
                Ok(metadata)
            }
            Err(error) => {
                known.failed_at = Some(Instant::now());
                let error = anyhow::Error::from(error);
                if format!("{error:#}").contains("missing field `keys`") {
                    return Err(
                        error.context("it publishes no keys: give the application a signing key there")
                    );
                }
                Err(error)
            }
        }
    }

    async fn redeem(
        &self,
        client: &ProviderClient,
        code: String,
        verifier: String,
    ) -> anyhow::Result<CoreTokenResponse> {
        let http = self.http.clone();
        let send = move |request: HttpRequest| requests::send(http.clone(), request);
        let request = client.exchange_code(AuthorizationCode::new(code))?;
        Ok(request.set_pkce_verifier(PkceCodeVerifier::new(verifier)).request_async(&send).await?)
    }

    /// Returns the claims of the userinfo endpoint, or none if the provider has no such endpoint.
    async fn user_info(
        &self,
        client: &ProviderClient,
        token: AccessToken,
        subject: &SubjectIdentifier,
    ) -> anyhow::Result<Claims> {
        let Some(url) = client.user_info_url() else { return Ok(Claims::new()) };
        let mut request = HttpRequest::new(Vec::new());
        *request.uri_mut() = url.as_str().parse()?;
        let bearer: HeaderValue = format!("Bearer {}", token.secret()).parse()?;
        request.headers_mut().insert(AUTHORIZATION, bearer);
        let answer = requests::send(self.http.clone(), request).await?;
        anyhow::ensure!(answer.status().is_success(), "the userinfo endpoint answered {}", answer.status());
        let claims: Claims = serde_json::from_slice(answer.body()).context("the userinfo endpoint")?;
        // The access token could be that of another person (OpenID Connect Core, section 5.3.2).
        let is_same = claims.get("sub").and_then(|sub| sub.as_str()) == Some(subject.as_str());
        anyhow::ensure!(is_same, "the userinfo endpoint describes another person");
        Ok(claims)
    }

    fn unavailable(&self, error: &anyhow::Error) -> SignInError {
        self.warn("the OpenID Connect provider cannot be used", error);
        SignInError::Provider(self.name.clone())
    }

    fn not_confirmed(&self, error: &anyhow::Error) -> SignInError {
        if error.chain().any(|cause| cause.is::<HttpError>()) {
            return self.unavailable(error);
        }
        self.warn("refused a sign-in from the OpenID Connect provider", error);
        SignInError::NotConfirmed(self.name.clone())
    }

    fn warn(&self, what: &str, error: &anyhow::Error) {
        if self.log.spend() {
            let error = certificate_problem(error.as_ref()).unwrap_or_else(|| format!("{error:#}"));
            tracing::warn!(issuer = %self.config.issuer, ?error, "{what}");
        }
    }
}

/// Checks the ID token: signature, issuer, audience, expiry, nonce, and that the access token belongs to it. Returns the
/// person's id at the provider, and all claims.
fn verify(
    config: &OidcConfig,
    client: &ProviderClient,
    tokens: &CoreTokenResponse,
    nonce: &Nonce,
) -> anyhow::Result<(SubjectIdentifier, Claims)> {
    let token = tokens.id_token().context("the provider sent no ID token")?;
    let verifier = client.id_token_verifier().set_other_audience_verifier_fn(|_| true);
    let claims = token.claims(&verifier, nonce)?;
    let is_issued_to_us = claims.authorized_party().is_some_and(|party| party.as_str() == config.client_id);
    for audience in claims.audiences() {
        let audience: &String = audience;
        anyhow::ensure!(
            is_issued_to_us || *audience == config.client_id || config.trusted_audiences.contains(audience),
            "the ID token is also for {audience}: if you trust it, add it to sign_in.oidc.trusted_audiences"
        );
    }
    if let Some(expected) = claims.access_token_hash() {
        let key = token.signing_key(&verifier)?;
        let actual = AccessTokenHash::from_token(tokens.access_token(), token.signing_alg()?, key)?;
        anyhow::ensure!(actual == *expected, "the access token belongs to another ID token");
    }
    Ok((claims.subject().clone(), all_claims(token)?))
}

/// Returns all claims of a verified ID token. The library returns only the standard ones.
fn all_claims(token: &CoreIdToken) -> anyhow::Result<Claims> {
    let text = token.to_string();
    let payload = text.split('.').nth(1).context("the ID token has no payload")?;
    Ok(serde_json::from_slice(&URL_SAFE_NO_PAD.decode(payload)?)?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;
    use tokio::{net::TcpListener, time::timeout};

    #[tokio::test]
    async fn a_provider_that_never_answers_keeps_only_some_people_waiting() {
        let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let provider = OidcProvider::new(OidcConfig {
            issuer: format!("http://{}", silent.local_addr().unwrap()),
            client_id: "netguard".into(),
            client_secret_file: None,
            name: None,
            scopes: Vec::new(),
            trusted_audiences: Vec::new(),
            role_claim: "groups".into(),
            roles: BTreeMap::new(),
            tls: Default::default(),
            ca_file: None,
        })
        .unwrap();
        let begin = || provider.begin("https://netguard.example.org/ui/oidc/callback");
        let mut waiting: Vec<_> = (0..MAX_WAITING).map(|_| Box::pin(begin())).collect();
        for begun in &mut waiting {
            assert!(timeout(Duration::from_millis(1), begun).await.is_err());
        }
        assert_eq!(begin().await, Err(TOO_MANY));
        drop(waiting);
        assert!(timeout(Duration::from_millis(1), begin()).await.is_err(), "there is a place again");
    }
}
