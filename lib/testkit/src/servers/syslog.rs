//! A syslog server over TCP that passes each message to a function, which determines whether the server keeps working.

use super::Listener;
use std::{io, net::SocketAddr, sync::Arc, time::Duration};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader},
    net::TcpStream,
};

/// The most digits of a length, and the most bytes of a message.
const MAX_DIGITS: u64 = 8;
const MAX_MESSAGE: usize = 1 << 20;

/// Stores a message, and returns the pause before the next one. `None` closes the connection.
type Receive = dyn Fn(&str) -> Option<Duration> + Send + Sync;

pub async fn start(
    address: impl Into<SocketAddr>,
    receive: impl Fn(&str) -> Option<Duration> + Send + Sync + 'static,
) -> io::Result<Listener> {
    let receive: Arc<Receive> = Arc::new(receive);
    Listener::start(address, move |stream| serve(stream, Arc::clone(&receive))).await
}

/// Reads messages, each after its length (RFC 6587 section 3.4.1), until the connection ends.
async fn serve(stream: TcpStream, receive: Arc<Receive>) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    loop {
        let mut length = Vec::new();
        (&mut stream).take(MAX_DIGITS).read_until(b' ', &mut length).await?;
        let length = String::from_utf8_lossy(&length).trim_end().parse::<usize>().ok();
        let Some(length) = length.filter(|length| *length <= MAX_MESSAGE) else { return Ok(()) };
        let mut message = vec![0; length];
        stream.read_exact(&mut message).await?;
        match receive(&String::from_utf8_lossy(&message)) {
            Some(Duration::ZERO) => {}
            Some(pause) => tokio::time::sleep(pause).await,
            None => return Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{net::Ipv4Addr, sync::Mutex};
    use tokio::io::AsyncWriteExt as _;

    #[tokio::test]
    async fn messages_are_received_until_the_lab_closes_the_connection() {
        let received = Arc::new(Mutex::new(Vec::new()));
        let log = Arc::clone(&received);
        let server = start((Ipv4Addr::LOCALHOST, 0), move |message| {
            log.lock().unwrap().push(message.to_owned());
            (message != "end").then_some(Duration::ZERO)
        })
        .await
        .unwrap();
        let mut client = TcpStream::connect(server.address).await.unwrap();
        client.write_all(b"5 <6> a3 b\n\n3 end").await.unwrap();
        assert_eq!(client.read(&mut [0; 1]).await.unwrap(), 0);
        assert_eq!(*received.lock().unwrap(), ["<6> a", "b\n\n", "end"]);
    }
}
