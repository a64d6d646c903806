//! Reads a row of a table or an object of a document, whose fields have roles.

mod details;

use super::fields::{Role, Type, flag};
use crate::{
    Indicator, UnreadableList,
    lists::{decode::trim_invisible, range},
    reader::{Details, Purpose, Reader},
    unreadable::MAX_LINE,
    value::{self, Value},
};

/// What tables have in place of a value.
const EMPTY: [&str; 9] = ["", "-", "n/a", "#n/a", "na", "none", "null", "unknown", "(empty)"];
/// Maximum number of known fields that are read of a record, since they are compared with each other.
const MAX_FIELDS: usize = 64;

#[derive(Clone, Copy)]
struct Field<'a> {
    role: Role,
    name: &'a str,
    text: &'a str,
}

#[derive(Default)]
pub(super) struct Record<'a> {
    fields: Vec<Field<'a>>,
    /// The names and texts of the fields that have no meaning here.
    others: Vec<(&'a str, &'a str)>,
    /// The value of a field such as `malicious`.
    is_accused: Option<bool>,
    has_victim: bool,
}

impl<'a> Record<'a> {
    /// Takes the role, the name and the text of each field.
    pub(super) fn new(
        reader: &Reader,
        fields: &mut dyn Iterator<Item = (Option<Role>, &'a str, &'a str)>,
    ) -> Self {
        let (mut record, mut counts_blocks) = (Self::default(), false);
        for (role, name, text) in fields {
            let text = trim_invisible(text);
            let text = if EMPTY.iter().any(|empty| text.eq_ignore_ascii_case(empty)) { "" } else { text };
            counts_blocks |= role == Some(Role::Accused) && text.parse::<u64>().is_ok_and(|count| count > 1);
            match role.filter(|_| record.fields.len() < MAX_FIELDS) {
                Some(Role::Accused) if flag(text).is_some() => record.is_accused = flag(text),
                Some(role) => record.fields.push(Field { role, name, text }),
                None => record.others.push((name, text)),
            }
        }
        // Beside the number of blocked requests, `allowed` is a number too.
        record
            .fields
            .retain(|it| !(counts_blocks && it.role == Role::Harmless && it.text.parse::<u64>().is_ok()));
        // The client of a missing control server is still its victim.
        let is_server = |it: &Field<'_>| it.role == Role::Accused && it.name.to_lowercase().starts_with('c');
        if record.fields.iter().any(is_server) {
            record.recast(|role, _| Some(role).filter(|it| !matches!(it, Role::Attacker | Role::Source)));
        }
        record.split_scope();
        record.find_mask();
        record.find_indicator();
        record.leave_out_victim(reader.context.has_victims);
        record.leave_out_descriptions(reader.is_strict());
        record
    }

