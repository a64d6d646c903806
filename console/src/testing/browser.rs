//! Sends requests to a console as a browser does.

use super::FakeCoordinator;
use crate::{app, config::ConsoleConfig};
use bytes::Bytes;
use http::{HeaderMap, Request, Response, StatusCode};
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper_util::rt::TokioIo;
use netguard_daemon::drain::Drain;
use std::net::SocketAddr;
use tempfile::TempDir;
use tokio::net::TcpStream;

/// A browser in which a person is signed in to a console of its own.
pub(crate) struct Browser {
    pub(crate) address: SocketAddr,
    /// The header lines that it sends with each request.
    headers: Vec<(&'static str, String)>,
    drain: Drain,
    _data: TempDir,
}

/// What a console answered.
#[derive(Debug)]
pub(crate) struct Answer {
    pub(crate) status: StatusCode,
    pub(crate) headers: HeaderMap,
    pub(crate) body: String,
}

impl Answer {
    /// Returns a header, or an empty text.
    pub(crate) fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", |value| value.to_str().unwrap())
    }

    /// Returns the text of the page without markup, with single spaces.
    pub(crate) fn text(&self) -> String {
        let main = self.body.split_once("<main").map_or(&*self.body, |(_, main)| main);
        let parts = main.split('<').map(|part| part.split_once('>').map_or(part, |(_, text)| text));
        let text = unescape(&parts.collect::<String>());
        text.split_whitespace().collect::<Vec<_>>().join(" ")
    }

    /// Returns what a dialog says about the value of a field, as HTML.
    pub(crate) fn problem_at(&self, field: &str) -> &str {
        let (_, rest) = self.body.split_once(&format!("data-follows=\"field-{field}-problem\">")).unwrap();
        rest.split_once("</p>").unwrap().0
    }

    /// Returns the fields of a dialog's form with their values, as a browser sends them.
    fn form(&self) -> Vec<(String, String)> {
        let (_, form) = self
            .body
            .split_once("<form class=\"change\"")
            .unwrap_or_else(|| panic!("no dialog: {}", self.text()));
        let between =
            |text: &str, start: &str, end: &str| Some(unescape(text.split_once(start)?.1.split_once(end)?.0));
        let value = |rest: &str| {
            let (tag, content) = rest.split_once('>').unwrap();
            let chosen = content.split_once("</select>").filter(|_| content.starts_with("<option"));
            match chosen.and_then(|(options, _)| options.split_once("\" selected")) {
                Some((before, _)) => unescape(before.rsplit('"').next().unwrap()),
                None if tag.contains(" rows=") => between(content, "\n", "</textarea>").unwrap(),
                None => between(tag, " value=\"", "\"").unwrap_or_default(),
            }
        };
        form.split(" name=\"")
            .skip(1)
            .map(|rest| (rest.split('"').next().unwrap().to_owned(), value(rest)))
            .collect()
    }

    /// Returns the value of a hidden field.
    pub(crate) fn hidden_field(&self, name: &str) -> String {
        let marker = format!("name=\"{name}\" value=\"");
        let (_, rest) =
            self.body.split_once(&marker).unwrap_or_else(|| panic!("{name} is missing: {}", self.body));
        unescape(rest.split('"').next().unwrap())
    }
}

fn unescape(html: &str) -> String {
    html.replace("&lt;", "<").replace("&gt;", ">").replace("&quot;", "\"").replace("&amp;", "&")
}

impl Browser {
    /// Starts a console that is connected to `fake`.
    pub(crate) async fn open(fake: &FakeCoordinator) -> Self {
        Self::open_with(fake, |_| ()).await
    }

    /// Starts a console with other settings.
    pub(crate) async fn open_with(fake: &FakeCoordinator, change: impl FnOnce(&mut ConsoleConfig)) -> Self {
        let (data, drain) = (tempfile::tempdir().unwrap(), Drain::new());
        fake.console_identity().store(&data.path().join("identity")).unwrap();
        let any: SocketAddr = "127.0.0.1:0".parse().unwrap();
        let mut config = ConsoleConfig {
            coordinators: vec![fake.address.to_string()],
            data_dir: data.path().to_owned(),
            listen: any,
            metrics: any,
            ..ConsoleConfig::default()
        };
        change(&mut config);
        let running = app::run(config, None, drain.clone()).await.unwrap();
        let headers = vec![
            ("host", running.address.to_string()),
            ("cookie", "__Host-netguard=session".to_owned()),
            ("sec-fetch-site", "same-origin".to_owned()),
        ];
        Self { address: running.address, headers, drain, _data: data }
    }

    /// Returns a browser in which nobody is signed in, for a port that is open already.
    pub(crate) fn at(address: SocketAddr) -> Self {
        let headers = vec![("host", address.to_string())];
        Self { address, headers, drain: Drain::new(), _data: tempfile::tempdir().unwrap() }
    }

    /// Replaces a header line, or removes it with an empty value.
    pub(crate) fn set(&mut self, name: &'static str, value: &str) {
        self.headers.retain(|(known, _)| *known != name);
        if !value.is_empty() {
            self.headers.push((name, value.to_owned()));
        }
    }

    pub(crate) async fn get(&self, path: &str) -> Answer {
        self.send("GET", path, String::new()).await
    }

    /// Sends a form.
    pub(crate) async fn post(&self, path: &str, fields: &[(&str, &str)]) -> Answer {
        let body = form_urlencoded::Serializer::new(String::new()).extend_pairs(fields).finish();
        self.send("POST", path, body).await
    }

    /// Types these values into a dialog, and presses its button.
    pub(crate) async fn press(&self, dialog: &Answer, typed: &[(&str, &str)]) -> Answer {
        let form = dialog.form();
        let kept = form.iter().filter(|(name, _)| typed.iter().all(|(other, _)| other != name));
        let fields: Vec<_> =
            kept.map(|(name, value)| (name.as_str(), value.as_str())).chain(typed.iter().copied()).collect();
        self.post("/ui/preview", &fields).await
    }

    /// Turns the browser into a program with an API token.
    pub(crate) fn into_program(mut self) -> Self {
        self.set("cookie", "");
        self.set("sec-fetch-site", "");
        self.set("authorization", "Bearer program");
        self.set("content-type", "application/json");
        self
    }

    pub(crate) async fn send(&self, method: &str, path: &str, body: String) -> Answer {
        let (parts, body) = self.request(method, path, body).await.into_parts();
        let body = body.collect().await.unwrap().to_bytes();
        let body = String::from_utf8_lossy(&body).into_owned();
        Answer { status: parts.status, headers: parts.headers, body }
    }

    /// Sends a request, and returns the response before its body has arrived.
    pub(crate) async fn request(&self, method: &str, path: &str, body: String) -> Response<Incoming> {
        let mut request = Request::builder().method(method).uri(path);
        for (name, value) in &self.headers {
            request = request.header(*name, value);
        }
        if method == "POST" && !self.headers.iter().any(|(name, _)| *name == "content-type") {
            request = request.header("content-type", "application/x-www-form-urlencoded");
        }
        let stream = TcpStream::connect(self.address).await.unwrap();
        let connected = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await;
        let (mut sender, connection) = connected.unwrap();
        tokio::spawn(connection);
        let request = request.body(Full::new(Bytes::from(body))).unwrap();
        sender.send_request(request).await.unwrap()
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        self.drain.start();
    }
}
