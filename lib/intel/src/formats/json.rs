//! Reads JSON and JSON lines: finds the lists in a document, and recognises the objects of STIX, MISP and OTX.

use super::{
    document::{Done, Node, Object},
    fields::{Mark, Role, flag, is_innocent},
    misp, stix,
    text::{below_heading, is_comment},
};
use crate::{
    UnreadableList,
    lists::{
        decode::{lines, strip_surroundings, trim_invisible},
        range,
    },
    reader::{Details, Omission, Purpose, Reader},
    unreadable::NO_ADDRESS,
};
use netguard_core::escape;
use netguard_core::feed::FeedFormat::{self, Json, JsonLines, Misp, Otx, Stix};
use serde_json::value::RawValue;

/// Lists are searched down to this level. Each level reads the text below it again.
const MAX_DEPTH: usize = 6;

/// The fields that name a list, and the objects in a record that describe its entry.
const TITLES: [&str; 3] = ["name", "title", "list"];
const DETAILS: [&str; 6] = ["meta", "metadata", "attributes", "properties", "details", "flags"];

struct Walk<'r> {
    reader: &'r mut Reader,
    /// The only format whose objects are taken, if one is named.
    only: Option<FeedFormat>,
    found: Option<FeedFormat>,
    has_empty_list: bool,
    /// The number of records and values so far.
    records: usize,
    /// What the fields around the current value say about it.
    outer: Details,
}

pub(super) fn read(reader: &mut Reader, text: &str, named: FeedFormat) -> Result<FeedFormat, UnreadableList> {
    let only = matches!(named, Stix | Misp | Otx).then_some(named);
    // `cscli` prints this for an empty list.
    let has_empty_list = only.is_none() && text.trim() == "null";
    let names = escape::beginning(text, super::MAX_INSPECTED).split('"');
    reader.context.has_victims |=
        names.filter(|name| *name != "ip-src").any(|name| Role::of(name) == Some(Role::Attacker));
    let mut walk = Walk { reader, only, found: None, has_empty_list, records: 0, outer: Details::default() };
    let parse =
        |line| serde_json::from_str::<&RawValue>(str::trim_end_matches(line, ',')).map(|raw| Node(raw.get()));
    let rows = lines(text)
        .map(|(number, line)| (number, trim_invisible(line)))
        .filter(|(_, line)| !is_comment(line));
    let is_lines = named == JsonLines
        || match rows.clone().map(|(_, line)| line).take(2).collect::<Vec<_>>()[..] {
            // If the first line is damaged, it does not end where a value could follow.
            [first, second] => {
                parse(first).is_ok() || !first.ends_with(['[', '{', ',', ':']) && parse(second).is_ok()
            }
            _ => false,
        };
    if is_lines {
        for (number, line) in rows {
            walk.reader.context.line = number - 1;
            match parse(line) {
                Ok(node) => walk.visit_element(node, 1, true)?,
                Err(_) => walk.next()?.unreadable(line, "the line is no JSON"),
            }
        }
    } else {
        let mut rest = strip_surroundings(text);
        while let mut documents = serde_json::Deserializer::from_str(rest).into_iter::<&RawValue>()
            && let Some(document) = documents.next()
        {
            let document = document.map_err(|error| UnreadableList::Json(error.to_string()))?;
            walk.visit(Node(document.get()), 0, true)?;
            rest = rest.get(documents.byte_offset()..).unwrap_or_default().trim_start_matches(',');
        }
    }
    if walk.found.is_none() && !walk.has_empty_list && (only.is_some() || walk.records == 0) {
        return Err(only.map_or(UnreadableList::UnknownJson, UnreadableList::OtherFormat));
    }
    Ok(walk.found.or(only).unwrap_or(if is_lines { JsonLines } else { Json }))
}

