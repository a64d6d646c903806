//! Numbers with their nouns, for messages.

/// Returns the form of a regular English noun that fits the number.
#[must_use]
pub fn noun(number: u64, singular: &str) -> String {
    match singular.strip_suffix("ry") {
        _ if number == 1 => singular.to_owned(),
        Some(stem) => format!("{stem}ries"),
        None if singular.ends_with('s') => format!("{singular}es"),
        None => format!("{singular}s"),
    }
}

/// Returns a number with its noun, such as `1 decision` or `2 addresses`.
#[must_use]
pub fn counted(number: impl TryInto<u64>, singular: &str) -> String {
    let number = number.try_into().unwrap_or(u64::MAX);
    format!("{number} {}", noun(number, singular))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_one_thing_has_the_singular() {
        let texts = [(1, "entry"), (2, "entry"), (0, "address"), (2, "day")];
        let expected = ["1 entry", "2 entries", "0 addresses", "2 days"];
        assert_eq!(texts.map(|(number, singular): (u64, _)| counted(number, singular)), expected);
    }
}
