//! The names, dates and numbers of one host, derived from its secret.

use crate::template::{date, fill};
use base64::{Engine, prelude::BASE64_STANDARD};
use data_encoding::HEXLOWER;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::fmt;

pub(crate) const DAY: u64 = 86_400;

/// The identity of a decoy. The same secret always gives the same machine.
#[derive(Clone, Serialize, Deserialize)]
pub struct Persona {
    secret: [u8; 32],
    created: u64,
    host_name: String,
}

impl Persona {
    /// Derives a persona. The machine pretends to be older than `created`, which is in Unix seconds.
    pub fn new(secret: [u8; 32], created: u64, host_name: Option<String>) -> Self {
        let nameless = Self { secret, created, host_name: String::new() };
        Self { host_name: host_name.unwrap_or_else(|| nameless.value("default_host")), ..nameless }
    }

    pub fn host_name(&self) -> &str {
        &self.host_name
    }

    /// Returns when the secret was made, in Unix seconds.
    pub fn created(&self) -> u64 {
        self.created
    }

    /// Returns bytes that reveal neither the secret nor the bytes of another label.
    pub fn derive(&self, label: &str) -> [u8; 32] {
        Sha256::new().chain_update(self.secret).chain_update(Sha256::digest(label)).finalize().into()
    }

    /// Returns a number from `low` to `high`.
    pub(crate) fn number(&self, label: &str, low: u64, high: u64) -> u64 {
        low + self.derive(label).iter().fold(0, |all, byte| all << 8 | u64::from(*byte)) % (high - low + 1)
    }

    pub(crate) fn installed(&self) -> u64 {
        self.created.saturating_sub(self.number("installed", 200 * DAY, 500 * DAY))
    }

    pub(crate) fn booted(&self) -> u64 {
        self.created.saturating_sub(self.number("booted", 9 * DAY, 120 * DAY))
    }

    /// Returns the password that `.env` has for `user`.
    pub(crate) fn planted_password(&self, user: &str) -> String {
        BASE64_STANDARD.encode(&self.derive(&format!("planted {user}"))[..12]).replace(['+', '/'], "x")
    }

    /// Returns the value of a template's field that is the same for all sources.
    pub(crate) fn value(&self, name: &str) -> String {
        let number = |text: &str| text.parse().unwrap_or(0);
        let start = |text: String, length: &str| text.chars().take(length.parse().unwrap_or(0)).collect();
        match name.splitn(3, ' ').collect::<Vec<_>>()[..] {
            ["host"] => self.host_name.clone(),
            ["installed"] => (self.installed() / DAY).to_string(),
            ["booted"] => date("%b %e %T", self.booted()),
            ["upper", name] => self.value(name).to_uppercase(),
            ["number", low, high] => self.number(name, number(low), number(high)).to_string(),
            ["hex", length, _] => start(HEXLOWER.encode(&self.derive(name)), length),
            ["base64", length, _] => start(BASE64_STANDARD.encode(self.derive(name)), length),
            ["crypt", length, _] => {
                start(BASE64_STANDARD.encode(self.derive(name)).replace('+', "."), length)
            }
            _ => {
                let mut rows = include_str!("../data/choices.txt").lines();
                let row = rows.find_map(|row| row.strip_prefix(name)?.strip_prefix(" = "));
                debug_assert!(row.is_some(), "no value for {name}");
                let choices: Vec<_> = row.unwrap_or_default().split(" | ").collect();
                let chosen = usize::from(self.derive(name.split('.').next().unwrap_or(name))[0]);
                fill(choices[chosen % choices.len()], &|name| self.value(name))
            }
        }
    }
}

impl fmt::Debug for Persona {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Persona").field("host_name", &self.host_name).finish_non_exhaustive()
    }
}