impl Walk<'_> {
    /// Goes to the next position.
    fn next(&mut self) -> Result<&mut Reader, UnreadableList> {
        self.records += 1;
        self.reader.context.line += 1;
        self.reader.check_limits().map(|()| &mut *self.reader)
    }

    /// Visits a value. If `is_listed`, it is in a place for entries, and so is taken even if it is a bare text.
    fn visit(&mut self, node: Node<'_>, depth: usize, is_listed: bool) -> Done {
        if depth > MAX_DEPTH {
            return Ok(());
        }
        if node.is_array() {
            self.has_empty_list |= is_listed && node.0.trim_matches(['[', ']']).trim().is_empty();
            return node.each(&mut |_, element| self.visit_element(element, depth + 1, is_listed));
        }
        if node.is_object() {
            return self.visit_object(node, depth);
        }
        if is_listed && self.only.is_none() && !node.text().is_empty() {
            self.next()?;
            self.reader.add(&node.text(), &self.outer);
        }
        Ok(())
    }

    fn visit_element(&mut self, element: Node<'_>, depth: usize, is_listed: bool) -> Done {
        // An array in an array is a row, which begins with its entry.
        let first = element.is_array().then(|| element.object().get("")).filter(|first| !first.is_object());
        for (_, _, text) in first.iter().flat_map(|_| element.object().0).skip(1) {
            self.reader.context.pass_over_field("later cells", &text);
        }
        let before = self.records;
        self.visit(first.unwrap_or(element), depth, is_listed)?;
        if is_listed && self.records == before && element.is_object() && !self.has_empty_list {
            self.next()?.unreadable(element.0, NO_ADDRESS);
        }
        Ok(())
    }

    fn visit_object(&mut self, node: Node<'_>, depth: usize) -> Done {
        let object = node.object();
        if let Some(format) = format_of(&object, self.only) {
            if self.only.is_some_and(|only| only != format) {
                return Ok(());
            }
            if self.reader.context.purpose == Purpose::Allow {
                return Err(UnreadableList::NotAnAllowlist);
            }
            self.found = Some(format);
            self.records += 1;
            return match format {
                Stix => stix::read(self.reader, &object),
                Misp => misp::read(self.reader, &object),
                _ => read_pulse(self.reader, &object),
            };
        }
        let has_error = !matches!(object.get("error").0, "" | "null" | "false" | "0" | "\"\"")
            || object.get("success").0 == "false";
        let record = object.record(self.reader, None);
        // The URL beside a message is that of a login page, or of the request that failed.
        let is_link = object.has("message") && record.subject() == Some(Role::Url);
        if depth == 0 && (has_error || is_link) {
            return Err(UnreadableList::UnknownJson);
        }
        // The last line of Spamhaus DROP, and an envelope of TAXII without objects.
        let is_metadata = object.text("type") == "metadata";
        self.has_empty_list |= is_metadata
            || depth == 0 && self.only == Some(Stix) && (object.0.is_empty() || object.has("more"));
        if is_metadata {
            return Ok(());
        }
        // The URL beside a list is that of its publisher. An alert of CrowdSec has its source beside its decisions.
        let is_list = |name| matches!(Role::of(name), Some(Role::List | Role::Several | Role::Accused));
        let has_list = object.0.iter().any(|(name, field, _)| field.is_array() && is_list(name));
        let is_record = record.subject().is_some_and(|role| !has_list || depth > 0 && role != Role::Url);
        if self.only.is_some() || !is_record || object.has("decisions") {
            let (outer, own) = (self.outer.omission.clone(), record.omission(self.reader.context.purpose));
            // At the top, such fields count entries or describe the request.
            let own = own.filter(|_| depth > 0 || object.has("active") || object.has("action"));
            // One of several lists has its name as a heading.
            let named = TITLES
                .iter()
                .filter(|_| depth > 0 && has_list)
                .find_map(|title| below_heading(object.text(title), None, self.reader.context.purpose));
            self.outer.omission = outer.clone().or(own).or(named);
            node.each(&mut |name, field| self.visit_field(&name, field, depth + 1, has_list))?;
            self.outer.omission = outer;
            return Ok(());
        }
        if object.has("never_block") && self.reader.context.purpose != Purpose::Allow {
            return Err(UnreadableList::AnAllowlist);
        }
        if object.repeats_field() {
            return self.next().map(|reader| reader.unreadable(node.0, "a field occurs twice"));
        }
        record.check_rivals(self.next()?)?;
        let nested = object
            .0
            .iter()
            .filter(|(name, field, _)| field.is_object() && DETAILS.contains(&&**name))
            .find_map(|(_, field, _)| {
                field.object().record(self.reader, None).omission(self.reader.context.purpose)
            });
        let outer = Details { omission: self.outer.omission.clone().or(nested), ..self.outer.clone() };
        record.add_to(self.reader, &outer, false);
        object.0.iter().try_for_each(|(name, field, _)| match Role::of(name) {
            Some(Role::Harmless) if self.reader.context.purpose != Purpose::Allow => {
                self.visit_field(name, *field, depth + 1, true)
            }
            _ => self.pass_over(name, *field, depth),
        })
    }

    /// Visits a field of an object that is no record. `has_list`: one of its fields is known to contain entries.
    fn visit_field(&mut self, name: &str, field: Node<'_>, depth: usize, has_list: bool) -> Done {
        let context = &self.reader.context;
        let (role, purpose) = (Role::by_choice(name, None, context.column.as_deref()), context.purpose);
        if purpose == Purpose::Allow && name == "decisions" {
            return Err(UnreadableList::NotAnAllowlist);
        }
        let is_key = range::is_source(name);
        let mark =
            if is_key { Mark::omission(&field.text(), purpose) } else { Mark::omission(name, purpose) };
        if is_key && self.only.is_none() {
            let is_off = field.0 != "0" && flag(&field.text()) == Some(false);
            let omission = mark.or(is_off.then(|| Omission::Because("marked as inactive".to_owned())));
            let outer = Details { omission: omission.or(self.outer.omission.clone()), ..Details::default() };
            field.object().record(self.next()?, Some(name)).add_to(self.reader, &outer, false);
            return Ok(());
        }
        let is_list = match role {
            Some(Role::Source | Role::Target) => return self.pass_over(name, field, depth),
            Some(Role::List) => true,
            _ => role.is_some_and(Role::has_indicators) || Mark::of(name).is_some(),
        };
        self.has_empty_list |= name == "decisions" && field.0 == "null";
        // ThreatFox has each record under its number.
        let may_search = !self.reader.is_strict()
            || context.column.is_some()
            || name.parse::<u64>().is_ok()
            || name == "Event";
        let is_searched = is_list || may_search && !has_list && !is_innocent(name);
        if !is_searched || !field.is_array() && !field.is_object() {
            return self.pass_over(name, field, depth);
        }
        if is_list && mark.is_none() && field.0.trim_start_matches('[').trim_start().starts_with('"') {
            self.reader.context.note_column(name);
        }
        let (outer, before) = (self.outer.omission.clone(), self.records);
        self.outer.omission = outer.clone().or(mark);
        self.visit(field, depth, is_list)?;
        self.outer.omission = outer;
        if self.records == before && field.is_array() {
            self.pass_over(name, field, MAX_DEPTH)
        } else {
            Ok(())
        }
    }

    /// Counts what looks like entries below a field that is not read.
    fn pass_over(&mut self, name: &str, field: Node<'_>, depth: usize) -> Done {
        field.each(&mut |_, inner| {
            self.reader.context.pass_over_field(name, &inner.text());
            if depth < MAX_DEPTH { self.pass_over(name, inner, depth + 1) } else { Ok(()) }
        })
    }
}

