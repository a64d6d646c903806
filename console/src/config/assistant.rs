//! The settings of the assistant.

use anyhow::Context as _;
use netguard_daemon::config::read_group_secret;
use netguard_daemon::tls::TlsConfig;
use reqwest::Url;
use schemars::JsonSchema;
use serde::Deserialize;
use std::path::PathBuf;

/// A model that answers questions in the console. Without this section, there is no such page.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AssistantConfig {
    /// Address of a server with the API of OpenAI, such as `http://127.0.0.1:11434/v1` for Ollama.
    pub url: String,
    /// Name of the model on that server.
    pub model: String,
    /// File with the key for that server. Away from loopback, it needs an address with `https://`.
    #[serde(default)]
    pub key_file: Option<PathBuf>,
    /// Which certificate of that server is accepted.
    #[serde(default)]
    pub tls: TlsConfig,
    /// Further fields of each request, such as `reasoning_effort: none`.
    #[serde(default)]
    pub request_fields: serde_json::Map<String, serde_json::Value>,
}

impl AssistantConfig {
    /// Returns the address to which questions are sent.
    ///
    /// Errors: the address cannot be used, or the key would be readable on the way.
    pub(crate) fn endpoint(&self) -> anyhow::Result<Url> {
        let mut url = Url::parse(&self.url).context("assistant.url is not a URL")?;
        anyhow::ensure!(
            matches!(url.scheme(), "http" | "https") && url.has_host(),
            "assistant.url has to start with https:// or http://"
        );
        anyhow::ensure!(
            url.username().is_empty() && url.password().is_none(),
            "assistant.url contains a password: write it to a file, and name that in assistant.key_file"
        );
        anyhow::ensure!(
            self.key_file.is_none() || url.scheme() == "https" || netguard_http::is_loopback(&url),
            "assistant.key_file: the key would be readable on its way to {}; use an address with https://",
            url.host_str().unwrap_or_default()
        );
        let path = match url.path().trim_end_matches('/') {
            "" => "/v1/chat/completions".to_owned(),
            whole if whole.ends_with("/chat/completions") => whole.to_owned(),
            base => format!("{base}/chat/completions"),
        };
        url.set_path(&path);
        Ok(url)
    }

    /// Checks the settings without asking anything, and says what they mean.
    pub(crate) fn test(&self) -> anyhow::Result<String> {
        let url = self.endpoint()?;
        if let Some(file) = &self.key_file {
            read_group_secret(file)?;
        }
        Ok(format!("questions go to the model {} at {url}", self.model))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn endpoint(url: &str, has_key: bool) -> Option<String> {
        let key_file = has_key.then(|| PathBuf::from("/etc/netguard/model.key"));
        let config = AssistantConfig {
            url: url.to_owned(),
            model: "small".to_owned(),
            key_file,
            ..AssistantConfig::default()
        };
        config.endpoint().ok().map(String::from)
    }

    #[test]
    fn the_address_may_be_that_of_the_server_or_of_its_api() {
        for (url, expected) in [
            ("http://127.0.0.1:8080", "http://127.0.0.1:8080/v1/chat/completions"),
            ("http://127.0.0.1:11434/v1/", "http://127.0.0.1:11434/v1/chat/completions"),
            ("https://llm.example/a/openai", "https://llm.example/a/openai/chat/completions"),
            ("https://llm.example/v1/chat/completions", "https://llm.example/v1/chat/completions"),
        ] {
            assert_eq!(endpoint(url, true).as_deref(), Some(expected), "{url}");
        }
    }

    #[test]
    fn a_key_is_never_readable_on_its_way() {
        assert!(endpoint("http://llm.example", false).is_some());
        assert!(endpoint("http://llm.example", true).is_none());
        assert!(endpoint("http://127.0.0.1.llm.example", true).is_none());
        assert!(endpoint("http://[::1]:8080", true).is_some());
        for bad in ["llm.example", "file:///etc/passwd", "https://user:word@llm.example", ""] {
            assert!(endpoint(bad, false).is_none(), "{bad}");
        }
    }
}
