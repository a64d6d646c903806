//! Honeytokens.

use super::{format_iso, text::known};
use crate::v1;
use base64::{Engine as _, engine::general_purpose::STANDARD};
use schemars::JsonSchema;
use serde::Serialize;

shown! {
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Honeytoken from token: v1::Honeytoken {
        pub id: String,
        /// `login`, `key`, `link`, `record` or `document`.
        pub kind: String,
        pub place: String,
        pub created_by: String,
        pub created_at: Option<String> = format_iso(token.created_at),
        pub created_at_us: u64 = token.created_at,
        pub last_used: Option<String> = format_iso(token.last_used),
        pub last_used_us: u64 = token.last_used,
    }
}

shown! {
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct Honeytokens from list: v1::ListHoneytokensResponse {
        /// The last used first, then the newest.
        pub honeytokens: Vec<Honeytoken> = list.honeytokens.into_iter().map(Into::into).collect(),
    }
}

/// A honeytoken that was just created. Its secrets appear only here.
#[derive(Debug, Serialize, JsonSchema)]
pub struct NewHoneytoken {
    #[serde(flatten)]
    pub created: Honeytoken,
    pub user: Option<String>,
    pub password: Option<String>,
    pub key: Option<String>,
    pub url: Option<String>,
    pub file_name: String,
    pub media_type: String,
    /// The file to put at the place, unless it is a document.
    pub text: Option<String>,
    /// The file in any case.
    pub content_base64: String,
    pub notes: Vec<String>,
}

impl From<v1::CreateHoneytokenResponse> for NewHoneytoken {
    fn from(new: v1::CreateHoneytokenResponse) -> Self {
        let created = Honeytoken::from(new.created.unwrap_or_default());
        Self {
            user: known(new.user),
            password: known(new.password),
            key: known(new.key),
            url: known(new.url),
            file_name: new.file_name,
            media_type: new.media_type,
            content_base64: STANDARD.encode(&new.content),
            text: String::from_utf8(new.content).ok().filter(|_| created.kind != "document"),
            notes: new.notes,
            created,
        }
    }
}
