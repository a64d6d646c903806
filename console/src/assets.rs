//! The style sheet, the script and the icon. Their addresses change with their content, so browsers keep them for a year.

use crate::compression::Unchanging;
use axum::{
    Extension,
    extract::Path,
    response::{IntoResponse, Response},
};
use base64::{Engine as _, prelude::BASE64_URL_SAFE_NO_PAD};
use http::{
    HeaderValue, StatusCode,
    header::{CACHE_CONTROL, CONTENT_TYPE},
};
use std::sync::LazyLock;

struct Asset {
    name: &'static str,
    media: &'static str,
    content: &'static str,
}

static ASSETS: [Asset; 3] = [
    Asset {
        name: "console.css",
        media: "text/css; charset=utf-8",
        content: include_str!("assets/console.css"),
    },
    Asset {
        name: "console.js",
        media: "text/javascript; charset=utf-8",
        content: include_str!("assets/console.js"),
    },
    Asset { name: "icon.svg", media: "image/svg+xml", content: include_str!("assets/icon.svg") },
];

/// The addresses of the assets, in their order.
static ADDRESSES: LazyLock<[String; 3]> = LazyLock::new(|| {
    ASSETS.each_ref().map(|asset| {
        let digest = ring::digest::digest(&ring::digest::SHA256, asset.content.as_bytes());
        let version = BASE64_URL_SAFE_NO_PAD.encode(digest.as_ref().get(..6).unwrap_or_default());
        format!("/ui/assets/{}?v={version}", asset.name)
    })
});

/// Returns the addresses of the style sheet, the script and the icon.
pub(crate) fn addresses() -> [&'static str; 3] {
    let [style, script, icon] = &*ADDRESSES;
    [style, script, icon]
}

/// Answers `GET /ui/assets/{name}`.
pub(crate) async fn asset(Path(name): Path<String>) -> Response {
    let Some(asset) = ASSETS.iter().find(|asset| asset.name == name) else {
        return StatusCode::NOT_FOUND.into_response();
    };
    let headers = [
        (CONTENT_TYPE, HeaderValue::from_static(asset.media)),
        (CACHE_CONTROL, HeaderValue::from_static("public, max-age=31536000, immutable")),
    ];
    (Extension(Unchanging(asset.name)), headers, asset.content).into_response()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_script_uses_nothing_that_the_security_policy_forbids() {
        let [style, script, icon] = &ASSETS;
        for forbidden in
            ["innerHTML", "outerHTML =", "DOMParser", "eval(", "document.write", "http://", "https://"]
        {
            assert!(!script.content.contains(forbidden), "{forbidden}");
        }
        assert!(!style.content.contains("url(") && !style.content.contains("@import"));
        assert!(icon.content.starts_with("<svg"));
    }
}
