//! Finds settings that a file gives by a former name.

use super::{ConfigError, load};
use schemars::{JsonSchema, schema_for};
use serde::de::IgnoredAny;
use std::{collections::BTreeMap, path::Path};

/// Keyword in the schema of a renamed setting, with the name that it had before. The setting accepts both names:
/// `#[serde(alias = "old")] #[schemars(extend("x-former-name" = "old"))]`.
const FORMER_NAME: &str = "x-former-name";

/// A setting that a file gives by its former name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RenamedSetting {
    pub former: String,
    pub current: String,
}

/// Returns the settings of `T` that a file gives by a former name. Settings inside of sections are not searched.
///
/// Errors: the file cannot be read.
pub fn find_renamed<T: JsonSchema>(path: &Path) -> Result<Vec<RenamedSetting>, ConfigError> {
    let keys: BTreeMap<String, IgnoredAny> = load(path)?;
    let schema = schema_for!(T);
    let properties = schema.as_object().and_then(|schema| schema.get("properties")?.as_object());
    let renamed = properties.into_iter().flatten().filter_map(|(current, property)| {
        let former = property.get(FORMER_NAME)?.as_str().filter(|former| keys.contains_key(*former))?;
        Some(RenamedSetting { former: former.to_owned(), current: current.clone() })
    });
    Ok(renamed.collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde::Deserialize;

    #[derive(Debug, Default, Deserialize, JsonSchema)]
    #[serde(deny_unknown_fields, default)]
    struct Settings {
        #[serde(alias = "long_ago")]
        #[schemars(extend("x-former-name" = "long_ago"))]
        now: u8,
        other: u8,
    }

    #[test]
    fn a_former_name_works_and_is_found() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("a.yaml");
        for (text, renamed) in [
            ("long_ago: 1\nother: 2\n", true),
            ("{long_ago: 1, other: 2}", true),
            ("now: 1\nother: 2", false),
        ] {
            std::fs::write(&path, text).unwrap();
            let settings: Settings = load(&path).unwrap();
            assert_eq!((settings.now, settings.other), (1, 2));
            let expected = RenamedSetting { former: "long_ago".to_owned(), current: "now".to_owned() };
            assert_eq!(
                find_renamed::<Settings>(&path).unwrap(),
                renamed.then_some(expected).into_iter().collect::<Vec<_>>()
            );
        }
        std::fs::write(&path, "long_ago: 1\nnow: 1\n").unwrap();
        let error = load::<Settings>(&path).unwrap_err().to_string();
        assert!(error.contains("duplicate field `now`; remove one of them"), "{error}");
    }
}
