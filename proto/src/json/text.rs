//! Texts that messages leave empty if they are not known.

pub(super) fn known(text: String) -> Option<String> {
    (!text.is_empty()).then_some(text)
}
