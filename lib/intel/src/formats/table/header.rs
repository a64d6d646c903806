//! Finds the columns of a table by their names.

use super::{Table, split};
use crate::{
    Indicator,
    formats::{
        fields::Role,
        line::words,
        text::{is_blank, is_comment},
    },
    lists::{
        cells::SEPARATORS,
        decode::{lines, trim_invisible},
        range,
    },
    unreadable::MAX_LINE,
    value,
};

/// Number of lines in which the header is searched. A title and a licence may come before it.
const MAX_HEAD: usize = 200;

impl Table {
    /// Finds the line above the first row that names most columns. It may be a comment.
    pub(in crate::formats) fn by_header(head: &str, chosen: Option<&str>) -> Option<Self> {
        let (mut headers, mut rows) = (Vec::<(Self, bool)>::new(), 0);
        // Excel reads the separator from such a line.
        let declared = head.trim_start_matches('"').strip_prefix("sep=").and_then(|rest| rest.chars().next());
        let separators: Vec<_> =
            [' '].into_iter().chain(SEPARATORS).chain(declared.filter(char::is_ascii)).collect();
        let head = lines(head).filter(|(_, line)| line.len() <= MAX_LINE && !is_blank(line)).take(MAX_HEAD);
        // Any line has a column with the chosen number, also a row or a title.
        let is_numbered = chosen.is_some_and(|chosen| !chosen.contains(char::is_alphabetic));
        let has_value = |line: &str| words(line).any(is_value);
        let first_row = head.clone().find(|(_, line)| !is_comment(trim_invisible(line)) && has_value(line));
        let has_separators = first_row.is_some_and(|(_, row)| row.contains(SEPARATORS));
        for (number, line) in head.clone() {
            let is_commented =
                is_comment(trim_invisible(line)) && headers.iter().all(|(it, _)| it.is_comment(line));
            let count = headers.len();
            // The `#` may be the name of a column with the numbers of the rows.
            for names in [line, line.trim_start_matches(['#', ' ', '\t'])]
                .into_iter()
                .take(1 + usize::from(is_commented && !line.starts_with("#,") && !line.starts_with("#;")))
            {
                let tables = separators.iter().filter_map(|one| Self::named(number, names, *one, chosen));
                let is_title =
                    |table: &Self| has_separators && (table.roles.len() == 1 || table.separator == ' ');
                let tables =
                    tables.filter(|it| !is_numbered || it.is_zeek || !(has_value(line) || is_title(it)));
                let below = head.clone().filter(|(other, _)| *other > number);
                let tables =
                    tables.filter(|it| it.is_certain() || below.clone().any(|(_, row)| it.fits(row)));
                headers.extend(tables.map(|table| (table, is_commented)));
            }
            if headers.len() > count || is_commented {
                continue;
            }
            // A comment is a header only if the rows have its columns.
            let has_fitting = headers.iter().any(|(table, _)| table.fits(line));
            headers.retain(|(table, is_commented)| {
                let columns = split(line, table.separator).len();
                let is_clear = table.known_columns() > 2;
                let fits = (is_clear || columns.abs_diff(table.roles.len()) <= 1) && table.fits(line);
                !is_commented || table.is_zeek || columns > 1 && (fits || is_clear && !has_fitting)
            });
            // The title may have a link or two.
            let has_entry = |one| split(line, one).iter().any(|cell| Indicator::parse(cell).is_some());
            let is_row = SEPARATORS.into_iter().any(has_entry);
            rows += usize::from(is_row);
            let begins_with_entry =
                line.split([' ', '\t', ',', ';']).next().and_then(Indicator::parse).is_some();
            if begins_with_entry || is_row && (rows > 2 || !headers.is_empty()) {
                break;
            }
        }
        let tables =
            headers.into_iter().filter(|(table, is_commented)| !is_commented || table.roles.len() > 1);
        tables.map(|(table, _)| table).max_by_key(|table| (table.known_columns(), table.roles.len() > 1))
    }

    fn named(header: u32, line: &str, separator: char, chosen: Option<&str>) -> Option<Self> {
        let mut names = split(line, separator);
        let is_zeek = names.len() > 1 && names.first()?.trim_start_matches('#') == "fields";
        names.drain(..usize::from(is_zeek));
        let role = |(number, name): (usize, &String)| {
            Role::by_choice(name, Some(number), chosen).filter(|_| is_zeek || !is_value(name))
        };
        let mut roles: Vec<_> = (1..).zip(&names).map(role).collect();
        let has = |role| names.iter().any(|name| Role::of(name) == Some(role));
        // A column such as `data` has the indicators if it is the only one, or the only one that can have a type.
        if (has(Role::Type) || roles.len() == 1)
            && chosen.is_none()
            && !roles.iter().flatten().any(|role| role.has_indicators() && *role != Role::Source)
            && let Some(role) = roles.iter_mut().flatten().find(|role| **role == Role::List)
        {
            *role = Role::Indicator;
        }
        // In the row `domain,bad.example`, the first cell is a type.
        let is_row = !is_zeek && !has(Role::Type) && names.iter().any(|name| is_value(name));
        // Most lines with spaces are titles. They only have to be split to leave out a victim.
        let is_title = match separator {
            ' ' => {
                line.contains(SEPARATORS)
                    || !(chosen.is_some() || has(Role::Target) && (has(Role::Source) || has(Role::Attacker)))
            }
            _ => matches!(roles[..], [Some(Role::Accused | Role::Several)]),
        };
        let has_indicators = roles.iter().flatten().any(|role| role.has_indicators());
        (has_indicators && !is_row && !is_title).then_some(Self { header, separator, names, roles, is_zeek })
    }

    fn known_columns(&self) -> usize {
        self.roles.iter().flatten().count()
    }

    /// Returns whether a name has no other meaning than that of a column with entries.
    fn is_certain(&self) -> bool {
        let is_vague =
            |role| matches!(role, Role::Source | Role::Target | Role::Accused | Role::Several | Role::First);
        self.roles.iter().flatten().any(|role| role.has_indicators() && !is_vague(*role))
    }

    fn fits(&self, line: &str) -> bool {
        let mut cells = self.roles.iter().zip(split(line, self.separator));
        cells.any(|(role, cell)| match role {
            Some(Role::Source) => range::is_source(&cell),
            Some(Role::Type) => self.is_certain(),
            _ => {
                role.is_some_and(Role::has_indicators)
                    && (value::is_entry(&cell) || value::begins_with_indicator(&cell))
            }
        })
    }
}

/// Returns whether a cell is an entry, and no name such as `source.ip` or `event.action`.
fn is_value(cell: &str) -> bool {
    let is_path = |(object, field)| {
        matches!(object, "event" | "source" | "destination" | "client" | "server" | "host" | "id")
            && field != "net"
            && (Role::of(field).is_some() || matches!(field, "port" | "name"))
    };
    value::is_entry(cell) && !cell.split_once('.').is_some_and(is_path)
}
