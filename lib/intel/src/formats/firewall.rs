//! Recognises and reads the sets of ipset and nftables.

use super::{Syntax, ipset, nft, set_exceptions::EXCEPTION};
use crate::{
    UnreadableList,
    lists::decode::{lines, strip_surroundings, trim_invisible},
    reader::{Details, Omission, Reader},
};

pub(super) fn recognise(head: &str) -> Option<Syntax> {
    if strip_surroundings(head).starts_with('{') {
        return head.contains("\"nftables\":").then_some(Syntax::Nft);
    }
    let mut content = lines(head).map(|(_, line)| trim_invisible(line)).filter(|line| !line.is_empty());
    let first = content.find(|line| !line.starts_with(['#', ';']))?;
    // A script has the name of the program before each command.
    let is_program =
        |word: &&str| matches!(*word, "sudo" | "nft" | "ipset" | "-exist" | "-!" | "-quiet" | "-q");
    let mut words = first.split_whitespace().skip_while(is_program);
    match (words.next()?, words.next()) {
        (
            "add" | "create" | "flush" | "delete" | "destroy",
            Some("table" | "set" | "element" | "ruleset"),
        )
        | ("table" | "set" | "map" | "define" | "include" | "elements" | "elements={", _) => {
            Some(Syntax::Nft)
        }
        ("create" | "add" | "-N" | "-A" | "flush", _) => Some(Syntax::Ipset),
        ("Name:", _) => head.contains("Members:").then_some(Syntax::Ipset),
        _ => None,
    }
}

pub(super) fn read(reader: &mut Reader, text: &str, syntax: Syntax) -> Result<(), UnreadableList> {
    let (bare, purpose) = (strip_surroundings(text), reader.context.purpose);
    // The timeout of a set may follow its elements, so they are collected first.
    let elements = match syntax {
        Syntax::Ipset => ipset::read(text, purpose)?,
        _ if bare.starts_with('{') => nft::read_json(bare, purpose)?,
        _ => nft::read(text, purpose)?,
    };
    for element in elements.entries {
        reader.context.line = element.line;
        let details =
            Details { ttl_seconds: element.ttl_seconds, reason: element.reason, ..Details::default() };
        reader.add(&element.prefix, &details);
        reader.check_limits()?;
    }
    for element in elements.rejected {
        reader.context.line = element.line;
        match &*element.why {
            EXCEPTION => reader
                .add(&element.text, &Details { omission: Some(Omission::Exception), ..Details::default() }),
            why => reader.unreadable(&element.text, why),
        }
    }
    // Those that were not kept may be exceptions.
    if elements.more_rejected > 0 { Err(UnreadableList::TooManyOthers) } else { Ok(()) }
}
