//! The rule pack that replaces a jail.

use crate::{
    filter::Filter,
    parser::{Parser, in_state},
    sources::Sources,
};
use anyhow::{Result, bail};
use netguard_core::content::Bundle;
use netguard_rules::logs::LogPack;
use serde::Serialize;
use serde_json::json;

/// Most characters of a jail's name in that of its pack.
const MAX_NAME: usize = 40;
const SCENARIO: &str = "failures";

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Pack {
    pub name: String,
    pub jail: String,
    pub maxretry: u64,
    pub findtime_seconds: u64,
    /// The path and the text of each file.
    #[serde(skip)]
    pub files: Vec<(&'static str, String)>,
}

impl Pack {
    /// Errors: why the filter cannot be converted.
    pub(crate) fn new(
        jail: &str,
        (maxretry, findtime_seconds): (u64, u64),
        filter: &Filter,
        sources: &Sources,
        notes: &mut Vec<String>,
    ) -> Result<Self> {
        let plain =
            jail.chars().map(|c| if c.is_ascii_alphanumeric() { c.to_ascii_lowercase() } else { '-' });
        let name = format!("fail2ban-{}", plain.take(MAX_NAME).collect::<String>());
        let field = name.replace('-', "_");
        let Parser { definitions, mut nodes } = Parser::new(filter, sources, notes)?;
        let address = "evt.Parsed.jail_address";
        nodes.push(json!({ "statics": [{ "parsed": field, "value": "-" }] }));
        nodes.push(json!({
            "filter": format!("{} && IsIP({address})", in_state("matched")),
            "nodes": [{ "filter": "evt.Meta.source_ip == ''", "statics": [{ "meta": "source_ip", "expression": address }] },
                { "statics": [{ "parsed": field, "expression": address }] }],
        }));
        let parser = |onsuccess: &str| {
            json!({
                "name": format!("{name}/filter"),
                "filter": format!("evt.Parsed.{field} == '' && ({})", sources.condition()),
                "onsuccess": onsuccess,
                "pattern_syntax": definitions,
                "nodes": [{ "nodes": nodes }],
            })
        };
        let scenario = json!({
            "type": if maxretry > 1 { "leaky" } else { "trigger" },
            "name": SCENARIO,
            "description": format!("A source exceeds the limit of the jail {jail}."),
            // A built-in reader or another parser may have found another source, which must not be blamed.
            "filter": format!("evt.Parsed.{field} != '' && evt.Parsed.{field} == evt.Meta.source_ip"),
            "groupby": "evt.Meta.source_ip",
            "capacity": maxretry - 1,
            "leakspeed": format!("{}ms", findtime_seconds.saturating_mul(1_000).div_ceil(maxretry)),
            "labels": { "remediation": true },
        });
        let files = vec![
            ("parsers/s01-parse/filter.yaml", serde_norway::to_string(&parser("next_stage"))?),
            // The first parser that matches ends that stage, but every jail has to see the line.
            ("parsers/s02-all-jails/filter.yaml", serde_norway::to_string(&parser("continue"))?),
            ("scenarios/failures.yaml", serde_norway::to_string(&scenario)?),
        ];
        let pack = Self { name, jail: jail.to_owned(), maxretry, findtime_seconds, files };
        pack.compile()?;
        Ok(pack)
    }

    /// Returns the name of its scenario in the policy.
    pub(crate) fn kind(&self) -> String {
        format!("{}/{SCENARIO}", self.name)
    }

    /// Reads the pack as sensors do.
    ///
    /// Errors: they would not use all of it.
    pub fn compile(&self) -> Result<LogPack> {
        let mut bundle = Bundle::default();
        self.files.iter().try_for_each(|(path, text)| bundle.insert(path, text.clone().into_bytes()))?;
        let pack = LogPack::parse(&self.name, &bundle)?;
        if let Some(problem) = pack.problems().iter().find(|problem| problem.is_off) {
            bail!("sensors would refuse its pack: {}", problem.what);
        }
        Ok(pack)
    }
}
