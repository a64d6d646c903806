//! The contents of a coordinator's ledger as `netguard-admin` lists them, to compare coordinators with each
//! other and with earlier listings.

use crate::{
    fleet::{Binaries, coordinators::agents_address, path_to_string},
    world::{World, namespace::Namespace},
};
use anyhow::{Context, bail};
use netguard_proto::v1;
use serde_json::{Map, Value};
use std::{
    net::Ipv4Addr,
    time::{Duration, Instant},
};

/// Commands of `netguard-admin -o json`, the field of their output that contains the rows, and the field that
/// identifies a row.
const LISTS: [(&str, &str, &str); 9] = [
    ("blocklist --limit 1000000", "decisions", "id"),
    ("allowlist list", "entries", "prefix"),
    ("token list", "tokens", "id"),
    ("sensors", "sensors", "id"),
    ("responders", "responders", "id"),
    ("bouncers list", "bouncers", "name"),
    ("rollouts", "rollouts", "id"),
    ("policy history", "versions", "version"),
    ("audit --last 1000000", "entries", "number"),
];
/// Fields with current observations, which the ledger does not store.
const VOLATILE_FIELDS: [&str; 26] = [
    "packets",
    "bytes",
    "connected",
    "version",
    "address",
    "coordinator",
    "last_seen",
    "last_seen_us",
    "quarantined_until",
    "quarantined_until_us",
    "quarantined_for",
    "acknowledged",
    "losses",
    "conditions",
    "backend",
    "entries",
    "effective_revision",
    "effective_at",
    "effective_at_us",
    "digest_equal",
    "probe",
    "probe_why",
    "probed_at",
    "not_effective",
    "reads_models",
    "services",
];
/// Time limit until all coordinators have applied every acknowledged command.
const AGREEMENT_TIMEOUT: Duration = Duration::from_secs(60);

/// The rows of each list.
pub(super) type Listing = Map<String, Value>;

/// Reads the lists of one coordinator with the `netguard-admin` of these programs.
pub(super) fn read(world: &World, coordinator: &Namespace, programs: &Binaries) -> anyhow::Result<Listing> {
    let (program, owner) =
        (programs.path("netguard-admin")?, path_to_string(&world.scratch().join("owner"))?);
    let server = agents_address(coordinator);
    let mut listing = Listing::new();
    for (command, rows, key) in LISTS {
        let mut arguments = vec!["--server", &server, "--identity", &owner, "-o", "json"];
        arguments.extend(command.split(' '));
        let output: Value = serde_json::from_str(&world.control.run(&program, &arguments)?)
            .with_context(|| format!("`netguard-admin {command}` printed no JSON"))?;
        let mut rows_found = output.get(rows).and_then(Value::as_array).cloned().unwrap_or_default();
        for row in rows_found.iter_mut().filter_map(Value::as_object_mut) {
            // The version of a policy identifies it, so this field is kept.
            row.retain(|name, _| {
                name == key || name != "reports" && !VOLATILE_FIELDS.contains(&name.as_str())
            });
        }
        listing.insert(command.to_owned(), rows_found.into());
    }
    Ok(listing)
}

/// Waits until all coordinators have the same contents, and returns them. Nothing may be written meanwhile.
pub(super) async fn wait_for_agreement(world: &World, programs: &Binaries) -> anyhow::Result<Listing> {
    let deadline = Instant::now() + AGREEMENT_TIMEOUT;
    loop {
        let listings = world.coordinators.iter().map(|coordinator| read(world, coordinator, programs));
        let listings: Vec<_> = listings.collect::<anyhow::Result<_>>()?;
        let first = listings.first().context("the world has no coordinators")?;
        let difference = listings
            .iter()
            .find_map(|other| first_missing_row(first, other).or_else(|| first_missing_row(other, first)));
        match difference {
            None => return Ok(first.clone()),
            Some(row) if Instant::now() >= deadline => {
                bail!("the coordinators still differ after {AGREEMENT_TIMEOUT:?}: {row}")
            }
            Some(_) => tokio::time::sleep(Duration::from_millis(200)).await,
        }
    }
}

/// Returns the first row of `one` that is missing in `other` or has different values there. Additional fields
/// in `other` are allowed.
pub(super) fn first_missing_row(one: &Listing, other: &Listing) -> Option<String> {
    one.iter().find_map(|(list, rows)| {
        let others = other.get(list).and_then(Value::as_array);
        let is_present = |row: &Value| {
            others.is_some_and(|others| others.iter().any(|other| has_all_fields_of(row, other)))
        };
        let missing_row = rows.as_array()?.iter().find(|row| !is_present(row))?;
        Some(format!("{list}: {missing_row}"))
    })
}

/// Returns the address of a decision about a single IPv4 source, as `netguard-admin` prints it.
pub(super) fn source_address(decision: &v1::Decision) -> Option<String> {
    let Some(v1::target::Of::Source(prefix)) = decision.target.as_ref()?.of.as_ref() else { return None };
    let address: [u8; 4] = prefix.address.as_slice().try_into().ok()?;
    (prefix.length == 32).then(|| Ipv4Addr::from(address).to_string())
}

fn has_all_fields_of(row: &Value, other: &Value) -> bool {
    match (row.as_object(), other.as_object()) {
        (Some(row), Some(other)) => row.iter().all(|(name, value)| other.get(name) == Some(value)),
        _ => row == other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn missing_and_changed_rows_are_found_and_additional_fields_are_allowed() {
        let listing = |rows: Value| Listing::from_iter([("audit".to_owned(), rows)]);
        let before = listing(json!([{"number": 1, "actor": "a"}, {"number": 2, "actor": "b"}]));
        let more = listing(
            json!([{"number": 2, "actor": "b", "new": 3}, {"number": 1, "actor": "a"}, {"number": 3}]),
        );
        assert_eq!(first_missing_row(&before, &more), None);
        let changed = listing(json!([{"number": 1, "actor": "a"}, {"number": 2, "actor": "c"}]));
        assert_eq!(first_missing_row(&before, &changed).unwrap(), r#"audit: {"actor":"b","number":2}"#);
        assert!(first_missing_row(&before, &Listing::new()).is_some());
    }
}
