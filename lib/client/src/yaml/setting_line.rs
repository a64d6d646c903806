//! Finds the line of a setting in a YAML text.

/// A key, or an item of a list, in the text.
struct Entry<'a> {
    line: usize,
    /// Larger for inner entries: twice the column, and one more for an item, which may be in the same column as its
    /// list's key.
    depth: usize,
    /// `None` for an item.
    key: Option<&'a str>,
}

/// Returns the line, from 1, of a setting that is named by its path: `groups.web.limits.syns`,
/// `suppressions[2].reason` (items from 0). If the setting is missing or inside braces, it returns the line of the
/// setting that contains it.
#[must_use]
pub fn line_of(text: &str, setting: &str) -> Option<usize> {
    let entries: Vec<_> = text.lines().zip(1..).flat_map(|(text, line)| entries(text, line)).collect();
    let (mut inside, mut found) = (entries.as_slice(), None);
    for part in setting.split(['.', '[']) {
        let number: Option<usize> = part.strip_suffix(']').and_then(|number| number.parse().ok());
        let depth = inside.iter().map(|entry| entry.depth).min()?;
        let mut here = inside.iter().enumerate().filter(|(_, entry)| entry.depth == depth);
        let at = match number {
            Some(number) => here.filter(|(_, entry)| entry.key.is_none()).nth(number),
            None => here.rfind(|(_, entry)| entry.key == Some(part)),
        };
        let Some((at, entry)) = at else { return found };
        found = Some(entry.line);
        let below = inside.get(at + 1..).unwrap_or_default();
        let end = below.iter().position(|other| other.depth <= depth).unwrap_or(below.len());
        inside = below.get(..end).unwrap_or_default();
        if inside.is_empty() {
            return found;
        }
    }
    found
}

/// Returns the key on a line, from 1, or for an item of a list the last key before it.
pub(super) fn key_on(text: &str, line: usize) -> Option<&str> {
    text.lines().take(line).flat_map(|text| entries(text, line)).filter_map(|entry| entry.key).last()
}

/// Returns the column of the key, if its value is a text on the following lines, as after `template: |`.
pub(super) fn block_text_column(line: &str) -> Option<usize> {
    let (_, value) = line.split_once(": ").filter(|(key, _)| !key.contains(['"', '\'', '#']))?;
    let mark = value.split_whitespace().next()?;
    let key = entries(line, 0).pop().filter(|entry| entry.key.is_some())?;
    mark.starts_with(['|', '>']).then_some(key.depth / 2)
}

/// Returns the entries that begin on a line: `- source: x` is an item, and the first key in it.
fn entries(text: &str, line: usize) -> Vec<Entry<'_>> {
    let (mut rest, mut entries) = (text.trim_start_matches(' '), Vec::new());
    while let Some(item) = rest.strip_prefix("- ") {
        entries.push(Entry { line, depth: 2 * (text.len() - rest.len()) + 1, key: None });
        rest = item.trim_start_matches(' ');
    }
    let key = rest.split_once(':').filter(|(_, value)| value.is_empty() || value.starts_with(' '));
    if let Some((key, _)) = key.filter(|_| !rest.starts_with('#')) {
        let key = key.trim_end().trim_matches(['"', '\'']);
        entries.push(Entry { line, depth: 2 * (text.len() - rest.len()), key: Some(key) });
    }
    entries
}

#[cfg(test)]
mod tests {
    use super::line_of;

    #[test]
    fn a_setting_is_found_by_its_path() {
        let text = "# syns: 1\nmode: enforce\ngroups:\n  web:\n    hosts: [10.0.0.0/24]\n    limits:\n      syns: 3\n  \"db\":\n    limits: {syns: 4}\nsuppressions:\n- sources: [192.0.2.1]\n  reason: a\n\n- reason: ' '\n  kinds:\n    - x\n";
        for (setting, line) in [
            ("mode", Some(2)),
            ("groups.web.limits.syns", Some(7)),
            ("groups.db.limits.syns", Some(9)),
            ("groups.web.kinds", Some(4)),
            ("suppressions[0].reason", Some(12)),
            ("suppressions[1].reason", Some(14)),
            ("suppressions[1].kinds", Some(15)),
            ("suppressions[1]", Some(14)),
            ("suppressions[7].reason", Some(10)),
            ("act_score", None),
        ] {
            assert_eq!(line_of(text, setting), line, "{setting}");
        }
        assert_eq!(line_of("", "mode"), None);
        assert_eq!(line_of("- - -\n:\n- :\n", "a[0].b[]"), None);
    }
}
