//! A namespace whose pods may be stopped.

use super::entry::{Entry, label};
use k8s_openapi::api::core::v1 as api;

/// The label with which a namespace lets NetGuard stop its pods, if it is `true`.
pub const ENFORCE_LABEL: &str = "netguard.io/enforce";

/// A namespace with [`ENFORCE_LABEL`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct EnforcedNamespace;

impl Entry for EnforcedNamespace {
    type Object = api::Namespace;

    fn of(namespace: api::Namespace) -> Option<Self> {
        (label(&namespace.metadata, ENFORCE_LABEL) == Some("true")).then_some(Self)
    }
}
