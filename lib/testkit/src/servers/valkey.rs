//! A server with the protocol of Valkey and Redis that passes each command to a function, which determines the answer.

use super::Listener;
use std::{io, net::SocketAddr, sync::Arc, time::Duration};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader},
    net::TcpStream,
};

/// The most arguments of a command, the most bytes of one, and the longest line with a number.
const MAX_ARGUMENTS: usize = 16;
const MAX_ARGUMENT: usize = 1 << 20;
const MAX_LINE: u64 = 32;

/// Returns the answer to a command without its line end, and the pause before it.
type Answer = dyn Fn(&[String]) -> (String, Duration) + Send + Sync;

pub async fn start(
    address: impl Into<SocketAddr>,
    answer: impl Fn(&[String]) -> (String, Duration) + Send + Sync + 'static,
) -> io::Result<Listener> {
    let answer: Arc<Answer> = Arc::new(answer);
    Listener::start(address, move |stream| serve(stream, Arc::clone(&answer))).await
}

/// Answers commands until the connection ends.
async fn serve(stream: TcpStream, answer: Arc<Answer>) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    while let Some(command) = read_command(&mut stream).await? {
        let (text, pause) = answer(&command);
        if !pause.is_zero() {
            tokio::time::sleep(pause).await;
        }
        stream.write_all(format!("{text}\r\n").as_bytes()).await?;
    }
    Ok(())
}

/// Reads the number of arguments, and each argument after its length. Returns `None` at the end of the connection.
async fn read_command(stream: &mut BufReader<TcpStream>) -> io::Result<Option<Vec<String>>> {
    let Some(count) = read_number(stream, '*', MAX_ARGUMENTS).await? else { return Ok(None) };
    let mut arguments = Vec::new();
    for _ in 0..count {
        let length = read_number(stream, '$', MAX_ARGUMENT).await?.ok_or(io::ErrorKind::UnexpectedEof)?;
        // A line end follows.
        let mut argument = vec![0; length + 2];
        stream.read_exact(&mut argument).await?;
        argument.truncate(length);
        arguments.push(String::from_utf8_lossy(&argument).into_owned());
    }
    Ok(Some(arguments))
}

/// Reads a line with a number after this mark. Returns `None` at the end of the connection.
async fn read_number(stream: &mut BufReader<TcpStream>, mark: char, max: usize) -> io::Result<Option<usize>> {
    let mut line = String::new();
    if stream.take(MAX_LINE).read_line(&mut line).await? == 0 {
        return Ok(None);
    }
    let number = line.strip_prefix(mark).and_then(|number| number.trim_end().parse().ok());
    let number = number.filter(|number| *number <= max).ok_or(io::ErrorKind::InvalidData)?;
    Ok(Some(number))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{net::Ipv4Addr, sync::Mutex};

    #[tokio::test]
    async fn commands_of_one_packet_are_answered_in_their_order() {
        let received = Arc::new(Mutex::new(Vec::new()));
        let log = Arc::clone(&received);
        let server = start((Ipv4Addr::LOCALHOST, 0), move |command| {
            log.lock().unwrap().push(command.join(" "));
            (String::from(if command.len() == 1 { "+PONG" } else { "+OK" }), Duration::ZERO)
        })
        .await
        .unwrap();
        let mut client = TcpStream::connect(server.address).await.unwrap();
        client
            .write_all(b"*1\r\n$4\r\nPING\r\n*3\r\n$3\r\nSET\r\n$1\r\na\r\n$4\r\nb\r\nc\r\n")
            .await
            .unwrap();
        client.shutdown().await.unwrap();
        let mut answers = String::new();
        client.read_to_string(&mut answers).await.unwrap();
        assert_eq!(answers, "+PONG\r\n+OK\r\n");
        assert_eq!(*received.lock().unwrap(), ["PING", "SET a b\r\nc"]);
    }
}
