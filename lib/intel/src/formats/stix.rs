//! Reads the objects of STIX 2.0 and 2.1. Only indicators accuse: an address that is merely observed may be the victim's.

use super::{
    document::{Done, Object},
    pattern,
};
use crate::{
    reader::{Details, Reader},
    value,
};

/// The objects whose name stands for the actor, the best first.
const ACTORS: [&str; 4] = ["threat-actor", "intrusion-set", "campaign", "malware"];
const OPENCTI: &str = "extension-definition--ea279b3e-5c71-4632-ac08-831c66a786ba";

pub(super) fn read(reader: &mut Reader, object: &Object<'_>) -> Done {
    match object.text("type") {
        "bundle" => object.get("objects").each(&mut |_, node| read_one(reader, &node.object())),
        _ => read_one(reader, object),
    }
}

fn read_one(reader: &mut Reader, object: &Object<'_>) -> Done {
    reader.context.line += 1;
    let text = |name| reader.context.shown(object.text(name));
    match object.text("type") {
        "indicator" => indicator(reader, object),
        _ if object.text("id").starts_with("indicator--") => {
            reader.unreadable(object.text("id"), "its type is not `indicator`")
        }
        _ if object.is("revoked") => {}
        "relationship" if object.text("relationship_type") == "indicates" => {
            let ends = text("source_ref").zip(text("target_ref"));
            reader.context.objects.indicates.extend(ends);
        }
        kind => {
            let rank = ACTORS.iter().position(|actor| *actor == kind);
            let actor = rank.and_then(|rank| Some((text("id")?, (rank, text("name")?))));
            reader.context.objects.actors.extend(actor);
        }
    }
    reader.check_limits()
}

fn indicator(reader: &mut Reader, object: &Object<'_>) {
    let is_benign =
        ["indicator_types", "labels"].iter().any(|name| object.get(name).0.contains("\"benign\""));
    let modified = object.time("modified").or_else(|| object.time("created"));
    let Some(details) = reader.object(object.text("id"), modified, object.is("revoked") || is_benign) else {
        return;
    };
    // In OpenCTI, `confidence` rates the author. Its score has decayed already.
    let extension = object.get("extensions").object().get(OPENCTI).object();
    let score =
        value::confidence(extension.text("score")).or(value::confidence(object.text("x_opencti_score")));
    let details = Details {
        confidence: score.or(value::confidence(object.text("confidence"))),
        modified: modified
            .max(object.time("valid_from"))
            .filter(|_| score.is_none() || object.has("valid_until")),
        valid_until: object.time("valid_until"),
        ..details
    };
    let text = object.text("pattern");
    if text.is_empty() {
        return reader.unreadable(object.text("id"), "an indicator without a pattern");
    }
    let is_stix = matches!(object.text("pattern_type"), "" | "stix");
    let alternatives = is_stix.then(|| pattern::alternatives(text)).flatten().unwrap_or_default();
    let mut is_unmatched = alternatives.is_empty();
    for (path, value) in alternatives {
        match path {
            "url:value" => reader.add_url(&value, &details),
            "ipv4-addr:value"
            | "ipv6-addr:value"
            | "domain-name:value"
            | "hostname:value"
            | "network-traffic:src_ref.value"
            | "network-traffic:dst_ref.value" => reader.add(&value, &details),
            "x-ja4:value" | "ja4:value" => reader.add(&value, &details),
            _ => is_unmatched = true,
        }
    }
    if is_unmatched {
        reader.unmatched(text);
    }
}
