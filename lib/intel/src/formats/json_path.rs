//! Selects values of a document by JSONPath (RFC 9535).

use crate::UnreadableList;
use serde_json::Value;
use serde_json_path::JsonPath;

/// The document is in memory as a tree, at about ten times its size. Azure's ranges have 4 MiB.
const MAX_BYTES: usize = 16 << 20;
/// The time of parsing and the number of results can double with each bracket and comma.
const MAX_BRACKETS: usize = 8;

/// Returns the selected values as an array. The elements of selected arrays become its own.
pub(super) fn select(text: &str, path: &str) -> Result<String, UnreadableList> {
    let refuse = |why: String| Err(UnreadableList::Path(why));
    if text.len() > MAX_BYTES {
        return refuse(format!("the document is larger than {} MiB", MAX_BYTES >> 20));
    }
    // A second search of the whole document would run for each value of the first.
    let searches = path.matches("..").count() + path.matches("$.").chain(path.matches("$[")).count();
    if path.matches(['[', '(', ',']).count() > MAX_BRACKETS || searches > 1 + usize::from(path.contains(".."))
    {
        return refuse(format!("it may have one `$`, one `..`, and {MAX_BRACKETS} brackets and commas"));
    }
    let path = JsonPath::parse(path).map_err(|error| {
        UnreadableList::Path(format!("{error}; an example is $..[?@.service=='CLOUDFRONT']"))
    })?;
    let document: Value =
        serde_json::from_str(text).map_err(|error| UnreadableList::Json(error.to_string()))?;
    let mut selected = String::new();
    for found in path.query(&document) {
        for value in found.as_array().map_or(std::slice::from_ref(found), Vec::as_slice) {
            selected.push(if selected.is_empty() { '[' } else { ',' });
            selected += &value.to_string();
        }
        if selected.len() > MAX_BYTES {
            return refuse("it selects the same values many times".to_owned());
        }
    }
    if selected.is_empty() {
        return refuse("it selects nothing; `feeds test FILE --action list` shows the groups".to_owned());
    }
    Ok(selected + "]")
}
