//! The request of a client of SOCKS 5 (RFC 1928 and 1929).

use crate::stream::Connection;
use ring::digest::{SHA256, digest};
use std::{
    io,
    net::{Ipv4Addr, Ipv6Addr},
};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

const PASSWORD_REQUIRED: [u8; 2] = [5, 2];
const PASSWORD_ACCEPTED: [u8; 2] = [1, 0];

/// Checks the password, and returns the host and the port of the broker.
pub(crate) async fn read_request(
    client: &mut dyn Connection,
    password: &str,
) -> anyhow::Result<(String, u16)> {
    let (_version, _methods) = (client.read_u8().await?, read_field(client).await?);
    client.write_all(&PASSWORD_REQUIRED).await?;
    let (_version, _user) = (client.read_u8().await?, read_field(client).await?);
    // The time of a comparison of digests reveals nothing about the password.
    let given = digest(&SHA256, &read_field(client).await?);
    anyhow::ensure!(given.as_ref() == digest(&SHA256, password.as_bytes()).as_ref(), "wrong password");
    client.write_all(&PASSWORD_ACCEPTED).await?;
    let [_version, _command, _reserved, address_type] = client.read_u32().await?.to_be_bytes();
    let host = match address_type {
        1 => Ipv4Addr::from(client.read_u32().await?).to_string(),
        4 => Ipv6Addr::from(client.read_u128().await?).to_string(),
        _ => String::from_utf8(read_field(client).await?)?,
    };
    Ok((host, client.read_u16().await?))
}

/// Reads a length of one byte, and the bytes that follow it.
async fn read_field(client: &mut dyn Connection) -> io::Result<Vec<u8>> {
    let mut field = vec![0; client.read_u8().await?.into()];
    client.read_exact(&mut field).await?;
    Ok(field)
}
