//! A web server that passes each request to a function, which determines the answer.

use super::Listener;
use std::{io, net::SocketAddr, sync::Arc, time::Duration};
use tokio::io::{
    AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, BufReader,
};

/// The longest head of a request, and the longest body. Batches have a few MiB.
const MAX_HEAD: u64 = 64 << 10;
const MAX_BODY: usize = 256 << 20;

/// A request.
#[derive(Debug, Clone, Default)]
pub struct Request {
    /// The method and the path, such as `POST /_bulk`.
    pub line: String,
    /// Names in lower case, with their values.
    pub headers: Vec<(String, String)>,
    pub body: Vec<u8>,
}

impl Request {
    /// Returns the value of a header, or an empty text.
    #[must_use]
    pub fn header(&self, name: &str) -> &str {
        self.headers.iter().find(|(known, _)| known == name).map_or("", |(_, value)| value)
    }
}

/// An answer.
#[derive(Debug, Clone)]
pub struct Response {
    pub status: u16,
    /// Further header lines, each with its line end.
    pub headers: &'static str,
    pub body: Vec<u8>,
    /// How long the client waits for it.
    pub delay: Duration,
}

impl Response {
    #[must_use]
    pub fn new(status: u16, body: impl Into<Vec<u8>>) -> Self {
        Self { status, headers: "", body: body.into(), delay: Duration::ZERO }
    }
}

pub type Answer = dyn Fn(Request) -> Response + Send + Sync;

pub async fn start(
    address: impl Into<SocketAddr>,
    answer: impl Fn(Request) -> Response + Send + Sync + 'static,
) -> io::Result<Listener> {
    let answer: Arc<Answer> = Arc::new(answer);
    Listener::start(address, move |stream| serve(stream, Arc::clone(&answer))).await
}

/// Answers the requests of one connection, which may be encrypted.
pub async fn serve(stream: impl AsyncRead + AsyncWrite + Unpin, answer: Arc<Answer>) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    loop {
        let request = read_request(&mut stream).await?;
        let is_head = request.line.starts_with("HEAD ");
        let Response { status, headers, body, delay } = answer(request);
        if !delay.is_zero() {
            tokio::time::sleep(delay).await;
        }
        let head = format!("HTTP/1.1 {status} Status\r\n{headers}content-length: {}\r\n\r\n", body.len());
        let body: &[u8] = if is_head { &[] } else { &body };
        stream.write_all(&[head.as_bytes(), body].concat()).await?;
        stream.flush().await?;
    }
}

async fn read_request(stream: &mut BufReader<impl AsyncRead + AsyncWrite + Unpin>) -> io::Result<Request> {
    let mut lines = stream.take(MAX_HEAD).lines();
    let line = lines.next_line().await?.ok_or(io::ErrorKind::UnexpectedEof)?;
    let mut request = Request { line: line.trim_end_matches(" HTTP/1.1").to_owned(), ..Request::default() };
    while let Some((name, value)) =
        lines.next_line().await?.ok_or(io::ErrorKind::UnexpectedEof)?.split_once(':')
    {
        request.headers.push((name.to_lowercase(), value.trim().to_owned()));
    }
    let length = request.header("content-length").parse().unwrap_or(0);
    if length > MAX_BODY {
        return Err(io::ErrorKind::InvalidData.into());
    }
    if !request.header("expect").is_empty() {
        stream.write_all(b"HTTP/1.1 100 Continue\r\n\r\n").await?;
    }
    request.body = vec![0; length];
    stream.read_exact(&mut request.body).await?;
    Ok(request)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::Ipv4Addr;
    use tokio::net::TcpStream;

    #[tokio::test]
    async fn requests_of_a_connection_are_answered_in_their_order() {
        let server = start((Ipv4Addr::LOCALHOST, 0), |request| {
            let text = format!("{} {}", request.line, String::from_utf8_lossy(&request.body));
            Response::new(200, text)
        })
        .await
        .unwrap();
        let mut client = TcpStream::connect(server.address).await.unwrap();
        let requests = "POST /a HTTP/1.1\r\nContent-Length: 2\r\n\r\nhiGET /b HTTP/1.1\r\n\r\n";
        client.write_all(requests.as_bytes()).await.unwrap();
        client.shutdown().await.unwrap();
        let mut answers = String::new();
        client.read_to_string(&mut answers).await.unwrap();
        assert_eq!(
            answers,
            "HTTP/1.1 200 Status\r\ncontent-length: 10\r\n\r\nPOST /a hiHTTP/1.1 200 Status\r\ncontent-length: 7\r\n\r\nGET /b "
        );
    }
}
