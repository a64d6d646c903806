//! Distinguishes DNS names from addresses.

/// Returns a whole DNS name in lower case and without its final dot, or `None` for any other text.
#[must_use]
pub fn dns_name(text: &str) -> Option<String> {
    let name = text.strip_suffix('.').unwrap_or(text);
    let is_label = |label: &str| {
        (1..=63).contains(&label.len())
            && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
    };
    let (_, top) = name.rsplit_once('.')?;
    (name.len() <= 253
        && name.split('.').all(is_label)
        && top.len() > 1
        && top.starts_with(char::is_alphabetic))
    .then(|| name.to_ascii_lowercase())
}
