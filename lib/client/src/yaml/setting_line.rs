//! Finds the line of a setting in a YAML text.

use super::strict::parse_tree;

/// Returns the line, from 1, of a setting that is named by its path: `groups.web.limits.syns`,
/// `suppressions[2].reason` (items from 0). If the setting is missing, it returns the line of the setting that
/// contains it.
#[must_use]
pub fn line_of(text: &str, setting: &str) -> Option<usize> {
    let root = parse_tree(text).ok()?;
    let mut node = &root;
    let mut found = None;
    for step in setting.split(['.', '[']) {
        let Some((line, child)) = node.child(step) else { break };
        found = Some(line);
        node = child;
    }
    found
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
