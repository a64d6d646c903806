//! Commands about the capture of sensors. An empty name, as of a variable that is not set, never stands for all sensors.

use crate::moment::parse_seconds;
use clap::{Args, Subcommand, builder::NonEmptyStringValueParser};
use std::path::PathBuf;

#[derive(Debug, Subcommand)]
pub enum CaptureCommand {
    /// List the sensors that are paused (the default without a subcommand)
    List,
    /// Pause the capture of packets, so that attacks in them are not detected. Logs are still read
    #[command(after_help = "Example:\n  netguard capture stop web-1 --for 2h --reason 'load test'")]
    Stop {
        /// Its name, as `sensors` shows it [default: all sensors]
        #[arg(value_parser = NonEmptyStringValueParser::new())]
        sensor: Option<String>,
        /// When the pause ends by itself, at most 1d
        #[arg(long = "for", value_parser = parse_seconds, value_name = "DURATION", default_value = "1h")]
        period: u64,
        /// Reason, for the record
        #[arg(long)]
        reason: Option<String>,
    },
    /// End a pause
    Start {
        /// Its name, as `capture list` shows it [default: all sensors]
        #[arg(value_parser = NonEmptyStringValueParser::new())]
        sensor: Option<String>,
    },
    /// Fetch packets as pcapng, from a sensor whose own settings allow it. Ctrl-C keeps those that have arrived
    #[command(
        after_help = "Example:\n  netguard capture save web-1 --filter 'tcp port 443' --for 30s web-1.pcapng"
    )]
    Save(SaveArgs),
}

#[derive(Debug, Args)]
pub struct SaveArgs {
    /// Its name, as `sensors` shows it
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    pub sensor: String,
    /// A new file, which only you can read, or - for a pipe
    pub file: PathBuf,
    /// Only packets that match, in the syntax of the setting `capture.filter` [default: all that the sensor captures]
    #[arg(long, value_name = "EXPRESSION")]
    pub filter: Option<String>,
    /// How long, at most 5m
    #[arg(long = "for", value_parser = parse_seconds, value_name = "DURATION", default_value = "30s")]
    pub period: u64,
    /// The size at which the file ends, at most 64MiB
    #[arg(long, value_parser = parse_size, value_name = "SIZE", default_value = "16MiB")]
    pub max_size: u32,
}

/// Parses a number of bytes. The coordinator checks the upper limit.
fn parse_size(text: &str) -> Result<u32, &'static str> {
    const EXAMPLE: &str = "write it like 500KiB or 16MiB";
    let (number, unit) = text.split_at(text.find(|it: char| !it.is_ascii_digit()).unwrap_or(text.len()));
    let unit = match unit.trim().to_lowercase().as_str() {
        "" | "b" => 1,
        "kb" => 1_000,
        "k" | "kib" => 1 << 10,
        "mb" => 1_000_000,
        "m" | "mib" => 1 << 20,
        "g" | "gb" | "gib" => 1 << 30,
        _ => return Err(EXAMPLE),
    };
    number
        .parse::<u32>()
        .ok()
        .filter(|number| *number > 0)
        .map(|number| number.saturating_mul(unit))
        .ok_or(EXAMPLE)
}
