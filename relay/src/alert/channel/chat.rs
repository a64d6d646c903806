//! Chats that accept messages at a secret address, such as Slack and Microsoft Teams.

use super::{
    Channel, Sent,
    post::{Poster, Service},
};
use crate::{alert::notice::Notice, tls::TlsConfig};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;
use std::{path::PathBuf, time::Duration};

/// What differs between the chats.
#[derive(Debug, Clone, Copy)]
pub(in crate::alert) struct ChatService {
    pub(super) service: Service,
    /// The name of a channel in errors about its settings.
    pub(super) channel_name: &'static str,
    /// The shortest pause between two messages.
    pub(super) pause: Duration,
    pub(super) message: fn(&Notice) -> Value,
}

/// The settings of a channel of Slack or Microsoft Teams.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct ChatConfig {
    /// The address of Slack's incoming webhook, or of the Teams workflow "Post to a channel when a webhook request is
    /// received". Anyone who knows it can post, so it has to be in `url_file` or `url_env` if it begins with `https://`.
    pub url: Option<String>,
    /// File with the address.
    pub url_file: Option<PathBuf>,
    /// Environment variable with the address.
    pub url_env: Option<String>,
    /// Certificates for the connection.
    pub tls: TlsConfig,
}

impl ChatConfig {
    /// Errors: what to correct, such as an address in the configuration itself, which many people can read.
    pub(in crate::alert) fn channel(&self, chat: ChatService) -> anyhow::Result<Chat> {
        let what = chat.channel_name;
        // These services require TLS, so an address without it belongs to a proxy or a test, and is no secret.
        anyhow::ensure!(
            !self.url.as_ref().is_some_and(|url| url.starts_with("https:")),
            "everybody who knows the address of {what} can post there: move it to a file, and name that in `url_file`"
        );
        let address = (self.url.as_deref(), self.url_file.as_deref(), self.url_env.as_deref());
        Ok(Chat { poster: Poster::new(what, address, &self.tls)?, chat })
    }
}

#[derive(Debug)]
pub(in crate::alert) struct Chat {
    poster: Poster,
    chat: ChatService,
}

#[tonic::async_trait]
impl Channel for Chat {
    fn check(&self) -> anyhow::Result<()> {
        self.poster.check()
    }

    async fn reach(&self) -> Result<(), String> {
        self.poster.reach(self.chat.service).await
    }

    async fn ping(&self) -> Result<(), String> {
        self.poster.ping().await
    }

    async fn send(&self, notice: &Notice) -> Sent {
        let message = (self.chat.message)(notice);
        self.poster.post(self.chat.service, "", &message, &[]).await
    }

    fn pause(&self) -> Duration {
        self.chat.pause
    }
}
