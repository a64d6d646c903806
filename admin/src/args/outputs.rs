//! Commands that manage the outputs of the relay.

use crate::moment::parse_seconds;
use clap::Subcommand;

#[derive(Debug, Clone, Subcommand)]
pub enum OutputCommand {
    /// List all with what they do (the default without a subcommand)
    List,
    /// List the events that the target of an output refused, with the reasons
    Refused {
        /// Name of the output, as `list` shows it
        name: String,
    },
    /// Send the refused events of an output again, after the reason was corrected
    Retry {
        /// Name of the output, as `list` shows it
        name: String,
    },
    /// Remove the refused events of an output from the list, if its target will never accept them
    Forget {
        /// Name of the output, as `list` shows it
        name: String,
    },
    /// Send one marked event to an output, and show the answer of its target
    Test {
        /// Name of the output, as `list` shows it
        name: String,
    },
    /// Send all events since a time to an output again, for instance to fill a new target
    #[command(
        after_help = "Example:\n  netguard outputs replay search --since 2d\n\nAn event has the same id each time, so targets can recognise one that they got before. New events follow after the old ones."
    )]
    Replay {
        /// Name of the output, as `list` shows it
        name: String,
        /// How far back to begin
        #[arg(long, value_parser = parse_seconds, value_name = "DURATION")]
        since: u64,
    },
}
