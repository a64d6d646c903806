//! The options that set up a channel for alerts by mail.

use clap::Args;
use netguard_daemon::config::{self, read_group_secret};
use netguard_relay::config::check_targets;
use serde_json::{Value, json};
use std::{
    net::IpAddr,
    path::{Path, PathBuf},
};

/// The kind of the channel, which is also its name.
pub(super) const CHANNEL: &str = "email";
const PASSWORD_FILE: &str = "smtp-password";

#[derive(Debug, Args)]
#[command(next_help_heading = "Alerts by mail")]
pub(super) struct Mail {
    /// Send alerts to this address, beginning with a test message; can be given several times
    #[arg(long = "mail", value_name = "ADDRESS", value_delimiter = ',')]
    pub(super) recipients: Vec<String>,
    /// Also send notices, such as of each block, and not only warnings and critical alerts
    #[arg(long, requires = "recipients")]
    mail_blocks: bool,
    /// The sender [default: the SMTP user, or netguard in the domain of the recipient]
    #[arg(long, value_name = "ADDRESS", requires = "recipients")]
    mail_from: Option<String>,
    /// The mail server: smtps://HOST, or smtp://HOST:PORT with STARTTLS
    #[arg(long, value_name = "URL", default_value = "smtp://localhost:25", requires = "recipients")]
    smtp: String,
    /// The name with which to log in there
    #[arg(long, value_name = "NAME", requires_all = ["recipients", "smtp_password_file"])]
    smtp_user: Option<String>,
    /// File with the password, which is copied for the relay
    #[arg(long, value_name = "FILE", requires = "smtp_user")]
    smtp_password_file: Option<PathBuf>,
    /// Accept the server's certificate by this SHA-256 fingerprint, which a refused test message prints
    #[arg(long, value_name = "HEX", requires = "recipients")]
    smtp_fingerprint: Option<String>,
    /// Send without STARTTLS, which is the default for a server on this host
    #[arg(long, requires = "recipients", conflicts_with_all = ["smtp_user", "smtp_fingerprint"])]
    smtp_no_tls: bool,
}

impl Mail {
    /// Errors: an option is invalid, or the password cannot be read.
    pub(super) fn check(&self) -> anyhow::Result<()> {
        if self.recipients.is_empty() {
            return Ok(());
        }
        let channel = self.apply(&Value::Null, self.smtp_password_file.as_deref());
        let channel = config::parse(Path::new("--mail"), &channel.to_string())?;
        let unreadable = check_targets(&[], &[channel], None)?;
        unreadable.into_iter().next().map_or(Ok(()), Err)
    }

    /// Returns the setting `alerts` with this channel. Its password is copied into `secrets`, for the group of that directory.
    pub(super) fn add_to(&self, alerts: Value, secrets: &Path) -> anyhow::Result<Value> {
        let copy = secrets.join(PASSWORD_FILE);
        if let Some(file) = &self.smtp_password_file {
            super::secret_file::store_secret(&copy, read_group_secret(file)?.as_bytes())?;
        }
        let password = self.smtp_password_file.is_some().then_some(copy.as_path());
        let mut channels = config::layers::entries(alerts);
        match channels.iter_mut().find(|known| known.get("name").unwrap_or(&known["to"]) == CHANNEL) {
            Some(known) => *known = self.apply(known, password),
            None => channels.push(self.apply(&Value::Null, password)),
        }
        Ok(channels.into())
    }

    /// Returns the channel with these options. Settings without an option, such as its template, stay.
    fn apply(&self, channel: &Value, password: Option<&Path>) -> Value {
        let usual_scheme = if self.smtp.ends_with(":465") { "smtps" } else { "smtp" };
        let (scheme, server) = self.smtp.split_once("://").unwrap_or((usual_scheme, &self.smtp));
        let is_local = super::address::parse(server).is_ok_and(|server| {
            server.host() == "localhost" || server.address().as_ref().is_some_and(IpAddr::is_loopback)
        });
        let needs_tls = scheme == "smtps" || self.smtp_user.is_some() || self.smtp_fingerprint.is_some();
        let is_plain = self.smtp_no_tls || (is_local && !needs_tls);
        let mut channel = channel.as_object().cloned().unwrap_or_default();
        for (key, value) in [
            ("to", json!(CHANNEL)),
            ("server", json!(format!("{scheme}://{server}"))),
            ("recipients", json!(self.recipients)),
            ("from", json!(self.mail_from)),
            ("user", json!(self.smtp_user)),
            ("password_file", json!(password.map(Path::to_string_lossy))),
            ("starttls", json!(is_plain.then_some(false))),
        ] {
            channel.insert(key.to_owned(), value);
        }
        if self.mail_blocks {
            channel.insert("severity".to_owned(), json!("notice"));
        }
        if let Some(fingerprint) = &self.smtp_fingerprint {
            channel.insert("tls".to_owned(), json!({ "fingerprint": fingerprint }));
        }
        channel.retain(|_, value| !value.is_null());
        channel.into()
    }
}
