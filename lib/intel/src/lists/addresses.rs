//! Collects the addresses of a list, in a form that the coordinator reads.

use super::{
    List, MAX_ENTRIES, Purpose, Syntax,
    range::{complete_range_end, from_netmask, from_wildcard, prefixes, strip_decoration},
};
use crate::{
    Indicator, Label, UnreadableList, formats,
    reader::{Context, Details, EXAMPLES, Reader, Sink},
    value::{self, Value},
};
use netguard_core::{
    net::{Prefix, dns_name},
    time::Timestamp,
};
use std::{collections::HashMap, mem};

/// Reads a list of addresses. `column` names those with the entries.
///
/// Errors: the input is refused as a whole. Rejected lines are no error.
pub fn read(
    input: &[u8],
    syntax: Syntax,
    column: Option<String>,
    purpose: Purpose,
    now: Timestamp,
) -> Result<List, UnreadableList> {
    let mut reader = Reader {
        context: Context { purpose, column, now, ..Context::default() },
        sink: Addresses::default(),
    };
    formats::read(&mut reader, input, syntax)?;
    <Reader>::check_limits(&reader)?;
    let Reader { context, sink: Addresses { mut list, objects, .. } } = reader;
    for entry in mem::take(&mut list.entries) {
        let is_replaced = objects
            .get(&entry.line)
            .cloned()
            .is_some_and(|(label, version)| context.objects.current(label, version).is_none());
        let network = entry.prefix.parse::<Prefix>().ok().filter(|_| !context.exceptions.is_empty());
        match network
            .map(|it| context.exceptions.cut(it))
            .filter(|rest| rest != network.as_slice())
            .as_deref()
        {
            _ if is_replaced => list.reject(entry.line, &entry.prefix, "a later version replaces it"),
            None => list.entries.push(entry),
            Some([]) => {
                list.reject(entry.line, &entry.prefix, "another line marks it as an exception, or unbans it")
            }
            Some(rest) => rest.iter().try_for_each(|it| {
                list.push(entry.line, &it.to_string(), entry.ttl_seconds, entry.reason.as_deref())
            })?,
        }
    }
    let examples = list
        .entries
        .iter()
        .filter(|it| it.prefix.parse::<Prefix>().is_ok() || dns_name(&it.prefix).is_some())
        .take(EXAMPLES)
        .filter_map(|entry| context.shown(&entry.prefix))
        .collect();
    list.reading = context.reading;
    list.reading.examples = examples;
    Ok(list)
}

#[derive(Default)]
struct Addresses {
    list: List,
    /// The object and its version at each position of a document.
    objects: HashMap<u32, (Label, u64)>,
    is_full: bool,
}

impl Sink for Addresses {
    fn add(&mut self, context: &mut Context, text: &str, is_url: bool, details: &Details) {
        let ttl = details.ttl_seconds.or(details.valid_until.map(|end| end.since(context.now).as_secs()));
        let networks = match networks(text) {
            _ if is_url => return self.skip(context, text, URL),
            _ if ttl == Some(0) => return self.skip(context, text, "it has expired"),
            Err(_) if context.purpose == Purpose::Allow && dns_name(text).is_some() => vec![text.to_owned()],
            Err(why) => return self.skip(context, text, why),
            Ok(networks) => networks,
        };
        context.is_list = true;
        if details.reference.is_some() {
            self.objects.insert(
                context.line,
                (Label { reference: details.reference.clone(), ..Label::default() }, details.version),
            );
        }
        for network in networks {
            self.is_full |= self.list.push(context.line, &network, ttl, details.reason.as_deref()).is_err();
        }
    }

    fn refuse(&mut self, context: &mut Context, text: &str, _: &'static str, why: &str) {
        self.skip(context, text, why);
    }

    fn unmatched(&mut self, context: &mut Context, text: &str) {
        self.skip(context, text, "not an address");
    }

    fn skip(&mut self, context: &mut Context, text: &str, why: &str) {
        context.is_list = true;
        self.list.reject(context.line, text, why);
    }

    fn check_limits(&self, _: &Context) -> Result<(), UnreadableList> {
        if self.is_full { Err(UnreadableList::TooMany(MAX_ENTRIES)) } else { Ok(()) }
    }
}

const URL: &str = "a URL, not an address: list the address of its server";

/// Returns the fewest prefixes that cover a text exactly, or the text itself.
///
/// Errors: what it is instead, if that is certain.
fn networks(text: &str) -> Result<Vec<String>, &'static str> {
    if text.parse::<Prefix>().is_ok() {
        return Ok(vec![text.to_owned()]);
    }
    let plain = strip_decoration(text);
    match (value::parse(text), plain.split_once(['-', '–', '—'])) {
        (Value::One(Indicator::Url(_)), _) => Err(URL),
        (Value::One(Indicator::Name(_)) | Value::Word, _) => {
            Err("a name, not an address: for a host, list the addresses that `getent ahosts NAME` prints")
        }
        (_, Some((first, last))) => prefixes(first.trim(), &complete_range_end(first.trim(), last.trim()))
            .ok_or("not a range of addresses: write it like 203.0.113.10-203.0.113.20"),
        (Value::One(Indicator::Network(network)), _) => Ok(vec![network.to_string()]),
        _ => Ok(vec![from_netmask(&plain).or_else(|| from_wildcard(&plain)).unwrap_or(plain)]),
    }
}
