//! Replaces the settings that the page already has by a reference to them.

use super::{configuration::Setting, format_list};
use std::{collections::BTreeMap, fmt::Write as _};

/// The settings that the page has so far.
#[derive(Default)]
pub(crate) struct Listed(Vec<Entry>);

struct Entry {
    file: &'static str,
    setting: Setting,
    /// The settings inside of it, with their keys relative to it.
    inner: Vec<Setting>,
}

fn inside(section: &Setting, following: &[Setting]) -> Vec<Setting> {
    let relative = |setting: &Setting| {
        let mut inner = setting.clone();
        inner.key = setting.key.strip_prefix(&section.key).filter(|it| it.starts_with(['.', '[']))?.into();
        Some(inner)
    };
    following.iter().map_while(relative).collect()
}

impl Listed {
    /// Removes the settings of a file that are listed already, and returns a paragraph that names them.
    pub(super) fn remove_from(&mut self, file: &'static str, settings: &mut Vec<Setting>) -> String {
        let all = std::mem::take(settings);
        let mut same: BTreeMap<String, Vec<&str>> = BTreeMap::new();
        let mut rest = &all[..];
        while let [setting, following @ ..] = rest {
            let inner = inside(setting, following);
            let with_inner = || self.0.iter().filter(|it| it.inner == inner);
            rest = &following[inner.len()..];
            if let Some(place) = with_inner().find_map(|it| it.place_of(setting).filter(|_| it.file != file))
            {
                same.entry(place).or_default().push(&setting.key);
            } else if let Some(earlier) = with_inner().next().filter(|_| !inner.is_empty()) {
                let mut row = setting.clone();
                let place =
                    if earlier.file == file { String::new() } else { format!(" in {}", earlier.file) };
                write!(row.meaning, " It has the settings of `{}`{place}.", earlier.setting.key).unwrap();
                settings.push(row);
                self.0.push(Entry { file, setting: setting.clone(), inner });
            } else {
                settings.push(setting.clone());
                self.0.push(Entry { file, setting: setting.clone(), inner });
                rest = following;
            }
        }
        same.into_iter().map(|(place, keys)| format!("As in {place}: {}.\n\n", format_list(keys))).collect()
    }
}

impl Entry {
    /// Returns where this entry stands, if it is that setting. `netguard.yaml` has those of the console in a section.
    fn place_of(&self, setting: &Setting) -> Option<String> {
        let section = self.setting.key.strip_suffix(&setting.key)?;
        let mut moved = setting.clone();
        moved.key.insert_str(0, section);
        match section {
            _ if moved != self.setting => None,
            "" => Some(self.file.to_owned()),
            "console." => Some(format!("`console` of {}", self.file)),
            _ => None,
        }
    }
}
