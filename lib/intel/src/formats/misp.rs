//! Reads the events of MISP, and the attributes that its search returns.

use super::document::{Done, Node, Object};
use crate::reader::{Details, Reader};

/// The galaxies whose clusters are actors.
const ACTOR_TAGS: [&str; 2] = ["misp-galaxy:threat-actor=", "misp-galaxy:mitre-intrusion-set="];

/// Reads an event, which replaces its earlier versions as a whole, or attributes, of which each replaces itself.
pub(super) fn read(reader: &mut Reader, event: &Object<'_>) -> Done {
    if event.has("value") {
        return attribute(reader, event, &Details::default());
    }
    let Some(details) = reader.object(event.text("uuid"), event.time("timestamp"), event.is("deleted"))
    else {
        return Ok(());
    };
    let details = Details { actor: actor(reader, event), ..details };
    attributes(reader, event.get("Attribute"), &details)?;
    each(event.get("Object"), &mut |object| {
        let details = Details { last_seen: object.time("last_seen"), ..details.clone() };
        if object.is("deleted") { Ok(()) } else { attributes(reader, object.get("Attribute"), &details) }
    })?;
    reader.check_limits()
}

/// Visits the objects of an array, or a single one.
fn each(list: Node<'_>, visit: &mut dyn FnMut(&Object<'_>) -> Done) -> Done {
    if list.is_object() { visit(&list.object()) } else { list.each(&mut |_, node| visit(&node.object())) }
}

fn attributes(reader: &mut Reader, list: Node<'_>, event: &Details) -> Done {
    each(list, &mut |object| attribute(reader, object, event))
}

fn attribute(reader: &mut Reader, attribute: &Object<'_>, event: &Details) -> Done {
    reader.context.line += 1;
    let is_withdrawn = !attribute.is("to_ids") || attribute.is("deleted");
    let details = match event.reference {
        Some(_) => (!is_withdrawn).then(|| event.clone()),
        None => reader.object(attribute.text("uuid"), attribute.time("timestamp"), is_withdrawn),
    };
    if let Some(details) = details {
        let actor = actor(reader, attribute).or_else(|| event.actor.clone());
        attribute.record(reader, None).add_to(reader, &Details { actor, ..details }, true);
    }
    reader.check_limits()
}

fn actor(reader: &Reader, tagged: &Object<'_>) -> Option<String> {
    tagged.get("Tag").object().0.iter().find_map(|(_, tag, _)| {
        let tag = tag.object();
        let name = ACTOR_TAGS.iter().find_map(|galaxy| tag.text("name").strip_prefix(galaxy))?;
        reader.context.shown(name.trim_matches('"'))
    })
}
