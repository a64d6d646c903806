//! Numbers as pages show them.

use netguard_core::plural;

/// Formats a number with thousands separators, such as "17,666".
pub(crate) fn count(number: u64) -> String {
    let digits = number.to_string();
    let mut formatted = String::with_capacity(digits.len() + digits.len() / 3);
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            formatted.push(',');
        }
        formatted.push(digit);
    }
    formatted
}

/// Returns a number with its noun, such as "1 decision" or "1,200 decisions".
pub(crate) fn counted(number: impl TryInto<u64>, noun: &str) -> String {
    let number = number.try_into().unwrap_or(u64::MAX);
    format!("{} {}", count(number), plural::noun(number, noun))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_have_separators() {
        assert_eq!(
            (counted(1_u32, "host"), counted(0_usize, "address")),
            ("1 host".into(), "0 addresses".into())
        );
        assert_eq!(
            [0, 999, 1_000, 17_666, 1_234_567].map(count),
            ["0", "999", "1,000", "17,666", "1,234,567"]
        );
    }
}
