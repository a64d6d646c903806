//! The options of the commands that list and count decisions.

use super::{OriginName, VerbName};
use crate::moment::parse_seconds;
use clap::{Args, ValueEnum, builder::PossibleValuesParser};
use netguard_core::kind::Category;
use netguard_proto::{report::Past, v1::Selection};

/// Selects the decisions that match every option given.
#[derive(Debug, Clone, Args)]
pub struct SelectionArgs {
    /// Only sources that overlap this address or prefix
    #[arg(long, value_name = "ADDRESS")]
    pub source: Option<String>,
    /// Only decisions with evidence of this detection, such as port_scan
    #[arg(long)]
    pub kind: Option<String>,
    /// Only this group of detections
    #[arg(long, value_parser = PossibleValuesParser::new(Category::ALL.map(Category::name)))]
    pub category: Option<String>,
    /// Only sources in this country, such as NL
    #[arg(long, value_parser = parse_country, value_name = "CODE")]
    pub country: Option<String>,
    /// Only sources in this autonomous system, such as 64500
    #[arg(long, value_parser = parse_asn, value_name = "NUMBER")]
    pub asn: Option<u32>,
    /// Only attacks on this host
    #[arg(long, value_name = "NAME")]
    pub host: Option<String>,
    /// Only attacks on this service, such as ssh or tcp/8081
    #[arg(long, value_name = "NAME")]
    pub service: Option<String>,
    /// Leave out simulated decisions
    #[arg(long)]
    pub enforced: bool,
    /// Only simulated decisions
    #[arg(long, conflicts_with = "enforced")]
    pub simulated: bool,
}

#[derive(Debug, Clone, Args)]
pub struct BlocklistArgs {
    /// Only decisions that overlap this address or prefix
    pub prefix: Option<String>,
    /// List the decisions made since then, also those that have ended: a duration such as 7d, a date, or a time (UTC without a zone)
    #[arg(long, value_parser = parse_past, value_name = "WHEN")]
    pub since: Option<Past>,
    /// With --since: only those made before then
    #[arg(long, value_parser = parse_past, value_name = "WHEN", requires = "since")]
    pub until: Option<Past>,
    /// Only decisions with this verb
    #[arg(long, value_enum)]
    pub verb: Option<VerbName>,
    /// Only decisions from this origin
    #[arg(long, value_enum)]
    pub origin: Option<OriginName>,
    /// Only decisions in which all these words occur, in any case: in the target, reasons, detections, service, network, sensors or id
    #[arg(long, default_value = "", value_name = "WORDS")]
    pub search: String,
    /// Only decisions with evidence of this sensor
    #[arg(long, default_value = "", value_name = "ID")]
    pub sensor: String,
    #[command(flatten)]
    pub only: SelectionArgs,
    /// Print only the number of decisions
    #[arg(long)]
    pub count: bool,
    /// Maximum number of decisions to show; 0 for all
    #[arg(long, default_value_t = 10_000)]
    pub limit: usize,
    /// Include every write that was acknowledged before, even if that takes longer
    #[arg(long)]
    pub linearizable: bool,
}

#[derive(Debug, Clone, Args)]
pub struct ReportArgs {
    /// Beginning of the period: a duration such as 7d, a date, or a time (UTC without a zone) [default: 24h before its end]
    #[arg(long, value_parser = parse_past, value_name = "WHEN")]
    pub since: Option<Past>,
    /// End of the period, written like --since [default: now]
    #[arg(long, value_parser = parse_past, value_name = "WHEN")]
    pub until: Option<Past>,
    /// Number of rows of each ranking
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub top: u32,
    /// Length of a step of the series, such as 1h or 1d [default: what suits the period]
    #[arg(long, value_parser = parse_seconds, value_name = "DURATION")]
    pub step: Option<u64>,
    /// Only the sources of this campaign, by default for 30d
    #[arg(long, value_name = "ID")]
    pub campaign: Option<String>,
    /// Form of the text; for programs, use `-o json` instead
    #[arg(long, value_enum, default_value = "text")]
    pub format: ReportFormat,
    #[command(flatten)]
    pub only: SelectionArgs,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum ReportFormat {
    Text,
    Markdown,
    /// A bundle of STIX 2.1 with the campaigns and techniques
    Stix,
}

impl From<SelectionArgs> for Selection {
    fn from(only: SelectionArgs) -> Self {
        Self {
            source: only.source.unwrap_or_default(),
            kind: only.kind.unwrap_or_default(),
            category: only.category.unwrap_or_default(),
            country: only.country.unwrap_or_default(),
            asn: only.asn.unwrap_or_default(),
            host: only.host.unwrap_or_default(),
            service: only.service.unwrap_or_default().to_ascii_lowercase(),
            simulated: (only.simulated || only.enforced).then_some(only.simulated),
        }
    }
}

pub(super) fn parse_past(text: &str) -> Result<Past, &'static str> {
    parse_seconds(text).map(Past::SecondsAgo).or_else(|_| Past::parse_time(text))
}

fn parse_country(text: &str) -> Result<String, &'static str> {
    let is_code = text.len() == 2 && text.bytes().all(|byte| byte.is_ascii_alphanumeric());
    is_code.then(|| text.to_ascii_uppercase()).ok_or("write the two letters of a country, such as NL")
}

fn parse_asn(text: &str) -> Result<u32, &'static str> {
    let number = text.to_ascii_uppercase().trim_start_matches("AS").parse::<u32>().ok();
    number.filter(|number| *number > 0).ok_or("write it like 64500 or AS64500")
}
