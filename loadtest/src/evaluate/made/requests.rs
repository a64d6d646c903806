//! HTTP requests in plain text with any header and body, and the responses to them.

use crate::traffic::{
    Traffic,
    connection::{Connection, Side},
};

/// A request as a tool or a browser sends it.
#[derive(Debug, Clone, Default)]
pub(super) struct Request {
    pub(super) method: &'static str,
    pub(super) target: String,
    pub(super) user_agent: &'static str,
    /// Further header lines, each with its line ending.
    pub(super) headers: String,
    pub(super) body: String,
}

pub(super) const FORM_HEADER: &str = "Content-Type: application/x-www-form-urlencoded\r\n";
pub(super) const JSON_HEADER: &str = "Content-Type: application/json\r\n";

impl Request {
    pub(super) fn get(target: impl Into<String>, agent: &'static str) -> Self {
        Self { method: "GET", target: target.into(), user_agent: agent, ..Self::default() }
    }

    pub(super) fn post(
        target: impl Into<String>,
        agent: &'static str,
        kind: &str,
        body: impl Into<String>,
    ) -> Self {
        Self {
            method: "POST",
            target: target.into(),
            user_agent: agent,
            headers: kind.to_owned(),
            body: body.into(),
        }
    }

    /// Sends the request, and a response with this page.
    pub(super) fn exchange(
        &self,
        connection: &mut Connection,
        traffic: &mut Traffic,
        status: &str,
        page: &str,
    ) {
        let Self { method, target, user_agent: agent, headers, body } = self;
        let mut request = format!(
            "{method} {target} HTTP/1.1\r\nHost: shop.example.com\r\nUser-Agent: {agent}\r\nAccept: */*\r\n{headers}"
        );
        if !body.is_empty() {
            request.push_str(&format!("Content-Length: {}\r\n", body.len()));
        }
        request.push_str("\r\n");
        request.push_str(body);
        connection.send_message(traffic, Side::Client, request.as_bytes());
        let response = format!(
            "HTTP/1.1 {status}\r\nServer: nginx\r\nContent-Type: text/html\r\nContent-Length: {}\r\n\r\n{page}",
            page.len()
        );
        connection.send_message(traffic, Side::Server, response.as_bytes());
    }
}

/// Encodes a text as `application/x-www-form-urlencoded`.
pub(super) fn form_encode(text: &str) -> String {
    form_urlencoded::byte_serialize(text.as_bytes()).collect()
}

/// Encodes a text as a JSON string.
pub(super) fn json_quote(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}
