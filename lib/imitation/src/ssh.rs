//! SSH: the first lines as recorded from OpenSSH 9.2, and then russh.

mod client;
mod programs;
mod resumed;
mod sftp;

pub use resumed::hassh;
pub use sftp::answer_sftp;

use crate::{
    driver::{Stream, receive},
    fairness::reserve_memory,
    keys::host_keys,
    wire::{take_line, text},
};
use anyhow::anyhow;
use client::Client;
use netguard_persona::{Observation, Persona, Visit};
use resumed::Resumed;
use russh::{
    MethodKind, SshId,
    server::{Config, start_stream},
};
use std::{borrow::Cow, io, sync::Arc, time::Duration};
use tokio::io::AsyncWriteExt as _;

const BANNER: &str = "SSH-2.0-OpenSSH_9.2p1 Debian-2+deb12u10\r\n";
const MAX_BANNER: usize = 8192;
const INVALID: &str = "Invalid SSH identification string.\r\n";
const KEY_EXCHANGES: &str = "curve25519-sha256,curve25519-sha256@libssh.org,diffie-hellman-group14-sha256,\
    diffie-hellman-group16-sha512,diffie-hellman-group18-sha512,ecdh-sha2-nistp521,ecdh-sha2-nistp384,\
    ecdh-sha2-nistp256,diffie-hellman-group-exchange-sha256";
const CIPHERS: &str = "chacha20-poly1305@openssh.com,aes256-gcm@openssh.com,aes128-gcm@openssh.com,\
    aes256-ctr,aes192-ctr,aes128-ctr";
const MACS: &str = "hmac-sha2-512-etm@openssh.com,hmac-sha2-256-etm@openssh.com,hmac-sha2-512,hmac-sha2-256";
/// The keys that clients may offer. The host has those of RSA, P-256 and Ed25519.
const KEYS: &str = "rsa-sha2-512,rsa-sha2-256,ecdsa-sha2-nistp256,ssh-ed25519,sk-ssh-ed25519@openssh.com,ecdsa-sha2-nistp384,\
    ecdsa-sha2-nistp521,sk-ecdsa-sha2-nistp256@openssh.com,ssh-rsa";

pub(crate) fn config(persona: &Persona) -> anyhow::Result<Config> {
    let mut config = Config::default();
    config.server_id = SshId::Standard(BANNER.trim_end().into());
    config.methods = [MethodKind::PublicKey, MethodKind::Password][..].into();
    config.keys = host_keys(persona)?;
    config.preferred.kex = names(KEY_EXCHANGES)?;
    config.preferred.kex.to_mut().push(russh::kex::EXTENSION_OPENSSH_STRICT_KEX_AS_SERVER);
    config.preferred.key = KEYS.split(',').map(str::parse).collect::<Result<_, _>>()?;
    config.preferred.cipher = names(CIPHERS)?;
    config.preferred.mac = names(MACS)?;
    config.preferred.compression = names("none,zlib@openssh.com")?;
    config.auth_rejection_time = Duration::from_millis(5);
    // OpenSSH allows six attempts after the method `none`, and ten channels.
    config.max_auth_attempts = 7;
    config.max_channels = 10;
    Ok(config)
}

fn names<T: TryFrom<&'static str> + Clone>(list: &'static str) -> anyhow::Result<Cow<'static, [T]>> {
    list.split(',').map(|name| T::try_from(name).map_err(|_| anyhow!("russh lacks {name}"))).collect()
}

/// Returns the client's first line or the refusal of it, once either is certain.
fn identify(input: &mut &[u8]) -> Option<Result<String, &'static str>> {
    let line = match take_line(input, MAX_BANNER) {
        Some(Ok(line)) => text(line),
        None if !input.contains(&0) && !input.trim_ascii_end().contains(&b'\r') => return None,
        _ => return Some(Err(INVALID)),
    };
    let version = || {
        let (version, software) = line.strip_prefix("SSH-")?.split_once('-')?;
        let (major, minor) = version.split_once('.')?;
        let is_valid = !software.is_empty() && !software.contains(['\0', '\r']);
        is_valid.then_some((major.parse::<u32>().ok()?, minor.parse::<u32>().ok()?))
    };
    Some(match version() {
        Some((2, _) | (1, 99)) => Ok(line),
        Some(_) => Err("Protocol major versions differ.\r\n"),
        None => Err(INVALID),
    })
}

pub(crate) async fn serve(config: Arc<Config>, mut stream: Box<dyn Stream>, visit: Visit) -> io::Result<()> {
    stream.write_all(BANNER.as_bytes()).await?;
    let mut received = Vec::new();
    let version = loop {
        receive(&mut *stream, &mut received).await?;
        match identify(&mut received.as_slice()) {
            Some(Ok(version)) => break version,
            Some(Err(refusal)) => return stream.write_all(refusal.as_bytes()).await,
            None => {}
        }
    };
    visit.report(Observation::Client { version });
    let _reservation = reserve_memory()?;
    let stream = Resumed::new(stream, BANNER.len(), received, visit.clone());
    // The box keeps the state of russh out of silent sessions.
    let session = Box::pin(async { start_stream(config, stream, Client::new(visit)).await?.1.await });
    session.await.map_err(io::Error::other)
}
