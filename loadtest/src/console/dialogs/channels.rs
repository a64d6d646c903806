//! Each type of channel is added in its dialog, and its test message reaches a local server.

use super::desk::Desk;
use anyhow::ensure;
use std::{
    io::{self, BufRead as _, BufReader, Read as _, Write as _},
    net::{Ipv4Addr, TcpListener, TcpStream},
    sync::{Arc, Mutex, PoisonError},
    thread,
};

/// What the servers have received.
type Inbox = Arc<Mutex<String>>;

pub(super) async fn check(desk: &Desk<'_>) -> anyhow::Result<()> {
    let inbox = Inbox::default();
    let (web, mail) = (serve(&inbox, answer_request)?, serve(&inbox, accept_mail)?);
    let has = |text: &str| inbox.lock().unwrap_or_else(PoisonError::into_inner).contains(text);
    let url = |path: &str| format!("http://127.0.0.1:{web}/{path}");

    desk.open("add-channel", &[("to", "webhook"), ("address", &url("missing")), ("secret", "hook-token")])
        .await?;
    let said = desk.press().await?;
    desk.picture("channel-failed").await?;
    ensure!(said.contains("its test failed"), "a channel that answers 404 ends with: {said}");
    desk.fill(&[("address", &url("webhook"))]).await?;
    desk.confirm().await?;
    ensure!(
        has("POST /webhook") && has("Bearer hook-token"),
        "the corrected webhook has no message with its token"
    );

    let server = format!("smtp://127.0.0.1:{mail}");
    for (fields, expected) in [
        (vec![("to", "slack"), ("address", &*url("slack"))], "POST /slack"),
        (vec![("to", "teams"), ("address", &*url("teams"))], "POST /teams"),
        (vec![("to", "pagerduty"), ("secret", "pager-key"), ("address", &*url("pagerduty"))], "pager-key"),
        (
            vec![("recipients", "ops@example.org"), ("address", &*server), ("tls", "no")],
            "RCPT TO:<ops@example.org>",
        ),
    ] {
        desk.make("add-channel", &fields, ("Add the channel", "sent a test message to the channel")).await?;
        ensure!(has(expected), "no server has received `{expected}`");
    }
    desk.make("remove-channel&what=slack", &[], ("Remove the channel slack", "removed the channel slack"))
        .await?;
    desk.visit("/ui/alerts").await?;
    ensure!(!desk.text("#channels").await?.contains("test failed"), "a corrected channel is still marked");
    Ok(())
}

/// Starts a server on loopback, and returns its port.
fn serve(inbox: &Inbox, speak: fn(&TcpStream, &Inbox) -> io::Result<()>) -> io::Result<u16> {
    let (listener, inbox) = (TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?, Arc::clone(inbox));
    let port = listener.local_addr()?.port();
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let inbox = Arc::clone(&inbox);
            // The relay reports a broken connection as a failed test.
            thread::spawn(move || speak(&client, &inbox));
        }
    });
    Ok(port)
}

fn record(inbox: &Inbox, text: &str) {
    inbox.lock().unwrap_or_else(PoisonError::into_inner).push_str(text);
}

/// Answers as the service does that the path names.
fn answer_request(mut client: &TcpStream, inbox: &Inbox) -> io::Result<()> {
    let (mut reader, mut request) = (BufReader::new(client), String::new());
    while !request.ends_with("\r\n\r\n") && reader.read_line(&mut request)? > 0 {}
    let lowercase = request.to_lowercase();
    let length = lowercase.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
    reader.take(length.unwrap_or(0)).read_to_string(&mut request)?;
    record(inbox, &request);
    let (status, body) = match request.split(' ').nth(1) {
        Some("/slack" | "/webhook") => ("200 OK", "ok"),
        Some("/teams") => ("202 Accepted", ""),
        Some("/pagerduty") => ("202 Accepted", r#"{"status":"success"}"#),
        _ => ("404 Not Found", ""),
    };
    write!(client, "HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{body}", body.len())
}

fn accept_mail(mut client: &TcpStream, inbox: &Inbox) -> io::Result<()> {
    client.write_all(b"220 localhost ESMTP\r\n")?;
    let mut is_data = false;
    for line in BufReader::new(client).lines() {
        let line = line?;
        record(inbox, &line);
        let answer = match (is_data, line.as_str()) {
            (true, ".") => "250 queued",
            (true, _) => continue,
            (false, "DATA") => "354 go on",
            (false, "QUIT") => "221 bye",
            (false, _) => "250 ok",
        };
        is_data = line == "DATA";
        write!(client, "{answer}\r\n")?;
    }
    Ok(())
}
