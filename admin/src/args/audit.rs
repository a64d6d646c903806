//! Commands about the audit trail.

use clap::Subcommand;
use std::path::PathBuf;

#[derive(Debug, Subcommand)]
pub enum AuditCommand {
    /// Check that no entry was edited, removed, inserted or moved, and that the end was not cut off
    #[command(
        after_help = "Examples:\n  netguard audit verify --heads /mnt/witness/netguard-heads\n  netguard --server 10.0.0.2:7443 --stale audit verify --heads /var/log/remote/netguard.log   # the copy of one coordinator\n\nWithout --heads, a change is found only if the attacker did not recompute the hashes. The exit code is 1 if the trail was changed, or may have been."
    )]
    Verify {
        /// File with signed heads, in any format: that of `audit.heads_file`, a log of syslog, or a file of the relay; can be given
        /// several times
        #[arg(long, value_name = "FILE")]
        heads: Vec<PathBuf>,
        /// CA certificate that the cluster had before `ca rotate`, for the heads of that time; can be given several times
        #[arg(long, value_name = "FILE")]
        ca: Vec<PathBuf>,
    },
}
