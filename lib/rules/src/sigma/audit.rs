//! Parses the records of Linux's audit system.
//!
//! ```text
//! type=EXECVE msg=audit(1798109000.123:42): argc=2 a0="cat" a1=2F6574632F612062
//! ```
//!
//! A text with a space, a quote or a control character is written in hexadecimal digits. The records of a program
//! have their fields within `msg='…'`. With `log_format = ENRICHED`, names are appended to the numbers, as in
//! `SYSCALL=execve`.

use data_encoding::HEXUPPER;
use std::borrow::Cow;

/// Most fields of a record that are parsed. A command may have thousands of arguments.
const MAX_FIELDS: usize = 1_024;
/// Fields that contain texts. Without quotes, their values are in hexadecimal digits.
const TEXTS: [&[u8]; 10] =
    [b"name", b"exe", b"comm", b"cwd", b"key", b"proctitle", b"cmd", b"data", b"acct", b"path"];

/// The fields of a record in their order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct AuditRecord<'a>(Vec<(&'a [u8], Cow<'a, [u8]>)>);

impl<'a> AuditRecord<'a> {
    /// Parses a line. Returns `None` if it is no audit record.
    pub(super) fn parse(line: &'a [u8]) -> Option<Self> {
        if !line.starts_with(b"type=") && !line.starts_with(b"node=") {
            return None;
        }
        let mut record = Self(Vec::new());
        let mut rest = line;
        while let Some((field, after)) = next_field(rest) {
            rest = after;
            if record.0.len() >= MAX_FIELDS {
                break;
            }
            let is_text =
                TEXTS.contains(&field.name) || (is_argument(field.name) && record.get(b"type") == b"EXECVE");
            let decoded = if is_text && !field.is_quoted { decode(field.value) } else { None };
            record.0.push((field.name, decoded.map_or(Cow::Borrowed(field.value), Cow::Owned)));
        }
        record.get(b"msg").starts_with(b"audit(").then_some(record)
    }

    /// Returns the value of a field, or an empty text if there is none.
    pub(super) fn get(&self, name: &[u8]) -> &[u8] {
        match self.0.iter().find(|(own, _)| *own == name) {
            Some((_, value)) => value,
            None => &[],
        }
    }

    /// Returns the arguments of a command.
    pub(super) fn arguments(&self) -> impl Iterator<Item = &[u8]> {
        self.0.iter().filter(|(name, _)| is_argument(name)).map(|(_, value)| &**value)
    }

    /// Returns the values that were decoded, so that they do not occur in the line.
    pub(super) fn decoded(&self) -> impl Iterator<Item = &[u8]> {
        self.0.iter().filter(|(_, value)| matches!(value, Cow::Owned(_))).map(|(_, value)| &**value)
    }
}

struct RawField<'a> {
    name: &'a [u8],
    value: &'a [u8],
    is_quoted: bool,
}

/// Splits off the next field. Words without a value are skipped.
fn next_field(text: &[u8]) -> Option<(RawField<'_>, &[u8])> {
    let mut rest = text;
    loop {
        // A group separator precedes the names that are appended to numbers.
        let start = rest.iter().position(|byte| !matches!(byte, b' ' | b'\x1d' | b'\''))?;
        rest = rest.get(start..)?;
        let end = rest.iter().position(|byte| matches!(byte, b'=' | b' '))?;
        let (name, after) = rest.split_at_checked(end)?;
        let Some(value) = after.strip_prefix(b"=") else {
            rest = after;
            continue;
        };
        let (value, after, is_quoted) = match value.first() {
            Some(b'"') => {
                let value = value.get(1..)?;
                let end = value.iter().position(|byte| *byte == b'"').unwrap_or(value.len());
                (value.get(..end)?, value.get(end + 1..).unwrap_or_default(), true)
            }
            // The fields of a program's own message follow.
            Some(b'\'') => {
                rest = value;
                continue;
            }
            _ => {
                let is_end = |byte: &u8| matches!(byte, b' ' | b'\x1d' | b'\'');
                let end = value.iter().position(is_end).unwrap_or(value.len());
                (value.get(..end)?, value.get(end..)?, false)
            }
        };
        return Some((RawField { name, value, is_quoted }, after));
    }
}

/// Whether a field is an argument of a command, such as `a1`.
fn is_argument(name: &[u8]) -> bool {
    name.strip_prefix(b"a").is_some_and(|number| !number.is_empty() && number.iter().all(u8::is_ascii_digit))
}

/// Decodes hexadecimal digits in upper case. Returns `None` for any other text.
fn decode(text: &[u8]) -> Option<Vec<u8>> {
    let decoded = HEXUPPER.decode(text).ok().filter(|bytes| !bytes.is_empty())?;
    // NUL separates arguments, and the byte 1 separates keys.
    Some(decoded.into_iter().map(|byte| if byte <= 1 { b' ' } else { byte }).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn values<'a>(record: &'a AuditRecord<'_>, names: &[&str]) -> Vec<&'a str> {
        names.iter().map(|name| std::str::from_utf8(record.get(name.as_bytes())).unwrap()).collect()
    }

    #[test]
    fn arguments_in_hexadecimal_digits_are_decoded() {
        let line = br#"type=EXECVE msg=audit(1798109000.123:42): argc=3 a0="cat" a1=2F6574632F612062 a2=AB"#;
        let record = AuditRecord::parse(line).unwrap();
        assert_eq!(
            values(&record, &["type", "a0", "a1", "argc", "a9"]),
            ["EXECVE", "cat", "/etc/a b", "3", ""]
        );
        assert_eq!(record.get(b"a2"), b"\xab");
        assert_eq!(record.decoded().collect::<Vec<_>>(), [&b"/etc/a b"[..], b"\xab"]);
    }

    #[test]
    fn numbers_of_system_calls_stay_and_their_names_are_fields() {
        let line = b"node=web-1 type=SYSCALL msg=audit(1.2:3): arch=c000003e syscall=135 a0=40000 exe=\"/bin/x\" key=(null)\x1dSYSCALL=personality AUID=\"root\"";
        let record = AuditRecord::parse(line).unwrap();
        let names = ["type", "syscall", "SYSCALL", "a0", "exe", "key", "AUID"];
        assert_eq!(
            values(&record, &names),
            ["SYSCALL", "135", "personality", "40000", "/bin/x", "(null)", "root"]
        );
    }

    #[test]
    fn the_message_of_a_program_has_fields_too() {
        let line = br#"type=USER_AUTH msg=audit(1.2:3): pid=7 msg='op=PAM:authentication acct="root" addr=192.0.2.7 res=failed'"#;
        let record = AuditRecord::parse(line).unwrap();
        assert_eq!(values(&record, &["acct", "addr", "res"]), ["root", "192.0.2.7", "failed"]);
    }

    #[test]
    fn other_lines_are_no_records() {
        for line in ["", "type=", "type=x msg=y", "a type=x msg=audit(1:2): ", "type=x y"] {
            assert_eq!(AuditRecord::parse(line.as_bytes()), None, "{line}");
        }
    }

    proptest! {
        #[test]
        fn any_bytes_can_be_read(rest in prop::collection::vec(any::<u8>(), 0..200)) {
            let line = [b"type=EXECVE msg=audit(1:2): ", &rest[..]].concat();
            prop_assert!(AuditRecord::parse(&line).is_some());
        }
    }
}
