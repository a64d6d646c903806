//! Sends requests to the console without a browser, for people who are signed in and for programs with an API token.

use crate::fleet::{admin_client::AdminClient, consoles::Console};
use anyhow::{Context, ensure};
use bytes::Bytes;
use http::{
    HeaderMap, HeaderName, Method, Request,
    header::{ACCEPT_ENCODING, AUTHORIZATION, CONTENT_TYPE, COOKIE, SET_COOKIE},
};
use http_body_util::{BodyExt as _, Full};
use hyper_util::{
    client::legacy::{Client, connect::HttpConnector},
    rt::TokioExecutor,
};
use netguard_proto::v1::CreateApiTokenRequest;
use netguard_testkit::waiting::Wait;
use std::time::Duration;

/// The password that each person chooses after opening a sign-in link.
pub(crate) const PASSWORD: &str = "correct horse battery";
/// Time limit until the overview counts what has happened, on a busy machine.
const DEADLINE: Duration = Duration::from_secs(60);
const SESSION: &str = "__Host-netguard";

/// An answer of the console.
#[derive(Debug)]
pub(crate) struct Answer {
    pub(super) status: u16,
    headers: HeaderMap,
    body: Bytes,
}

impl Answer {
    pub(crate) fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).into_owned()
    }

    /// Returns the problem that a page reports, or the whole answer if it reports none.
    pub(crate) fn problem(&self) -> String {
        let text = self.text();
        let reported = text.split_once("role=\"alert\">").and_then(|(_, rest)| rest.split_once("</p>"));
        reported.map_or_else(|| text.clone(), |(problem, _)| problem.to_owned())
    }
}

/// A client of the console: a person, a program with an API token, or neither.
#[derive(Debug, Clone)]
pub(crate) struct Visitor {
    client: Client<HttpConnector, Full<Bytes>>,
    console: String,
    /// The header that authenticates the client. `None`: the client is anonymous.
    credential: Option<(HeaderName, String)>,
    is_compressed: bool,
}

impl Visitor {
    fn anonymous(console: &Console) -> Self {
        let client = Client::builder(TokioExecutor::new()).build(HttpConnector::new());
        Self { client, console: console.url.clone(), credential: None, is_compressed: false }
    }

    /// Adds a person with this role, who signs in with the link.
    pub(crate) async fn sign_in(
        console: &Console,
        admin: &AdminClient,
        name: &str,
        role: &str,
    ) -> anyhow::Result<Self> {
        let visitor = Self::anonymous(console);
        let link = console.add_person(admin, name, role).await?;
        let path = link.strip_prefix(&console.url).context("the sign-in link leads to another address")?;
        let answer = visitor.post(path, &[("password", PASSWORD), ("repeated", PASSWORD)]).await?;
        let cookies = answer.headers.get_all(SET_COOKIE).iter().filter_map(|cookie| cookie.to_str().ok());
        let mut cookies = cookies.filter_map(|cookie| cookie.split(';').next());
        let session = cookies.find(|cookie| cookie.starts_with(SESSION) && !cookie.contains("-browser"));
        let session = session.with_context(|| format!("{name} cannot sign in: {}", answer.problem()))?;
        Ok(Self { credential: Some((COOKIE, session.to_owned())), ..visitor })
    }

    /// Returns a program with an API token that has the rights of this person.
    pub(super) async fn program(
        console: &Console,
        admin: &AdminClient,
        person: &str,
        role: &str,
        name: &str,
    ) -> anyhow::Result<Self> {
        let token = create_token(admin, person, role, name).await?;
        Ok(Self { credential: Some((AUTHORIZATION, format!("Bearer {token}"))), ..Self::anonymous(console) })
    }

    /// Returns the same client, but with compressed answers, as browsers request them.
    pub(super) fn compressed(self) -> Self {
        Self { is_compressed: true, ..self }
    }

    pub(crate) async fn get(&self, path: &str) -> anyhow::Result<Answer> {
        self.send(Method::GET, path, String::new()).await
    }

