//! The Public Suffix List. Its search is generic and very large, so each caller of `psl` would compile it again.

use psl::Type;

/// Returns whether unrelated people get the names below this one, as with `co.uk` and `github.io`. It is in lower case.
#[must_use]
pub fn is_public_suffix(name: &str) -> bool {
    // A wildcard of the list makes a suffix of each rented machine.
    !name.starts_with("ec2-")
        && psl::suffix(name.as_bytes()).is_some_and(|it| it.as_bytes().len() == name.len())
}

/// Returns the offset of the domain that a registry has assigned, or 0 for a registry itself. The name is in lower case.
#[must_use]
pub fn registered_offset(name: &[u8]) -> Option<usize> {
    let mut suffix = psl::suffix(name)?;
    // The list has zones such as `home.arpa`, in which no registry assigns names.
    while suffix.typ() == Some(Type::Private) || suffix.as_bytes().ends_with(b".arpa") {
        suffix = psl::suffix(suffix.as_bytes().splitn(2, |byte| *byte == b'.').nth(1)?)?;
    }
    let owned = name.get(..name.len().saturating_sub(suffix.as_bytes().len() + 1))?;
    Some(owned.iter().rposition(|byte| *byte == b'.').map_or(0, |dot| dot + 1))
}