    fn all(&self, role: Role) -> impl Iterator<Item = &'a str> {
        self.fields.iter().filter(move |field| field.role == role).map(|field| field.text)
    }

    fn has(&self, role: Role) -> bool {
        self.all(role).next().is_some()
    }

    fn has_address(&self, role: Role) -> bool {
        self.all(role).any(range::is_source)
    }

    fn says(&self, role: Role, value: bool) -> bool {
        self.all(role).any(|text| flag(text) == Some(value))
    }

    /// Gives each field a new role, or none.
    fn recast(&mut self, new: impl Fn(Role, &str) -> Option<Role>) {
        let lost =
            self.fields.extract_if(.., |it| new(it.role, it.text).map(|role| it.role = role).is_none());
        self.others.extend(lost.map(|field| (field.name, field.text)));
    }

    /// Reads `Ip:192.0.2.1`, which `cscli` writes in its tables.
    fn split_scope(&mut self) {
        for field in self.fields.iter_mut().filter(|field| field.role.has_indicators()) {
            match field.text.split_once(':') {
                Some(("Ip" | "ip" | "IP" | "Range" | "range", address)) => field.text = address,
                Some((scope, _)) if details::is_other_scope(scope) => {
                    return self.fields.push(Field { role: Role::Scope, name: "", text: scope });
                }
                _ => {}
            }
        }
    }

    /// Finds the width of a network in a field such as `cidr`, or a netmask in a field with any name.
    fn find_mask(&mut self) {
        let is_length =
            |text: &str| text.trim_start_matches('/').parse::<u8>().is_ok_and(|it| (1..=128).contains(&it));
        self.recast(|role, text| {
            Some(if role == Role::Network && (is_length(text) || range::is_netmask(text)) {
                Role::Mask
            } else {
                role
            })
        });
        let masks = self.others.extract_if(.., |(_, text)| range::is_netmask(text));
        self.fields.extend(masks.map(|(name, text)| Field { role: Role::Mask, name, text }).take(1));
    }

    /// Settles the fields with general names, which are also used for types, scores and descriptions.
    fn find_indicator(&mut self) {
        let is_type = |text: &str| !text.contains(['.', ':']) && Type::of(text) != Type::Unknown;
        let has_value = self.all(Role::Indicator).chain(self.all(Role::List)).count() > 1;
        if has_value
            && !self.has(Role::Type)
            && self.all(Role::Indicator).next().is_some_and(|it| !value::is_entry(it))
        {
            self.fields
                .iter_mut()
                .filter(|it| it.role == Role::Indicator)
                .take(1)
                .for_each(|it| it.role = Role::Type);
            self.recast(|role, _| Some(if role == Role::List { Role::Indicator } else { role }));
        }
        let is_typed = self.all(Role::Type).any(is_type);
        let is_alone =
            self.fields.iter().filter(|it| it.role.has_indicators() && !it.text.is_empty()).count() == 1;
        // The URL beside an empty indicator is still a reference.
        let lacks_indicator = self.all(Role::Indicator).any(str::is_empty);
        self.recast(|role, text| match role {
            Role::Url if lacks_indicator => None,
            Role::Indicator if is_typed || is_alone => Some(role),
            Role::Indicator if value::is_entry(text) => Some(role),
            Role::Indicator | Role::Accused | Role::Several => {
                value::begins_with_indicator(text).then_some(role)
            }
            _ => Some(role),
        });
    }

    /// Removes what belongs to the attacked host. It never takes the place of a missing attacker.
    fn leave_out_victim(&mut self, has_victims: bool) {
        // A field named `source` may have the address of the publisher.
        let is_vague = self
            .fields
            .iter()
            .all(|it| it.role != Role::Source || it.name.trim().eq_ignore_ascii_case("source"));
        let has_own_address = is_vague && (self.has_address(Role::Host) || self.has_address(Role::Network));
        let is_source_address = self.has_address(Role::Source) && !has_own_address;
        let (is_accused, has_accused_address) = (self.has(Role::Accused), self.has_address(Role::Accused));
        let has_attacker = !is_accused && (self.has(Role::Attacker) || is_source_address);
        let names_attacker = |field: &Field<'_>| field.name.to_lowercase().contains("attacker");
        self.fields.sort_by_key(|field| !(has_attacker && names_attacker(field)));
        let has_other = has_victims
            || [Role::Attacker, Role::Host].into_iter().any(|role| self.has(role))
            || self.all(Role::Source).any(|text| text.is_empty() || value::is_entry(text));
        self.has_victim = has_other && self.has(Role::Target);
        self.recast(|role, text| match role {
            _ if text.is_empty() => None,
            Role::Target if has_other => None,
            Role::Source => {
                (has_attacker && is_source_address && range::is_source(text)).then_some(Role::Attacker)
            }
            Role::Attacker => has_attacker.then_some(role),
            _ if has_attacker && role != Role::Indicator && role.has_indicators() => None,
            Role::Host if has_accused_address => None,
            Role::Name | Role::Accused | Role::Several => Some(Role::Host),
            _ => Some(role),
        });
    }

    /// Removes the names of providers, and the times under names such as `start`.
    fn leave_out_descriptions(&mut self, needs_address: bool) {
        let names_provider = self.has(Role::Reputation) || self.has(Role::Provider);
        let only_addresses = (needs_address || names_provider)
            && self.fields.iter().any(|it| it.role.has_indicators() && range::is_source(it.text));
        let is_range = self.has_address(Role::First);
        let has_end =
            needs_address && self.fields.iter().any(|it| it.name.trim().eq_ignore_ascii_case("end"));
        self.recast(|role, text| match role {
            Role::Last if !is_range => has_end.then_some(Role::ValidUntil),
            Role::First if !is_range => None,
            _ if only_addresses && role.has_indicators() => range::is_source(text).then_some(role),
            _ => Some(role),
        });
    }

    /// Returns the role of the fields that are taken.
    pub(super) fn subject(&self) -> Option<Role> {
        self.fields.iter().map(|field| field.role).min().filter(|role| role.has_indicators())
    }

    /// Errors: the first record leaves open which field has the entries.
    pub(super) fn check_rivals(&self, reader: &Reader) -> Result<(), UnreadableList> {
        match reader.context.reading.columns.is_empty().then(|| self.rivals()).flatten() {
            Some(names) => Err(UnreadableList::Ambiguous(
                names.iter().filter_map(|it| reader.context.shown(it)).collect(),
            )),
            None => Ok(()),
        }
    }

    /// Returns the names of two fields of which either may be the attacker, while the other is the victim.
    fn rivals(&self) -> Option<[&'a str; 2]> {
        let subject =
            self.subject().filter(|role| matches!(role, Role::Target | Role::HostName | Role::Attacker))?;
        let mut taken = self.fields.iter().filter(|field| field.role == subject);
        let first = taken.next()?;
        let is_unknown = |name| Role::of(name).is_none() && !super::fields::is_innocent(name);
        let mut unknown =
            self.others.iter().filter(|(name, text)| range::is_source(text) && is_unknown(name));
        let rival = match subject {
            Role::Attacker if first.name.to_lowercase().contains("attacker") => return None,
            Role::Attacker => taken.find(|it| it.text != first.text)?.name,
            _ => unknown.next()?.0,
        };
        Some([first.name, rival])
    }

    /// Adds the indicators. `outer` has the details of the object around the record. If `is_typed`, the format has a type for
    /// every value, and an unknown one is unmatched.
    pub(super) fn add_to(&self, reader: &mut Reader, outer: &Details, is_typed: bool) {
        let Some(subject) = self.subject() else { return };
        // NetGuard adds these entries by itself.
        if reader.context.purpose == Purpose::Allow && self.says(Role::NeverBlock, true) {
            return;
        }
        reader.context.has_victims |= self.has_victim;
        let details = self.details(reader, outer);
        let mut taken: Vec<_> =
            self.fields.iter().filter(|it| it.role == subject && subject != Role::Url).collect();
        for url in
            self.fields.iter().filter(|it| it.role == Role::Url && matches!(subject, Role::Host | Role::Url))
        {
            let host =
                (url.text.len() <= MAX_LINE).then(|| value::host_of(&value::url(&value::plain(url.text))?));
            let host = host.flatten().map(|host| format!(".{host}")).unwrap_or_default();
            // A URL never lists its whole host, and a page about the indicator is none itself.
            taken.retain(|it| !host.ends_with(&format!(".{}", value::plain(it.text).to_lowercase())));
            if !taken.iter().any(|it| url.text.contains(it.text)) {
                taken.push(url);
            }
        }
        taken.dedup_by_key(|field| field.text);
        // A second client is a proxy.
        taken.truncate(if subject == Role::Attacker { 1 } else { MAX_FIELDS });
        for &&Field { role, name, text } in &taken {
            reader.context.note_column(name);
            let last = self.fields.iter().find(|field| field.role == Role::Last);
            // A prefix length is shorter than a netmask, and also works for IPv6.
            let mask = self.all(Role::Mask).min_by_key(|mask| mask.len());
            match (role, last, mask) {
                (Role::First, Some(last), _) => {
                    reader.context.note_column(last.name);
                    reader.add(&format!("{text}-{}", last.text), &details);
                }
                (_, _, Some(mask)) if range::is_source(text) && !text.contains(['/', '-']) => {
                    reader.add(&format!("{text}/{}", mask.trim_start_matches('/')), &details);
                }
                (Role::Indicator, ..) => {
                    self.add_typed(reader, text, &details, is_typed || self.has(Role::Detectable))
                }
                (Role::Url, ..) => reader.add_url(text, &details),
                (Role::Digest, ..) => reader.unmatched(text),
                _ => add_several(reader, text, &details),
            }
        }
        let known = self.fields.iter().filter(|field| !matches!(field.role, Role::Last | Role::Mask));
        for (name, text) in known.map(|field| (field.name, field.text)).chain(self.others.iter().copied()) {
            if taken.iter().all(|field| field.text != text) {
                reader.context.pass_over_field(name, text);
            }
        }
    }

    fn add_typed(&self, reader: &mut Reader, text: &str, details: &Details, is_typed: bool) {
        let known = self.all(Role::Type).min_by_key(|name| Type::of(name) == Type::Unknown);
        let Some(name) = known else { return add_several(reader, text, details) };
        // MISP joins two types and their values, as in `domain|ip` and `ip-dst|port`.
        if let Some((first, second)) = name.split_once('|').filter(|(first, _)| Type::of(first) == Type::Seen)
        {
            let seen = [first, second]
                .into_iter()
                .zip(text.split('|'))
                .filter(|(name, _)| Type::of(name) == Type::Seen);
            return seen.for_each(|(_, text)| reader.add(text, details));
        }
        match Type::of(name) {
            Type::Url => reader.add_url(text, details),
            Type::Unseen | Type::Unknown if is_typed => reader.unmatched(text),
            Type::Unseen if !range::is_source(text) => reader.unmatched(text),
            _ => add_several(reader, text, details),
        }
    }
}

/// Adds a cell, which may have several addresses or names.
fn add_several(reader: &mut Reader, text: &str, details: &Details) {
    let values = text.split([',', ';', '|', ' ', '\n']).filter(|value| !value.is_empty());
    let is_host = |text| {
        matches!(
            value::parse(text),
            Value::One(Indicator::Network(_) | Indicator::Name(_)) | Value::Unmatched
        )
    };
    if text.len() <= MAX_LINE && values.clone().count() > 1 && values.clone().all(is_host) {
        values.for_each(|value| reader.add(value, details));
    } else {
        reader.add(text, details);
    }
}
