//! Commands about the certificate authorities.

use clap::Subcommand;

#[derive(Debug, Subcommand)]
pub enum AuthorityCommand {
    /// Replace both authorities while everybody stays connected
    #[command(
        after_help = "The cluster does it by itself, also after a crash: coordinators get the new keys, all agents and admins renew, and then the old authorities are withdrawn. Connected agents renew at once, and an admin with `ca status`. That command also shows the progress.\n\nIf there are bouncers, give them the certificates that `ca show` prints, and then use --finish."
    )]
    Rotate {
        /// Withdraw the old authorities now, when all have renewed
        #[arg(long)]
        finish: bool,
        /// With --finish: even if some have not renewed, who then have to enrol again. Without it: begin again with new keys, if not all
        /// coordinators have the others yet
        #[arg(long)]
        force: bool,
    },
    /// Show whether the authorities are being replaced, and who has not renewed yet
    Status,
    /// Print the CA certificates that clients of the cluster have to trust
    Show,
}
