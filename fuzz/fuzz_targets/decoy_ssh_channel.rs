//! Logs in to the SSH decoy, and sends a command and its input, which are separated by NUL: they cause no panic.
#![cfg_attr(fuzzing, no_main)]

#[path = "decoy/mod.rs"]
mod decoy;

use netguard_fuzz::fuzz_target;
use netguard_imitation::Protocol;
use russh::{Error, client, keys::PublicKeyOrCertificate};
use tokio::io::DuplexStream;

struct Trusting;

impl client::Handler for Trusting {
    type Error = Error;

    async fn check_server_key(&mut self, _: &PublicKeyOrCertificate) -> Result<bool, Error> {
        Ok(true)
    }
}

async fn execute(stream: DuplexStream, input: &[u8]) -> Result<(), Error> {
    let mut client = client::connect_stream(Default::default(), stream, Trusting).await.expect("a session");
    assert!(client.authenticate_password("root", "honey").await?.success());
    let mut fields = input.splitn(2, |byte| *byte == 0);
    let (command, data) = (fields.next().unwrap_or_default(), fields.next().unwrap_or_default());
    for has_terminal in [false, true] {
        let mut channel = client.channel_open_session().await?;
        if has_terminal {
            channel.request_pty(false, "xterm", 80, 24, 0, 0, &[]).await?;
        }
        channel.exec(false, command).await?;
        channel.data(data).await?;
        channel.eof().await?;
        while channel.wait().await.is_some() {}
    }
    Ok(())
}

fuzz_target!(|input: &[u8]| {
    decoy::with_client(Protocol::Ssh, input, async |stream| execute(stream, input).await);
});