    /// Waits until the overview of a range such as `1h` counts this number of attackers, and returns the page.
    pub(crate) async fn wait_for_overview(&self, range: &str, attackers: u64) -> anyhow::Result<String> {
        let wait = Wait::at_most(DEADLINE);
        loop {
            let page = self.get(&format!("/ui/?range={range}")).await?.text();
            let counted = tile(&page, "Attackers");
            if counted == Some(attackers) {
                return Ok(page);
            }
            ensure!(wait.pause().await, "the overview counts {counted:?} attackers instead of {attackers}");
        }
    }

    /// Opens the dialog of a change that has no fields, and presses its button.
    pub(crate) async fn confirm(&self, query: &str) -> anyhow::Result<()> {
        let fields = hidden_fields(&self.get(&format!("/ui/preview?{query}")).await?.text());
        let form: Vec<_> = fields.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
        let answer = self.post("/ui/preview", &form).await?;
        ensure!(answer.status < 400, "{query} got the status {}: {}", answer.status, answer.problem());
        Ok(())
    }

    /// Sends a form.
    pub(super) async fn post(&self, path: &str, fields: &[(&str, &str)]) -> anyhow::Result<Answer> {
        let form = form_urlencoded::Serializer::new(String::new()).extend_pairs(fields).finish();
        self.send(Method::POST, path, form).await
    }

    async fn send(&self, method: Method, path: &str, body: String) -> anyhow::Result<Answer> {
        let mut request = Request::builder().method(method).uri(format!("{}{path}", self.console));
        request = request.header("sec-fetch-site", "same-origin");
        if !body.is_empty() {
            request = request.header(CONTENT_TYPE, "application/x-www-form-urlencoded");
        }
        if let Some((name, value)) = &self.credential {
            request = request.header(name, value);
        }
        if self.is_compressed {
            request = request.header(ACCEPT_ENCODING, "gzip");
        }
        let request = request.body(Full::new(Bytes::from(body)))?;
        let answer = self.client.request(request).await.with_context(|| format!("{path}: no answer"))?;
        let (parts, body) = answer.into_parts();
        let body = body.collect().await.with_context(|| format!("{path}: the answer is cut off"))?.to_bytes();
        Ok(Answer { status: parts.status.as_u16(), headers: parts.headers, body })
    }
}

/// Creates an API token with this role. Its name begins with `name`.
pub(crate) async fn create_token(
    admin: &AdminClient,
    person: &str,
    role: &str,
    name: &str,
) -> anyhow::Result<String> {
    let request = CreateApiTokenRequest {
        person: person.to_owned(),
        role: format!("admin:{role}"),
        ttl_seconds: 3_600,
        ..CreateApiTokenRequest::default()
    };
    let created = admin
        .call("api-tokens create", |mut client| {
            // If a busy cluster answers too late, the token exists but its secret is lost. So each attempt uses another name.
            let name = format!("{name}-{}", uuid::Uuid::new_v4().simple());
            let request = CreateApiTokenRequest { name, ..request.clone() };
            async move { client.create_api_token(request).await }
        })
        .await?;
    Ok(created.token)
}

/// Returns the number on the tile with this label.
fn tile(page: &str, label: &str) -> Option<u64> {
    let (_, tile) = page.split_once(&format!("<span class=\"label\">{label}</span>"))?;
    let (number, _) = tile.split_once("<strong>")?.1.split_once("</strong>")?;
    number.replace(',', "").parse().ok()
}

/// Returns the hidden fields of the forms on a page.
pub(super) fn hidden_fields(page: &str) -> Vec<(String, String)> {
    let fields = page.split("<input type=\"hidden\" name=\"").skip(1);
    let read = |field: &str| {
        let (name, rest) = field.split_once("\" value=\"")?;
        let (value, _) = rest.split_once('"')?;
        Some((name.to_owned(), value.to_owned()))
    };
    fields.filter_map(read).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hidden_fields_are_found_among_others() {
        let page = r#"<input type="hidden" name="made" value="7"><input name="q" value="x"><input type="hidden" name="seal" value="a-b">"#;
        let expected =
            [("made", "7"), ("seal", "a-b")].map(|(name, value)| (name.to_owned(), value.to_owned()));
        assert_eq!(hidden_fields(page), expected);
    }
}
