//! The columns that are read, and the names that Zeek and shippers give them.

/// Zeek's name of each column, and those in the Elastic Common Schema and in Splunk.
const COLUMNS: [(&str, &[&str]); 22] = [
    ("ts", &["timestamp"]),
    ("id.orig_h", &["orig_h", "source.ip", "src_ip"]),
    ("id.orig_p", &["orig_p", "source.port", "src_port"]),
    ("id.resp_h", &["resp_h", "destination.ip", "dest_ip"]),
    ("id.resp_p", &["resp_p", "destination.port", "dest_port"]),
    ("proto", &["network.transport"]),
    ("service", &["network.protocol"]),
    ("duration", &[]),
    // In nanoseconds.
    ("event.duration", &[]),
    ("orig_bytes", &[]),
    ("resp_bytes", &[]),
    ("conn_state", &["zeek.connection.state"]),
    ("history", &["zeek.connection.history"]),
    ("orig_pkts", &["source.packets"]),
    ("orig_ip_bytes", &["source.bytes"]),
    ("resp_pkts", &["destination.packets"]),
    ("resp_ip_bytes", &["destination.bytes"]),
    ("local_orig", &["zeek.connection.local_orig"]),
    // Those of `dns.log`, and of `ssl.log`.
    ("query", &[]),
    ("qtype", &[]),
    ("answers", &[]),
    ("server_name", &[]),
];

/// A column, as one of its names selects it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Column {
    place: usize,
    is_alias: bool,
}

impl Column {
    /// Finds a column. Case and punctuation do not matter, since shippers replace the dots.
    pub(crate) fn named(name: &str) -> Option<Self> {
        let name = name.trim_matches([' ', '"', '@', '#']);
        let is_same = |known: &&str| known.len() == name.len() && letters(known).eq(letters(name));
        COLUMNS.iter().enumerate().find_map(|(place, (own, aliases))| {
            let is_alias = aliases.iter().any(is_same);
            (is_alias || is_same(own)).then_some(Self { place, is_alias })
        })
    }
}

fn letters(name: &str) -> impl Iterator<Item = u8> {
    name.bytes().filter(u8::is_ascii_alphanumeric).map(|letter| letter.to_ascii_lowercase())
}

/// The values of one row.
#[derive(Debug, Default)]
pub(crate) struct Values<'a>([Option<&'a str>; COLUMNS.len()]);

impl<'a> Values<'a> {
    /// Stores a value that is set. Zeek's own name has precedence: `@timestamp` beside `ts` is the time of shipping.
    pub(crate) fn set(&mut self, column: Column, text: &'a str) {
        let text = text.trim().trim_matches('"');
        if let Some(value) = self.0.get_mut(column.place)
            && !matches!(text, "" | "-" | "(empty)")
            && (value.is_none() || !column.is_alias)
        {
            *value = Some(text);
        }
    }

    pub(crate) fn get(&self, name: &str) -> Option<&'a str> {
        *self.0.get(COLUMNS.iter().position(|(own, _)| *own == name)?)?
    }
}