fn format_of(object: &Object<'_>, named: Option<FeedFormat>) -> Option<FeedFormat> {
    let kind = object.text("type");
    let has_stix_id =
        !kind.is_empty() && object.text("id").strip_prefix(kind).is_some_and(|id| id.starts_with("--"));
    let has_any = |names: &[&str]| names.iter().any(|name| object.has(name));
    if has_stix_id || kind == "bundle" || kind == "indicator" && object.has("pattern") {
        Some(Stix)
    } else if has_any(&["Attribute", "Object", "to_ids"]) || object.has("info") && object.has("uuid") {
        Some(Misp)
    } else {
        let is_pulse = named == Some(Otx) || has_any(&["author_name", "adversary", "revision"]);
        (is_pulse && object.has("indicators")).then_some(Otx)
    }
}

/// Reads a pulse of OTX, which replaces all indicators of its earlier versions.
fn read_pulse(reader: &mut Reader, pulse: &Object<'_>) -> Done {
    let details = reader.object(pulse.text("id"), pulse.time("modified"), false).unwrap_or_default();
    let details = Details { actor: reader.context.shown(pulse.text("adversary")), ..details };
    pulse.get("indicators").each(&mut |_, indicator| {
        reader.context.line += 1;
        indicator.object().record(reader, None).add_to(reader, &details, true);
        reader.check_limits()
    })
}
