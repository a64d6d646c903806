//! Unpacks a document, recognises its format, and passes it to the parser.

mod archive;
mod document;
mod fields;
mod firewall;
mod ipset;
mod json;
mod json_path;
mod line;
mod misp;
mod networks;
mod nft;
mod pattern;
mod record;
mod rules;
mod set_exceptions;
mod stix;
mod table;
mod text;

use crate::{
    UnreadableList,
    lists::{
        decode::{decode, lines, strip_surroundings, trim_invisible},
        range,
    },
    reader::Reader,
    value,
};
use netguard_core::{
    escape,
    feed::FeedFormat::{self, Auto, Csv, Iprep, Json, JsonLines, Misp, Netset, Otx, Stix, Text, Zeek},
};
use table::Table;

/// Number of bytes at the beginning by which a format is recognised.
const MAX_INSPECTED: usize = 64 << 10;
/// Text that is copied from a web page has these in place of spaces.
const NO_BREAK_SPACES: [char; 3] = ['\u{a0}', '\u{2007}', '\u{202f}'];

/// The format that a person has named.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Syntax {
    Feed(FeedFormat),
    Ipset,
    Nft,
}

/// Returns the format that was found.
pub(crate) fn read(reader: &mut Reader, bytes: &[u8], syntax: Syntax) -> Result<FeedFormat, UnreadableList> {
    let format = read_document(reader, bytes, syntax)?;
    let context = &mut reader.context;
    context.exceptions.extend(context.lifted.drain().flat_map(|(text, _)| value::parse(&text).indicators()));
    Ok(format)
}

fn read_document(reader: &mut Reader, bytes: &[u8], syntax: Syntax) -> Result<FeedFormat, UnreadableList> {
    let bytes = archive::unpack(bytes, reader.context.max_bytes.unwrap_or(crate::MAX_FEED_BYTES))?;
    let mut decoded = decode(&bytes);
    // Files that were joined may have all kinds of line ends.
    if decoded.text.contains('\r') {
        decoded.text = decoded.text.replace("\r\n", "\n").replace('\r', "\n").into();
    }
    if decoded.text.contains(NO_BREAK_SPACES) {
        decoded.text = decoded.text.replace(NO_BREAK_SPACES, " ").into();
    }
    // DOS ends a file with this character.
    let text = decoded.text.trim_end_matches('\u{1a}');
    let [head, bare] = [text, strip_surroundings(text)].map(|text| escape::beginning(text, MAX_INSPECTED));
    // The rules of Apache can begin like a web page.
    if matches!(syntax, Syntax::Feed(Auto | Text))
        && reader.context.column.is_none()
        && rules::recognise(text)
    {
        return rules::read(reader, text).map(|()| Text);
    }
    if is_web_page(bare) {
        return Err(UnreadableList::WebPage);
    }
    if reader.is_strict() && trim_invisible(text).is_empty() {
        return Err(UnreadableList::Empty);
    }
    let found =
        firewall::recognise(head).filter(|_| matches!(syntax, Syntax::Feed(Auto | Text))).unwrap_or(syntax);
    let Syntax::Feed(named) = found else {
        return firewall::read(reader, text, found).map(|()| FeedFormat::Text);
    };
    // A bracket may also begin an IPv6 address or a title.
    let is_array = |rest: &str| rest.trim_start().chars().next().is_none_or(|first| "{[\"]/".contains(first));
    let is_json = bare.starts_with('{') || bare == "null" || bare.strip_prefix('[').is_some_and(is_array);
    let is_json = is_json && !text::is_python_list(bare);
    // A record would lose characters of its reason, or a word that marks it as an exception.
    let needs_conversion = decoded.has_invalid_bytes && reader.is_strict();
    match named {
        _ if is_json && needs_conversion => Err(UnreadableList::NotUtf8),
        Auto | Json if is_json => read_json(reader, text, named),
        Json | JsonLines | Stix | Misp | Otx => json::read(reader, text, named),
        _ if is_json => Err(UnreadableList::OtherFormat(named)),
        _ => {
            let format = read_lines(reader, text, head, named)?;
            if format == Csv && needs_conversion {
                return Err(UnreadableList::NotUtf8);
            }
            let has_address = || text.split('#').flat_map(line::words).any(range::is_source);
            let is_commented = reader.is_strict() && !reader.context.is_list && has_address();
            if is_commented { Err(UnreadableList::OnlyComments) } else { Ok(format) }
        }
    }
}

fn read_json(reader: &mut Reader, text: &str, named: FeedFormat) -> Result<FeedFormat, UnreadableList> {
    if let Some(path) = reader.context.column.take_if(|column| column.starts_with('$')) {
        let format = json_path::select(strip_surroundings(text), &path)
            .and_then(|selected| read_json(reader, &selected, named));
        // Further documents of the feed need it too.
        reader.context.column = Some(path);
        return format;
    }
    if reader.context.has_only_networks && networks::read(reader, strip_surroundings(text))? {
        return Ok(Json);
    }
    json::read(reader, text, named)
}

fn read_lines(
    reader: &mut Reader,
    text: &str,
    head: &str,
    named: FeedFormat,
) -> Result<FeedFormat, UnreadableList> {
    let chosen = reader.context.column.clone();
    if chosen.is_none() && (matches!(named, Text | Netset | Iprep) || text::is_python_list(head)) {
        return text::read(reader, text, if named == Auto { Text } else { named });
    }
    match (Table::by_header(head, chosen.as_deref()), text::recognise(head)) {
        (Some(table), _) => table.read(reader, text),
        (None, Iprep) if named == Auto && !reader.is_strict() => text::read(reader, text, Iprep),
        (None, _) if named == Zeek => Err(UnreadableList::OtherFormat(named)),
        (None, format) => match (Table::by_position(head, reader)?, chosen) {
            (Some(table), _) => table.read(reader, text),
            (None, Some(column)) if !text::sample(head).is_empty() => Err(UnreadableList::NoColumn(column)),
            _ if reader.is_strict() && named == Csv => Err(UnreadableList::MissingHeader),
            _ if reader.is_strict() => text::read(reader, text, Text),
            _ => text::read(reader, text, if named == Auto { format } else { named }),
        },
    }
}

fn is_web_page(head: &str) -> bool {
    let begins_page = |line: &str| {
        let start = escape::beginning(line.trim_start(), 9).to_ascii_lowercase();
        ["<!doctype", "<html", "<body"].iter().any(|tag| start.starts_with(tag))
    };
    head.starts_with('<') && !head.split_whitespace().next().is_some_and(value::is_entry)
        || lines(head).take(20).any(|(_, line)| begins_page(line))
}
