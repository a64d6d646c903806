//! Reads a join token from a prompt, a file, standard input or the environment, which keep it out of the list of processes.

use crate::{config::read_group_secret, identity::EnrolmentCredential, remark};
use anyhow::Context as _;
use std::{
    env,
    io::{BufRead as _, IsTerminal as _, Read as _, stdin},
    path::{Path, PathBuf},
};

/// A token that names seven coordinators has less than half of this.
const MAX_TOKEN_BYTES: u64 = 8_192;

/// Options that name the source of a join token.
#[derive(Debug, Default, clap::Args)]
pub struct TokenOptions {
    /// `-` reads the token from standard input; other users could read a token that stands here [default: prompt for it]
    #[arg(long, env = "NETGUARD_TOKEN", hide_env_values = true)]
    token: Option<String>,
    /// File with the token from `netguard token create`
    #[arg(long, env = "NETGUARD_TOKEN_FILE", value_name = "FILE", conflicts_with = "token")]
    token_file: Option<PathBuf>,
}

impl TokenOptions {
    /// Reads the token, and prompts for it if the options name none.
    ///
    /// Errors: there is none, or see [`read_token`].
    pub fn read(&self) -> anyhow::Result<EnrolmentCredential> {
        read_token(self.token.as_deref(), self.token_file.as_deref(), true)?.context(
            "a join token is missing. Without a terminal, pass it with --token-file FILE, or on standard input with `--token -`",
        )
    }
}

/// Returns the token in `file` or in `given`, where `-` stands for standard input. Without both, a terminal gets a prompt
/// if `is_needed`.
///
/// Errors: it cannot be read, or is no token.
pub fn read_token(
    given: Option<&str>,
    file: Option<&Path>,
    is_needed: bool,
) -> anyhow::Result<Option<EnrolmentCredential>> {
    let text = match (file, given) {
        (Some(file), _) => read_group_secret(file)?,
        (None, Some("-")) => read_input()?,
        (None, Some(given)) => given.to_owned(),
        (None, None) if is_needed && stdin().is_terminal() => read_input()?,
        (None, None) => return Ok(None),
    };
    // Mail wraps a token, and templates leave quotes around it.
    let cleaned = text.replace(|sign: char| sign.is_whitespace() || matches!(sign, '"' | '\''), "");
    if cleaned.is_empty() {
        return Ok(None);
    }
    let token = cleaned.parse()?;
    // A refusal would not take the token back, and would stop the scripts that pass it like this.
    if env::args_os().any(|argument| argument.to_string_lossy().contains(&text)) {
        let id = cleaned.split('.').nth(1).unwrap_or_default();
        remark!(
            "The token is an argument, which other users of this host can read. If it admits further hosts, run `netguard token revoke {id}` once they have joined. Next time, paste it at the prompt or use --token-file."
        );
    }
    Ok(Some(token))
}

fn read_input() -> anyhow::Result<String> {
    let (mut token, mut input) = (String::new(), stdin().lock().take(MAX_TOKEN_BYTES));
    let read = if stdin().is_terminal() {
        eprint!("Paste the token: ");
        input.read_line(&mut token)
    } else {
        input.read_to_string(&mut token)
    };
    read.context("cannot read the token from standard input")?;
    Ok(token)
}
