//! Determines the purpose of a pack's files from their paths. The directories are those of `CrowdSec`'s hub and of
//! `/etc/crowdsec`.

use crate::logs::Document;

/// The stages for parsers whose path contains none: one for parsers that find fields, and a later one for
/// whitelists.
const PARSING: &str = "s01-parse";
const ENRICHING: &str = "s02-enrich";

/// The purpose of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FileRole<'a> {
    /// YAML with parsers and rules.
    Rules(Section<'a>),
    /// Named regular expressions for parsers.
    Patterns,
    /// A file that expressions read, with the name by which they refer to it.
    Data(&'a str),
}

/// The section of the hub to which a YAML file belongs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Section<'a> {
    /// Parsers of this stage.
    Parsers(&'a str),
    Postoverflows(&'a str),
    Scenarios,
    /// Collections of other files, and rules for other programs.
    Other,
    /// The directory is none of the hub's. The keys of a document show what it defines.
    Unknown,
}

/// The item that a document defines.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Item<'a> {
    /// A parser of this stage.
    Parser(&'a str),
    /// A whitelist for overflows, of this stage.
    Postoverflow(&'a str),
    Scenario,
    Jail,
    /// Nothing that sensors use.
    Nothing,
    Unknown,
}

impl<'a> FileRole<'a> {
    pub(super) fn of(path: &'a str) -> Self {
        let (mut section, mut rest) = (Section::Unknown, path);
        while let Some((directory, after)) = rest.split_once('/') {
            let stage = after.split_once('/').map(|(stage, _)| stage);
            section = match directory {
                "data" => return Self::Data(after),
                "patterns" => return Self::Patterns,
                "parsers" => Section::Parsers(stage.unwrap_or(PARSING)),
                "postoverflows" => Section::Postoverflows(stage.unwrap_or_default()),
                "scenarios" => Section::Scenarios,
                "collections" | "contexts" | "appsec-rules" | "appsec-configs" => Section::Other,
                _ => section,
            };
            rest = after;
        }
        let ending = rest.rsplit_once('.').map_or("", |(_, ending)| ending);
        let is_yaml = ["yaml", "yml"].iter().any(|yaml| ending.eq_ignore_ascii_case(yaml));
        if is_yaml { Self::Rules(section) } else { Self::Data(rest) }
    }
}

impl<'a> Section<'a> {
    /// Returns the item that a document in this section defines.
    pub(super) fn item(self, document: &Document<'_>) -> Item<'a> {
        let has = |keys: &[&str]| keys.iter().any(|key| document.has_key(key));
        match self {
            Self::Parsers(stage) => Item::Parser(stage),
            Self::Postoverflows(stage) => Item::Postoverflow(stage),
            Self::Scenarios => Item::Scenario,
            Self::Other => Item::Nothing,
            Self::Unknown if has(&["failregex"]) => Item::Jail,
            Self::Unknown if document.has_key("filter") && document.has_key("type") => Item::Scenario,
            Self::Unknown if has(&["grok", "nodes", "statics"]) => Item::Parser(PARSING),
            Self::Unknown if has(&["whitelist"]) => Item::Parser(ENRICHING),
            Self::Unknown if has(&["parsers", "scenarios", "collections"]) => Item::Nothing,
            Self::Unknown => Item::Unknown,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::logs::documents;

    #[test]
    fn the_directories_of_the_hub_say_what_a_file_is() {
        for (path, role) in [
            (
                "parsers/s01-parse/crowdsecurity/sshd-logs.yaml",
                FileRole::Rules(Section::Parsers("s01-parse")),
            ),
            ("hub/parsers/s02-enrich/a.YAML", FileRole::Rules(Section::Parsers("s02-enrich"))),
            ("postoverflows/s01-whitelist/a/b.yml", FileRole::Rules(Section::Postoverflows("s01-whitelist"))),
            ("scenarios/ltsich/http-w00tw00t.yaml", FileRole::Rules(Section::Scenarios)),
            ("collections/crowdsecurity/linux.yaml", FileRole::Rules(Section::Other)),
            ("shop.yaml", FileRole::Rules(Section::Unknown)),
            ("patterns/ssh", FileRole::Patterns),
            ("data/web/bad.txt", FileRole::Data("web/bad.txt")),
            ("data/bad.txt", FileRole::Data("bad.txt")),
            ("shop/names.txt", FileRole::Data("names.txt")),
            ("names", FileRole::Data("names")),
        ] {
            assert_eq!(FileRole::of(path), role, "{path}");
        }
    }

    #[test]
    fn outside_known_directories_the_keys_of_a_document_determine_its_type() {
        for (text, item) in [
            ("type: leaky\nfilter: x\n", Item::Scenario),
            ("filter: x\ngrok:\n  pattern: y\n", Item::Parser("s01-parse")),
            ("name: x\nwhitelist:\n  ip: []\n", Item::Parser("s02-enrich")),
            ("parsers: []\n", Item::Nothing),
            ("name: x\n  # type: leaky\n", Item::Unknown),
        ] {
            assert_eq!(Section::Unknown.item(&documents("a.yaml", text)[0]), item, "{text}");
        }
    }
}
