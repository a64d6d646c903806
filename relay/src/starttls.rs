//! The answers of a mail server up to STARTTLS (RFC 3207).

use crate::stream::Connection;
use netguard_core::escape;
use std::io;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};

/// Maximum number of bytes in an answer, which is enough for 32 full lines.
const MAX_ANSWER: u64 = 16 << 10;

type Stream = BufReader<Box<dyn Connection>>;

/// Returns whether the server offers STARTTLS, and now waits for the handshake.
pub(crate) async fn request_tls(stream: &mut Stream, own_domain: &str) -> io::Result<bool> {
    read_answer(stream).await?;
    stream.write_all(format!("EHLO {own_domain}\r\n").as_bytes()).await?;
    if !read_answer(stream).await?.iter().any(|extension| extension.eq_ignore_ascii_case("STARTTLS")) {
        return Ok(false);
    }
    stream.write_all(b"STARTTLS\r\n").await?;
    read_answer(stream).await.map(|_| true)
}

/// Returns the lines of a positive answer without their codes.
async fn read_answer(stream: &mut Stream) -> io::Result<Vec<String>> {
    let (mut answer, mut lines) = (stream.take(MAX_ANSWER), Vec::new());
    loop {
        let mut line = Vec::new();
        answer.read_until(b'\n', &mut line).await?;
        let line = String::from_utf8_lossy(&line);
        if !line.ends_with('\n') {
            return Err(io::Error::other("the answer of the mail server is incomplete or too long"));
        }
        if !line.starts_with('2') {
            return Err(io::Error::other(format!(
                "the mail server answered: {}",
                escape::one_line(line.trim())
            )));
        }
        lines.push(line.get(4..).unwrap_or_default().trim().to_owned());
        if line.get(3..4) != Some("-") {
            return Ok(lines);
        }
    }
}
