//! Packs of patterns for HTTP requests.
//!
//! ```yaml
//! patterns:
//!   - name: coupon-guessing
//!     kind: web_scan
//!     method: { equals: POST }
//!     path: { starts_with: /cart/coupon }
//!     headers: { user-agent: { contains: [python-requests, curl/] } }
//!     body: { contains: code=, regex: 'code=[a-z]{2}\d{6}' }
//! ```
//!
//! `kind` is a built-in kind, or a rule of the pack, which its `rules:` define (see
//! [`netguard_core::rules::PackRule`]).
//!
//! All conditions of a pattern must be met; of a list, one text. Upper and lower case are the same. In the path, the
//! query and forms, escapes such as `%2e` are decoded first.

mod condition;
mod matcher;
mod pack;
mod text;

pub use matcher::WebPatterns;
pub use pack::WebPack;

#[cfg(test)]
mod tests;
