//! Reads `a.b: 1` at the top of a file as `a: {b: 1}`, since messages and the manual name settings in that way.

use super::{
    mismatch::Mismatch,
    tree::{Content, Node, Position},
};
use serde::de::Error as _;

/// Most names in a key. The deepest setting has six.
const MAX_NAMES: usize = 16;
/// Most such keys, each of which searches its sections. No program has more settings.
const MAX_KEYS: usize = 1_000;

type Entries = Vec<(Node, Node)>;

/// Moves the value of each such key into its section.
///
/// Errors: a setting has two values.
pub(super) fn expand(root: &mut Node) -> Result<(), Mismatch> {
    let Content::Section(entries) = &mut root.content else { return Ok(()) };
    let dotted: Entries =
        entries.extract_if(.., |(key, _)| text_of(key).contains('.')).take(MAX_KEYS).collect();
    for (key, value) in dotted {
        let names: Vec<&str> = text_of(&key).splitn(MAX_NAMES, '.').collect();
        insert(entries, &names, key.position, value)
            .ok_or_else(|| Mismatch::custom(format!("duplicate setting {:?}", text_of(&key))).within(&key))?;
    }
    Ok(())
}

/// Returns `None` if the place is taken. New nodes get `position`, so that messages name the line of the key.
fn insert(entries: &mut Entries, names: &[&str], position: Position, value: Node) -> Option<()> {
    let (&name, inner_names) = names.split_first()?;
    let key = Node { position, content: Content::Scalar(name.into(), name.to_owned()) };
    let is_new = entries.iter().all(|(key, _)| text_of(key) != name);
    if inner_names.is_empty() {
        return is_new.then(|| entries.push((key, value)));
    }
    if is_new {
        entries.push((key, Node { position, content: Content::Section(Vec::new()) }));
    }
    let (_, section) = entries.iter_mut().find(|(key, _)| text_of(key) == name)?;
    if matches!(&section.content, Content::Scalar(value, _) if value.is_null()) {
        section.content = Content::Section(Vec::new());
    }
    let Content::Section(inner) = &mut section.content else { return None };
    insert(inner, inner_names, position, value)
}

fn text_of(key: &Node) -> &str {
    key.text().unwrap_or_default()
}
