//! The settings of the OpenID Connect provider.

use netguard_core::identity::Role;
use netguard_daemon::tls::TlsConfig;
use schemars::JsonSchema;
use serde::Deserialize;
use std::{collections::BTreeMap, path::PathBuf};

/// How people sign in to the console, in addition to passwords. All coordinators need the same values.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct SignInConfig {
    /// The provider where users have accounts.
    pub oidc: Option<OidcConfig>,
}

/// An OpenID Connect provider, such as Keycloak, Okta or Entra ID.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OidcConfig {
    /// The provider's address, under which it has `/.well-known/openid-configuration`. Only HTTPS, except on loopback.
    pub issuer: String,
    /// The name under which the console is registered there, with the redirect address `https://CONSOLE/ui/oidc/callback`.
    pub client_id: String,
    /// File with the secret that the provider gave for it. Not needed for a public client.
    #[serde(default)]
    pub client_secret_file: Option<PathBuf>,
    /// The label of the sign-in button. The default is the provider's host name.
    #[serde(default)]
    pub name: Option<String>,
    /// The scopes that are requested in addition to `openid`.
    #[serde(default = "scopes")]
    pub scopes: Vec<String>,
    /// Other audiences that an ID token may have. Not needed if the token names `client_id` in `azp`, as those of Zitadel do.
    #[serde(default)]
    pub trusted_audiences: Vec<String>,
    /// The claim that determines the role, such as `groups`. In a claim within another one, a dot separates the names.
    pub role_claim: String,
    /// The role for each value of that claim. A person with several gets the highest, and one with none has no access.
    pub roles: BTreeMap<String, PersonRole>,
    /// Which certificate of the provider is accepted.
    #[serde(default)]
    pub tls: TlsConfig,
    /// The same as `tls.ca_file`.
    #[serde(default)]
    pub ca_file: Option<PathBuf>,
}

/// The role of a person, as in `netguard people add --role`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum PersonRole {
    Viewer,
    Operator,
    Owner,
}

impl From<PersonRole> for Role {
    fn from(role: PersonRole) -> Self {
        match role {
            PersonRole::Viewer => Self::AdminViewer,
            PersonRole::Operator => Self::AdminOperator,
            PersonRole::Owner => Self::AdminOwner,
        }
    }
}

fn scopes() -> Vec<String> {
    ["profile", "email"].map(str::to_owned).into()
}

impl OidcConfig {
    /// Returns the provider's name for people.
    pub(super) fn display_name(&self) -> String {
        let host = || Some(self.url().ok()?.host_str()?.to_owned());
        self.name.clone().or_else(host).unwrap_or_else(|| self.issuer.clone())
    }

    /// Returns the issuer's address.
    ///
    /// Errors: it is no URL with HTTPS, or with HTTP on loopback.
    pub(super) fn url(&self) -> anyhow::Result<reqwest::Url> {
        let url: reqwest::Url =
            self.issuer.parse().map_err(|error| anyhow::anyhow!("sign_in.oidc.issuer: {error}"))?;
        anyhow::ensure!(
            url.scheme() == "https" || (url.scheme() == "http" && netguard_http::is_loopback(&url)),
            "sign_in.oidc.issuer: only https:// protects what the provider sends, except on loopback"
        );
        Ok(url)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_daemon::config;
    use std::path::Path;

    fn read(text: &str) -> Result<OidcConfig, String> {
        config::parse(Path::new("c.yaml"), text).map_err(|error| error.to_string())
    }

    #[test]
    fn reads_a_provider_and_names_wrong_roles() {
        let text = "issuer: https://login.example.org/realms/ops\nclient_id: netguard\nrole_claim: groups\nroles:\n  soc: ";
        let provider = read(&format!("{text}operator\n  admins: owner\n")).unwrap();
        assert_eq!(provider.roles["soc"], PersonRole::Operator);
        assert_eq!(provider.display_name(), "login.example.org");
        assert_eq!(provider.scopes, ["profile", "email"]);
        assert!(read(&format!("{text}admin\n")).unwrap_err().contains("owner"));
        assert!(read("issuer: https://login.example.org\nclient_id: x\n").unwrap_err().contains("role"));
    }

    #[test]
    fn only_a_provider_on_loopback_may_lack_tls() {
        let is_accepted = |issuer: &str| {
            let text = format!("issuer: \"{issuer}\"\nclient_id: x\nrole_claim: x\nroles: {{}}\n");
            read(&text).unwrap().url().is_ok()
        };
        for good in
            ["https://login.example.org", "http://127.0.0.1:9998/", "http://localhost:9998", "http://[::1]:1"]
        {
            assert!(is_accepted(good), "{good}");
        }
        for bad in [
            "http://login.example.org",
            "ftp://127.0.0.1",
            "login.example.org",
            "http://127.0.0.1.example.org",
        ] {
            assert!(!is_accepted(bad), "{bad}");
        }
    }
}
