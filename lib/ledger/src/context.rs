//! The context in which a command is applied, and the checks of its values.

use super::{Actor, AllowlistEntry, Change, Refusal};
use netguard_core::{
    identity::{NAME_FORM, is_name},
    net::PrefixMap,
    time::Timestamp,
    trace::TraceParent,
};

/// Longest reason or description, in bytes: a line or two of text.
const MAX_TEXT_LEN: usize = 512;

/// The context in which a command is applied.
#[derive(Debug)]
pub(super) struct Context<'a> {
    pub(super) now: Timestamp,
    pub(super) actor: &'a Actor,
    pub(super) trace: &'a TraceParent,
    /// The revision of the changes, if there are any.
    pub(super) revision: u64,
    pub(super) changes: Vec<Change>,
    /// Text of the audit entry in addition to the outcome.
    pub(super) audit_note: Option<String>,
    /// The subject of the audit entry, if the command alone does not name it.
    pub(super) audit_subject: Option<String>,
    pub(super) earlier_allowlist: PrefixMap<AllowlistEntry>,
}

impl Context<'_> {
    pub(super) fn check_text(&self, what: &str, text: &str) -> Result<(), Refusal> {
        if text.len() > MAX_TEXT_LEN || text.chars().any(char::is_control) {
            return Err(Refusal::BadValue {
                what: what.to_owned(),
                takes: format!("at most {MAX_TEXT_LEN} bytes without control characters"),
            });
        }
        Ok(())
    }
}

/// Checks that a text has the form of a name. `what` is its meaning, for the message.
pub(super) fn check_name(what: &str, name: &str) -> Result<(), Refusal> {
    if is_name(name) {
        return Ok(());
    }
    Err(Refusal::BadValue { what: what.to_owned(), takes: NAME_FORM.to_owned() })
}

pub(crate) fn bad(what: &str, takes: &str) -> Refusal {
    Refusal::BadValue { what: what.to_owned(), takes: takes.to_owned() }
}
