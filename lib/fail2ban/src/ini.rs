//! Parses one file of settings, in the INI dialect of Python.

use anyhow::{Context as _, Result, bail};
use std::collections::BTreeMap;

pub(crate) type Options = BTreeMap<String, String>;
pub(crate) type Sections = BTreeMap<String, Options>;

/// Errors: the encoding, or the first line that is not understood.
pub(crate) fn parse(bytes: &[u8]) -> Result<Sections> {
    let text = str::from_utf8(bytes).ok().filter(|text| !text.contains('\0'));
    let text = text.context("it is not UTF-8 text: convert it with `iconv`")?;
    let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
    let (mut sections, mut section) = (Sections::new(), None);
    let mut open: Option<(String, usize)> = None;
    for (number, line) in (1..).zip(text.split(['\n', '\r'])) {
        let (content, indent) = (without_comment(line.trim()), line.len() - line.trim_start().len());
        if content.is_empty() {
            continue;
        }
        let options = section.and_then(|name| sections.get_mut(name));
        if let Some((key, _)) = open.as_ref().filter(|(_, first)| indent > *first) {
            if let Some(value) = options.and_then(|options| options.get_mut(key)) {
                value.extend(["\n", content]);
            }
        } else if let Some((name, _)) = content.strip_prefix('[').and_then(|rest| rest.rsplit_once(']')) {
            sections.entry(name.to_owned()).or_default();
            (section, open) = (Some(name), None);
        } else if let Some((options, (key, value))) = options.zip(content.split_once(['=', ':'])) {
            let key = key.trim().to_lowercase();
            options.insert(key.clone(), value.trim().to_owned());
            open = Some((key, indent));
        } else {
            bail!("line {number} is neither a [section] nor a `name = value` below one");
        }
    }
    Ok(sections)
}

/// Removes a comment. After a value, only `;` begins one.
fn without_comment(line: &str) -> &str {
    if line.starts_with(['#', ';']) {
        return "";
    }
    let mut starts = line.match_indices(';').filter_map(|(at, _)| line.get(..at));
    starts.find(|start| start.ends_with(char::is_whitespace)).map_or(line, str::trim_end)
}
