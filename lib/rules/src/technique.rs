//! Finds techniques of MITRE ATT&CK in the tags of rules.

/// Returns the first technique among tags, which look like `attack.T1110` or `attack.t1110.003`.
pub(crate) fn first_technique<'a>(tags: impl IntoIterator<Item = &'a str>) -> Option<String> {
    let is_number =
        |text: &str, length| text.len() == length && text.bytes().all(|byte| byte.is_ascii_digit());
    tags.into_iter().find_map(|tag| {
        let tag = tag.to_ascii_lowercase();
        let technique = tag.strip_prefix("attack.t")?;
        let (number, part) = technique.split_once('.').unwrap_or((technique, "000"));
        (is_number(number, 4) && is_number(part, 3)).then(|| format!("T{technique}"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_tag_with_a_technique_counts() {
        let tags = ["cve.2021-1", "attack.initial-access", "attack.t11", "attack.T1110.003", "attack.t1190"];
        assert_eq!(first_technique(tags).as_deref(), Some("T1110.003"));
        assert_eq!(first_technique(["attack.T1190"]).as_deref(), Some("T1190"));
        assert_eq!(first_technique(["attack.t1110.3", "T1110"]), None);
    }
}
