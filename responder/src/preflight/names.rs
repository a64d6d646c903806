//! Lists names in a message of bounded length.

/// Maximum number of names in one message, which then gives the number of further ones.
const MAX_NAMES: usize = 8;

/// Joins the first names, and appends the number of further ones.
pub(super) fn join_names(all: &[String]) -> String {
    let more = all.len().saturating_sub(MAX_NAMES);
    let first = all.iter().take(MAX_NAMES).map(String::as_str).collect::<Vec<_>>().join(", ");
    if more == 0 { first } else { format!("{first} and {more} more") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_interfaces_are_summarised() {
        let all: Vec<String> = (0..10_000).map(|n| format!("veth{n}")).collect();
        assert!(join_names(&all).ends_with("veth7 and 9992 more"));
    }
}
