//! Makes honeytokens: logins, keys, links, database records and documents. It is pure: the caller gives the random bytes.
//!
//! Invariants: a file names neither NetGuard nor its place nor a person; its name contains no secret, so that copying it is
//! no use; no value in it has a character that any of the formats would have to escape.

mod documents;
mod endpoint;

use data_encoding::{BASE32_NOPAD, BASE64URL_NOPAD};
use endpoint::Endpoint;
use netguard_core::honeytoken::{
    HoneytokenKind, KEY_SECRET_LENGTH, LINK_DIRECTORIES, SecretDigest, USER_SECRET_LENGTH, digest,
};

/// With the secret they make 20 characters, the most that an account of Windows may have.
const USER_PREFIXES: [&str; 4] = ["svc_", "app_", "ops_", "adm_"];
/// What the secret pretends to give access to.
const SERVICES: [&str; 4] = ["backup", "storage", "archive", "fileshare"];

/// A new honeytoken. Only its digests may be stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Created {
    /// The digest of the secret in the user name, or of the key.
    pub credential: Option<SecretDigest>,
    /// The digest of the secret in the URL.
    pub link: Option<SecretDigest>,
    pub user: Option<String>,
    pub password: Option<String>,
    pub key: Option<String>,
    pub url: Option<String>,
    pub file_name: String,
    pub media_type: &'static str,
    pub content: Vec<u8>,
}

/// Why a honeytoken was not made.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CreateError {
    #[error("a {} has no such format: use {}", .0.name(), formats(*.0).join(" or "))]
    UnknownFormat(HoneytokenKind),
    #[error("a {} needs an endpoint: give the URL of a web decoy, such as http://192.0.2.1:8080", .0.name())]
    NoEndpoint(HoneytokenKind),
    #[error("the endpoint {0}: give the URL of a web decoy, such as http://192.0.2.1:8080")]
    BadEndpoint(&'static str),
    #[error("the document could not be written: {0}")]
    Document(String),
}

/// Returns the formats of a kind. The first one is the default.
#[must_use]
pub fn formats(kind: HoneytokenKind) -> &'static [&'static str] {
    match kind {
        HoneytokenKind::Login => &["netrc", "env"],
        HoneytokenKind::Key => &["env", "json"],
        HoneytokenKind::Link => &["plain", "html", "svg", "csv"],
        HoneytokenKind::Record => &["sql"],
        HoneytokenKind::Document => &["docx", "pdf"],
    }
}

/// Returns the templates of a file's name and text, with its media type in between.
fn templates(kind: HoneytokenKind, format: &str) -> Option<(&'static str, &'static str, &'static str)> {
    use HoneytokenKind::{Document, Key, Link, Login, Record};
    const DOCX: &str = "application/vnd.openxmlformats-officedocument.wordprocessingml.document";
    const NOTE: &str = include_str!("templates/document.txt");
    Some(match (kind, format) {
        (Login, "netrc") => (".netrc", "text/plain", "machine {host}\nlogin {user}\npassword {password}\n"),
        (Login, "env") => ("{service}.env", "text/plain", include_str!("templates/login_env.txt")),
        (Key, "env") => ("{service}.env", "text/plain", include_str!("templates/key_env.txt")),
        (Key, "json") => ("{service}-api.json", "application/json", include_str!("templates/key.json")),
        (Link, "plain") => ("{service}-link.txt", "text/plain", "{url}\n"),
        (Link, "html") => ("{service}-exports.html", "text/html", include_str!("templates/link.html")),
        (Link, "svg") => ("{service}-network.svg", "image/svg+xml", include_str!("templates/link.svg")),
        (Link, "csv") => ("{service}-exports.csv", "text/csv", "name,url\r\nFull {service} export,{url}\r\n"),
        (Record, "sql") => ("service_accounts.sql", "application/sql", include_str!("templates/record.sql")),
        (Document, "docx") => ("{service}-access.docx", DOCX, NOTE),
        (Document, "pdf") => ("{service}-access.pdf", "application/pdf", NOTE),
        _ => return None,
    })
}

/// Makes a honeytoken from bytes of a secure generator. `endpoint` is the URL of a web decoy; logins and keys need none.
///
/// Errors: [`CreateError`].
pub fn create(
    kind: HoneytokenKind,
    format: Option<&str>,
    endpoint: Option<&str>,
    random: [u8; 64],
) -> Result<Created, CreateError> {
    let format = format.unwrap_or(formats(kind)[0]);
    let (file_name, media_type, text) = templates(kind, format).ok_or(CreateError::UnknownFormat(kind))?;
    let [has_login, has_key, has_link] = ["{user}", "{key}", "{url}"].map(|field| text.contains(field));

    let letters = BASE32_NOPAD.encode(&random[..40]).to_ascii_lowercase();
    let (user_secret, letters) = letters.split_at(USER_SECRET_LENGTH);
    // No kind has both a key and a link, so one secret serves for either.
    let (secret, letters) = letters.split_at(KEY_SECRET_LENGTH);
    let choose = |words: [&'static str; 4], at: usize| words[usize::from(random[at]) % words.len()];
    let service = choose(SERVICES, 40);
    let endpoint = match endpoint {
        Some(endpoint) => Endpoint::parse(endpoint),
        None if has_link => return Err(CreateError::NoEndpoint(kind)),
        // Programs send the logins in `.netrc` by themselves, so no real host may have this name.
        None => Endpoint::parse(&format!("https://{service}-{}.internal", &letters[..5])),
    };
    let Endpoint { base, host } = endpoint.map_err(CreateError::BadEndpoint)?;
    let user = format!("{}{user_secret}", choose(USER_PREFIXES, 41));
    let url = format!("{base}/{}/{secret}", choose(LINK_DIRECTORIES, 42));
    let password = BASE64URL_NOPAD.encode(&random[49..]).replace(['-', '_'], "9");
    let key = secret.to_ascii_uppercase();

    let values = [
        ("{service}", service),
        ("{SERVICE}", &service.to_ascii_uppercase()),
        ("{base}", &base),
        ("{host}", &host),
        ("{user}", &user),
        ("{password}", &password),
        ("{key}", &key),
        ("{url}", &url),
    ];
    let fill = |text: &str| values.iter().fold(text.to_owned(), |text, (name, it)| text.replace(name, it));
    let (file_name, text) = (fill(file_name), fill(text));
    let content = match format {
        "docx" => documents::docx(&text, &url).map_err(|error| CreateError::Document(error.to_string()))?,
        "pdf" => documents::pdf(&text, &url),
        _ => text.into_bytes(),
    };
    let credential = has_login.then_some(user_secret).or(has_key.then_some(secret));
    Ok(Created {
        credential: credential.map(|secret| digest(secret.as_bytes())),
        link: has_link.then(|| digest(secret.as_bytes())),
        user: has_login.then_some(user),
        password: has_login.then_some(password),
        key: has_key.then_some(key),
        url: has_link.then_some(url),
        file_name,
        media_type,
        content,
    })
}
