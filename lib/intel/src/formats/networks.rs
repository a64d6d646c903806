//! Takes the groups of networks in a provider's JSON that have known names, or that a person has chosen.
//!
//! Invariant: only values within an array count, so the client's address in an error message is none.

use super::{
    document::{Done, Node},
    fields::{Mark, Role},
};
use crate::{
    UnreadableList,
    lists::range,
    reader::{Details, MAX_NAMED, Purpose, Reader},
    unreadable::MAX_FEED_ENTRIES,
};
use netguard_core::escape::{beginning, one_line};
use serde_json::value::RawValue;
use std::{borrow::Cow, collections::BTreeMap};

/// Each level reads the text below it again. Zscaler's ranges have five.
const MAX_DEPTH: usize = 12;
/// Longest path that is kept, in bytes.
const MAX_PATH: usize = 256;

struct Search<'a, 'r> {
    reader: &'r Reader,
    /// The networks by the names of the fields around them, such as `synthetics.prefixes_ipv4`.
    groups: BTreeMap<String, Vec<Cow<'a, str>>>,
    count: usize,
    /// Whether a record says more than its values show: it has a range in two fields, or is withdrawn.
    needs_names: bool,
    /// Whether a record has several addresses of one family, such as a network and its first address.
    has_rivals: bool,
}

/// Returns false if the document has to be read by the names of its fields instead.
pub(super) fn read(reader: &mut Reader, text: &str) -> Result<bool, UnreadableList> {
    let Ok(document) = serde_json::from_str::<&RawValue>(text) else { return Ok(false) };
    let document = Node(document.get());
    if ["error", "errors"]
        .iter()
        .any(|name| !matches!(document.object().get(name).0, "" | "null" | "false" | "0" | "\"\"" | "[]"))
    {
        return Err(UnreadableList::UnknownJson);
    }
    let mut search =
        Search { reader, groups: BTreeMap::new(), count: 0, needs_names: false, has_rivals: false };
    search.visit(document, "", 0, false)?;
    let Search { mut groups, needs_names, has_rivals, .. } = search;
    let chosen = reader.context.column.clone();
    // A single record is the answer of a server about its client.
    if groups.is_empty()
        && document.is_object()
        && document.object().0.iter().any(|(_, _, text)| range::is_source(text))
    {
        return Err(UnreadableList::UnknownJson);
    }
    if groups.is_empty() || needs_names || chosen.as_ref().is_some_and(|chosen| chosen.contains("..")) {
        return Ok(false);
    }

    let all = Vec::from_iter(describe(&groups).iter().filter_map(|it| reader.context.shown(it))).join(", ");
    if let Some(chosen) = chosen {
        let is_in = |path: &str, name: &str| {
            format!(".{path}.").to_lowercase().contains(&format!(".{}.", name.trim().to_lowercase()))
        };
        let is_one_name = groups.keys().any(|path| is_in(path, &chosen));
        let names: Vec<&str> = chosen.split(|sign| sign == ',' && !is_one_name).collect();
        if let Some(name) = names.iter().find(|name| !groups.keys().any(|path| is_in(path, name))) {
            return Err(UnreadableList::Groups(format!("the list has no group `{name}`, but {all}")));
        }
        groups.retain(|path, _| names.iter().any(|name| is_in(path, name)));
    } else if groups.keys().any(|path| Mark::Harmless.is_in(path))
        && !groups.keys().all(|path| Mark::Harmless.is_in(path))
    {
        // Some groups are exceptions to the others.
        return Ok(false);
    } else if has_rivals || !groups.keys().all(|path| is_known(path)) {
        return Err(UnreadableList::Groups(format!("it is not clear which groups to take of {all}")));
    }
    describe(&groups).iter().for_each(|group| reader.context.note_column(group));
    for network in groups.values().flatten() {
        reader.context.line += 1;
        reader.add(network, &Details::default());
    }
    Ok(true)
}

/// Returns whether a group is the document itself, or its field has a name for entries.
fn is_known(path: &str) -> bool {
    let name = path.rsplit('.').next().unwrap_or(path);
    let has_entries = |role: Role| role.has_indicators() || matches!(role, Role::List | Role::Harmless);
    path.is_empty() || Role::of(name).is_some_and(has_entries)
}

/// Names the groups with their sizes. If there are many, only their outermost fields are named.
fn describe(groups: &BTreeMap<String, Vec<Cow<'_, str>>>) -> Vec<String> {
    let mut sizes: BTreeMap<&str, usize> = BTreeMap::new();
    for (path, networks) in groups.iter().filter(|(path, _)| !path.is_empty()) {
        let name = path.split('.').next().filter(|_| groups.len() > MAX_NAMED).unwrap_or(path);
        *sizes.entry(name).or_default() += networks.len();
    }
    let mut named: Vec<_> = sizes
        .iter()
        .take(MAX_NAMED)
        .map(|(name, size)| format!("{} ({size})", one_line(beginning(name, 60))))
        .collect();
    if sizes.len() > MAX_NAMED {
        named.pop();
        named.push(format!("and {} more", sizes.len() - named.len()));
    }
    named
}

impl<'a> Search<'a, '_> {
    fn visit(&mut self, node: Node<'a>, path: &str, depth: usize, is_in_array: bool) -> Done {
        if depth > MAX_DEPTH {
            return Err(UnreadableList::Groups(format!("the JSON has more than {MAX_DEPTH} levels")));
        }
        let mut networks = Vec::new();
        let mut others = Vec::new();
        node.each(&mut |name, inner| {
            self.count += 1;
            if self.count > MAX_FEED_ENTRIES {
                return Err(UnreadableList::TooMany(MAX_FEED_ENTRIES));
            }
            if inner.is_array() || inner.is_object() {
                return self.visit(inner, &joined(path, &name), depth + 1, is_in_array || node.is_array());
            }
            let text = inner.text();
            if range::is_source(&text) && !range::is_netmask(&text) && !text.starts_with("ffff:") {
                networks.push((name, text));
            } else if node.is_array() && text.starts_with(char::is_numeric) && text.contains(['.', ':']) {
                others.push((name, text));
            }
            Ok(())
        })?;
        if networks.is_empty() || node.is_object() && !is_in_array {
            return Ok(());
        }
        if node.is_object() {
            let object = node.object();
            let ipv6 = networks.iter().filter(|(_, text)| text.contains(':')).count();
            self.has_rivals |= ipv6 > 1 || networks.len() - ipv6 > 1;
            let has_prefix = networks.iter().any(|(_, text)| text.contains('/'));
            let is_half =
                |name: &str| matches!(Role::of(name), Some(Role::Last | Role::Mask | Role::Network));
            self.needs_names |= !has_prefix
                && object.0.iter().any(|(name, ..)| {
                    is_half(name) && networks.first().is_some_and(|first| first.0 != *name)
                })
                || object.record(self.reader, None).omission(Purpose::Feed).is_some();
        }
        // A damaged network among others is reported, and not left out.
        for (name, text) in networks.into_iter().chain(others) {
            self.groups.entry(joined(path, &name)).or_default().push(text);
        }
        Ok(())
    }
}

fn joined(path: &str, name: &str) -> String {
    let dot = if path.is_empty() || name.is_empty() { "" } else { "." };
    format!("{path}{dot}{}", beginning(name, MAX_PATH.saturating_sub(path.len())))
}
