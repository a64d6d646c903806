//! The elements of a firewall's sets that are allowed, and not blocked.

use super::fields::Mark;
use crate::{lists::List, reader::Purpose};

pub(super) const EXCEPTION: &str = "nomatch";

/// Makes exceptions of the elements from `first` on, if the name of their set says that they are allowed.
pub(super) fn check_name(elements: &mut List, first: usize, set: &str, purpose: Purpose) {
    if purpose != Purpose::Allow && Mark::Harmless.is_in(set) {
        for element in elements.entries.split_off(first.min(elements.entries.len())) {
            elements.reject(element.line, &element.prefix, EXCEPTION);
        }
    }
}
