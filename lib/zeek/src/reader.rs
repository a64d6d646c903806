//! Splits lines into values: by the last header, or as JSON.

use crate::{
    RowError,
    columns::{Column, Values},
    row,
};
use netguard_detect::flow::FlowSummary;
use serde_json::{Map, Value};

/// Zeek's separator, and those of exports, in the order in which a header is searched for them.
const SEPARATORS: [char; 4] = ['\t', ',', ';', '|'];
/// Columns of a header that are looked at. Zeek writes 22, and packages append some dozens.
const MAX_COLUMNS: usize = 256;
/// Objects with a longer name, with those of their parents, contain no column.
const MAX_NAME: usize = 32;

type Convert<T> = fn(&Values<'_>) -> Result<T, RowError>;

/// Reads the lines of one log in their order.
#[derive(Debug, Default)]
pub struct RowReader {
    separator: char,
    /// The columns of the last header, up to the last one that is read.
    columns: Vec<Option<Column>>,
}

impl RowReader {
    /// Returns the flow in a line, or `None` for headers, comments and empty lines.
    ///
    /// Errors: [`RowError`]. Later lines can still be read.
    pub fn read(&mut self, line: &[u8]) -> Result<Option<FlowSummary>, RowError> {
        self.read_as(line, row::flow)
    }

    pub(crate) fn read_as<T>(&mut self, line: &[u8], convert: Convert<T>) -> Result<Option<T>, RowError> {
        if line.starts_with(b"\xff\xfe") || line.starts_with(b"\xfe\xff") {
            return Err(RowError::Utf16);
        }
        // rsyslog escapes tabs.
        let line = String::from_utf8_lossy(line).replace("#011", "\t");
        let line = line.trim_matches(['\u{feff}', '\0', ' ', '\r', '\n']);
        if line.contains('\r') {
            return Err(RowError::CarriageReturns);
        }
        if line.starts_with(['{', '[']) {
            return read_json(line, convert).map(Some);
        }
        if let Some(names) = line.strip_prefix("#fields") {
            self.set_header(names.get(1..).unwrap_or_default());
            return Ok(None);
        }
        if (line.starts_with('#') && !is_header(line)) || line.trim_matches(SEPARATORS).is_empty() {
            return Ok(None);
        }
        match self.read_columns(line, convert) {
            // `zeek-cut -m` and exports write only the names.
            Err(_) if is_header(line) => {
                self.set_header(line);
                Ok(None)
            }
            row => row.map(Some),
        }
    }

    pub(crate) fn knows_columns(&self) -> bool {
        !self.columns.is_empty()
    }

    fn set_header(&mut self, names: &str) {
        self.separator = separator_of(names);
        self.columns = split(names, self.separator).take(MAX_COLUMNS).map(Column::named).collect();
        while self.columns.pop_if(|column| column.is_none()).is_some() {}
    }

    fn read_columns<T>(&self, line: &str, convert: Convert<T>) -> Result<T, RowError> {
        if self.columns.is_empty() {
            let has_address = line.split_whitespace().any(|word| word.parse::<std::net::IpAddr>().is_ok());
            return Err(match line {
                _ if line.contains("SrcAddr") => RowError::Argus,
                _ if has_address && line.contains('\t') => RowError::NoHeader,
                _ => RowError::OtherText,
            });
        }
        let (mut values, mut texts) = (Values::default(), split(line, self.separator));
        for column in &self.columns {
            let text = texts.next().ok_or(RowError::CutOff)?;
            if let Some(column) = column {
                values.set(*column, text);
            }
        }
        convert(&values)
    }
}

fn separator_of(names: &str) -> char {
    SEPARATORS.into_iter().find(|separator| names.contains(*separator)).unwrap_or(' ')
}

/// Whether a line names as many columns as a time, two addresses and their ports take.
fn is_header(line: &str) -> bool {
    split(line, separator_of(line)).take(MAX_COLUMNS).filter_map(Column::named).count() >= 5
}

/// Splits a line. Exports quote values that contain their separator, and terminals expand a tab to several spaces.
fn split(line: &str, separator: char) -> impl Iterator<Item = &str> {
    let mut is_quoted = false;
    let is_end = move |character| {
        is_quoted ^= character == '"' && separator != '\t';
        character == separator && !is_quoted
    };
    line.split(is_end).filter(move |value| separator != ' ' || !value.is_empty())
}

fn read_json<T>(line: &str, convert: Convert<T>) -> Result<T, RowError> {
    let mut found = Vec::new();
    find_columns("", serde_json::from_str(line).map_err(|_| RowError::Json)?, &mut found);
    let mut values = Values::default();
    found.iter().for_each(|(column, text)| values.set(*column, text));
    convert(&values)
}

fn find_columns(parents: &str, object: Map<String, Value>, found: &mut Vec<(Column, String)>) {
    for (key, value) in object {
        let name = [parents, &key].concat();
        match (Column::named(&name), value) {
            (_, Value::Object(inner)) if name.len() < MAX_NAME => find_columns(&(name + "."), inner, found),
            (None, _) | (_, Value::Null) => {}
            (Some(column), Value::String(text)) => found.push((column, text)),
            (Some(column), other) => found.push((column, other.to_string())),
        }
    }
}
