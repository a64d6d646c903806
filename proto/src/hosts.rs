//! Selects pages of hosts.

mod filter;
mod obstacle;
mod row;
mod service_counts;

pub use filter::{InvalidQuery, STATES};
pub use row::{Gap, Row};

use crate::v1::{HostPage, HostQuery};
use filter::Filter;
use std::collections::{BTreeSet, HashMap};

/// The most hosts that people are shown one by one. Larger fleets get pages and sums.
pub const SMALL_FLEET: u32 = 100;
/// Separates the sort key from the name in `next_page`. No name contains it.
const SEPARATOR: char = '~';

/// Returns the agents of the hosts on a page, in its order.
pub fn select<'a>(
    mut rows: Vec<Row<'a>>,
    query: &HostQuery,
) -> Result<(Vec<Row<'a>>, HostPage), InvalidQuery> {
    let filter = Filter::new(query)?;
    rows.retain(|row| !(query.without_revoked && row.is_revoked));
    rows.sort_by_key(|row| row.id);
    let (mut page, mut found) = (HostPage::default(), Vec::new());
    for host in rows.chunk_by(|a, b| a.id == b.id) {
        page.count(host);
        if let Some(first) = host.first().filter(|_| filter.matches(host)) {
            page.total += 1;
            page.names.extend(query.with_names.then(|| first.id.to_owned()));
            found.push((String::new(), first.id, host));
        }
    }
    let limit = query.limit.map_or(usize::MAX, |limit| limit as usize);
    if limit == 0 {
        return Ok((Vec::new(), page));
    }
    let is_whole = found.len() <= limit && query.page.is_empty();
    let ranks: HashMap<&str, usize> = query.ranking.iter().map(String::as_str).zip(0..).collect();
    for (key, name, host) in &mut found {
        *key = match query.order.as_str() {
            "" if is_whole => String::new(),
            "name" => (*name).to_owned(),
            "version" => {
                Vec::from_iter(BTreeSet::from_iter(host.iter().map(|row| row.live.version.as_str()))).concat()
            }
            "ranking" => format!("{:05}", ranks.get(name).unwrap_or(&query.ranking.len())),
            _ => host.iter().map(Row::rank).min().unwrap_or_default().to_string(),
        };
    }
    // Hosts with equal keys stay in the order of their names.
    let compare = |a: &str, b: &str| if query.descending { b.cmp(a) } else { a.cmp(b) };
    found.sort_by(|a, b| compare(&a.0, &b.0));
    // A page begins with the name of its order, or with a digit in the order of states.
    let order = match query.order.as_str() {
        "" | "state" => String::new(),
        order => format!("{order}."),
    };
    if !query.page.is_empty() {
        let (last_key, last_name) = query
            .page
            .strip_prefix(&order)
            .and_then(|page| page.rsplit_once(SEPARATOR))
            .filter(|(key, _)| !order.is_empty() || key.parse::<u8>().is_ok())
            .ok_or(InvalidQuery::Page)?;
        found.retain(|(key, name, _)| compare(key, last_key).then(name.cmp(&last_name)).is_gt());
    }
    let following = found.get(query.skip as usize..).unwrap_or_default();
    if let Some([(key, name, _), _, ..]) = following.get(limit - 1..) {
        page.next_page = format!("{order}{key}{SEPARATOR}{name}");
    }
    Ok((following.iter().take(limit).flat_map(|(.., host)| *host).copied().collect(), page))
}

impl HostPage {
    fn count(&mut self, host: &[Row<'_>]) {
        let gaps = || host.iter().filter_map(Row::gap);
        let worst = gaps().min();
        self.hosts += 1;
        let suspected = host.iter().find(|row| row.is_suspected).map(|row| row.id.to_owned());
        self.attention += u32::from(host.iter().any(Row::needs_attention));
        self.suspected.extend(suspected);
        self.services.get_or_insert_default().add_host(host);
        self.missing += u32::from(gaps().any(|gap| gap != Gap::Impaired));
        let unprotected = host.iter().any(Row::has_unprotected_service).then_some("unprotected");
        let behind = host.iter().any(|row| row.is_behind).then_some("behind");
        if let Some(state) = worst.map(Gap::name).or(unprotected).or(behind) {
            *self.states.entry(state.to_owned()).or_default() += 1;
        }
        for row in host.iter().filter(|row| row.role == "responder" && !row.is_revoked && !row.is_gone) {
            self.responders += 1;
            if row.live.connected {
                *self.revisions.entry(row.revision).or_default() += 1;
            }
        }
    }

    /// Returns the number of connected responders that enforce everything up to `revision`.
    #[must_use]
    pub fn enforcing(&self, revision: u64) -> usize {
        self.revisions.iter().filter(|(own, _)| **own >= revision).map(|(_, count)| *count as usize).sum()
    }

    /// Returns the states that are exceptions, each with its number of hosts, the worst first.
    pub fn exceptions(&self) -> impl Iterator<Item = (&'static str, u32)> {
        STATES.into_iter().filter_map(|state| Some((state, *self.states.get(state)?)))
    }
}

/// Parses `KEY=VALUE`, or `KEY-`, whose empty value removes the label.
///
/// Errors: it has neither form.
pub fn parse_label(text: &str) -> Result<(String, String), String> {
    let pair = text.split_once('=').or_else(|| Some((text.strip_suffix('-')?, "")));
    pair.map(|(key, value)| (key.to_owned(), value.to_owned()))
        .ok_or_else(|| "write KEY=VALUE, or KEY- to remove a label".to_owned())
}
