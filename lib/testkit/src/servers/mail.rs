//! A mail server on loopback that stores the received mails.

use super::Listener;
use std::{
    net::{Ipv4Addr, SocketAddr},
    sync::{Arc, Mutex},
};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader},
    net::TcpStream,
};

/// The most bytes of a mail. Those of alerts are shorter.
const MAX_MAIL: u64 = 1 << 20;

/// A mail as the server accepted it.
#[derive(Debug, Clone)]
pub struct ReceivedMail {
    pub recipients: Vec<String>,
    /// Headers and body, with line ends as `\n`.
    pub text: String,
}

impl ReceivedMail {
    /// Returns the value of a header, or an empty text.
    #[must_use]
    pub fn header(&self, name: &str) -> String {
        let headers = self.text.split("\n\n").next().unwrap_or_default().replace("\n ", " ");
        headers
            .lines()
            .find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
            .unwrap_or_default()
            .to_owned()
    }

    /// Returns the body without its transport encoding.
    #[must_use]
    pub fn body(&self) -> String {
        let body = self.text.split_once("\n\n").unwrap_or_default().1;
        if self.header("Content-Transfer-Encoding") == "quoted-printable" {
            decode(body)
        } else {
            body.to_owned()
        }
    }
}

type Answer = dyn Fn(&str) -> &'static str + Send + Sync;
type Mails = Arc<Mutex<Vec<ReceivedMail>>>;

/// A server that runs until it is dropped.
#[derive(Debug)]
pub struct MailServer {
    pub address: SocketAddr,
    mails: Mails,
    _listener: Listener,
}

impl MailServer {
    /// `answer` gets each recipient, and at the end of a mail an empty text. An empty answer breaks the connection.
    pub async fn start(answer: impl Fn(&str) -> &'static str + Send + Sync + 'static) -> Self {
        let mails = Mails::default();
        let (answer, received): (Arc<Answer>, _) = (Arc::new(answer), mails.clone());
        let serve = move |stream| serve(stream, answer.clone(), received.clone());
        let listener = Listener::start((Ipv4Addr::LOCALHOST, 0), serve).await.unwrap();
        Self { address: listener.address, mails, _listener: listener }
    }

    /// Returns the value of `server` in the settings of a channel for mail.
    #[must_use]
    pub fn url(&self) -> String {
        format!("smtp://{}", self.address)
    }

    /// Returns all mails, in the order in which they arrived.
    #[must_use]
    pub fn mails(&self) -> Vec<ReceivedMail> {
        self.mails.lock().unwrap().clone()
    }
}

/// Answers each command (RFC 5321).
async fn serve(stream: TcpStream, answer: Arc<Answer>, mails: Mails) -> std::io::Result<()> {
    let (mut stream, mut recipients, mut reply) = (BufReader::new(stream), Vec::new(), "220 test");
    while !reply.is_empty() {
        stream.write_all(format!("{reply}\r\n").as_bytes()).await?;
        let mut line = Vec::new();
        stream.read_until(b'\n', &mut line).await?;
        let line = String::from_utf8_lossy(&line);
        reply = match line.get(..4).unwrap_or(&line) {
            "" => "",
            "EHLO" => "250-test\r\n250 8BITMIME",
            "RCPT" => {
                let recipient = line.split(['<', '>']).nth(1).unwrap_or_default();
                let reply = answer(recipient);
                recipients.extend(reply.starts_with('2').then(|| recipient.to_owned()));
                reply
            }
            "DATA" => {
                stream.write_all(b"354 end with a dot\r\n").await?;
                let text = read_data(&mut stream).await?;
                mails
                    .lock()
                    .unwrap()
                    .push(ReceivedMail { recipients: std::mem::take(&mut recipients), text });
                answer("")
            }
            "QUIT" => "221 bye",
            _ => "250 ok",
        };
    }
    Ok(())
}

/// Reads a mail to its last line, which is a single dot.
async fn read_data(stream: &mut BufReader<TcpStream>) -> std::io::Result<String> {
    let (mut text, mut line) = (String::new(), String::new());
    let mut limited = stream.take(MAX_MAIL);
    while limited.read_line(&mut line).await? > 0 {
        let content = line.trim_end_matches(['\r', '\n']);
        if content == "." {
            return Ok(text);
        }
        text.push_str(content.strip_prefix('.').unwrap_or(content));
        text.push('\n');
        line.clear();
    }
    Err(std::io::ErrorKind::UnexpectedEof.into())
}

/// Decodes quoted-printable text (RFC 2045 section 6.7).
fn decode(text: &str) -> String {
    let joined = text.replace("=\n", "");
    let (mut bytes, mut rest) = (Vec::new(), joined.as_str());
    while let Some((plain, encoded)) = rest.split_once('=') {
        bytes.extend(plain.as_bytes());
        let byte = encoded.get(..2).and_then(|digits| u8::from_str_radix(digits, 16).ok());
        bytes.push(byte.unwrap_or(b'='));
        rest = if byte.is_some() { encoded.get(2..).unwrap_or_default() } else { encoded };
    }
    bytes.extend(rest.as_bytes());
    String::from_utf8_lossy(&bytes).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mail_is_read_with_its_encoding() {
        let mail = "From: a@example.org\nSubject: lab: notice:\n port_scan\nContent-Transfer-Encoding: quoted-printable\n\n\
                    one=\n line, 3 =E2=86=92 4, a=b\n";
        let mail = ReceivedMail { recipients: Vec::new(), text: mail.to_owned() };
        assert_eq!(
            [mail.header("Subject"), mail.body()],
            ["lab: notice: port_scan", "one line, 3 → 4, a=b\n"]
        );
    }

    #[tokio::test]
    async fn every_mail_of_a_connection_is_kept() {
        let server = MailServer::start(|_| "250 ok").await;
        let mut client = TcpStream::connect(server.address).await.unwrap();
        let mail = "MAIL FROM:<a@b>\r\nRCPT TO:<c@d>\r\nDATA\r\nSubject: x\r\n\r\n..y\r\n.\r\n";
        client.write_all(format!("EHLO c\r\n{mail}{mail}QUIT\r\n").as_bytes()).await.unwrap();
        client.shutdown().await.unwrap();
        client.read_to_string(&mut String::new()).await.unwrap();
        assert_eq!(server.mails().iter().map(ReceivedMail::body).collect::<Vec<_>>(), [".y\n"; 2]);
    }
}
