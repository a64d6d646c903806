//! Prints a long list as its pages arrive, in the same form as a short one.

use super::{Columns, Format, Output, json, yaml};
use crate::Failure;
use serde::Serialize;

/// A result whose first field is a list.
#[derive(Debug)]
pub(crate) struct ListInParts {
    field: &'static str,
    has_begun: bool,
    columns: Columns,
}

impl ListInParts {
    pub(crate) fn new(field: &'static str) -> Self {
        Self { field, has_begun: false, columns: Columns::default() }
    }

    /// Prints the next items. `table` formats them for people.
    pub(crate) fn add<T: Serialize>(
        &mut self,
        items: &[T],
        table: impl FnOnce(&mut Columns) -> String,
        output: &mut Output<'_>,
    ) -> Result<(), Failure> {
        if items.is_empty() {
            return Ok(());
        }
        let is_first = !std::mem::replace(&mut self.has_begun, true);
        let text = match output.format {
            Format::Table => table(&mut self.columns) + "\n",
            Format::Yaml if is_first => format!("{}:\n{}", self.field, yaml(items)?),
            Format::Yaml => yaml(items)?,
            Format::Json => {
                let array = json(items, serde_json::to_string_pretty)?;
                let inner = array.trim_start_matches('[').trim_end_matches("\n]").replace('\n', "\n  ");
                if is_first { self.json_opening() + &inner } else { format!(",{inner}") }
            }
        };
        output.bytes(text.as_bytes())
    }

    /// Prints the other fields of the result, whose list is empty.
    pub(crate) fn end(self, rest: &impl Serialize, output: &mut Output<'_>) -> Result<(), Failure> {
        let (whole, printed, closing) = match output.format {
            Format::Table if self.has_begun => return Ok(()),
            Format::Table => return output.write("(none)"),
            Format::Json => (json(rest, serde_json::to_string_pretty)?, self.json_opening(), "\n  "),
            Format::Yaml => (yaml(rest)?, format!("{}: []\n", self.field), ""),
        };
        output.write(&if self.has_begun { whole.replacen(&printed, closing, 1) } else { whole })
    }

    fn json_opening(&self) -> String {
        format!("{{\n  \"{}\": [", self.field)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::{View, table};

    #[derive(Serialize)]
    struct Numbers {
        items: Vec<(u8, Vec<String>)>,
        more: bool,
    }

    fn rows(items: &[(u8, Vec<String>)]) -> impl Iterator<Item = [String; 2]> {
        items.iter().map(|(number, words)| [number.to_string(), words.join(",")])
    }

    impl View for Numbers {
        fn text(&self, _: u64) -> String {
            table(["NUMBER", "WORDS"], rows(&self.items))
        }
    }

    fn printed(format: Format, print: impl FnOnce(&mut Output<'_>)) -> String {
        let mut out = Vec::new();
        print(&mut Output::new(format, &mut out, &mut Vec::new()));
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn a_list_in_parts_is_printed_like_the_whole_one() {
        for (format, count) in
            [Format::Table, Format::Json, Format::Yaml].into_iter().flat_map(|it| [(it, 0), (it, 5)])
        {
            let items = (0..count).map(|number| (number, vec!["a\n]".to_owned(), "\u{202e}".to_owned()]));
            let whole = Numbers { items: items.collect(), more: true };
            let in_parts = printed(format, |output| {
                let mut list = ListInParts::new("items");
                for part in whole.items.chunks(2) {
                    list.add(part, |columns| columns.part(["NUMBER", "WORDS"], rows(part)), output).unwrap();
                }
                list.end(&Numbers { items: Vec::new(), more: true }, output).unwrap();
            });
            assert_eq!(in_parts, printed(format, |output| output.show(&whole).unwrap()));
        }
    }
}
