//! Gets the consent of the person at the terminal.

use netguard_daemon::remark;
use std::io::{self, IsTerminal as _};

/// Returns whether the answer is yes. Without a terminal it is no.
pub(super) fn is_agreed(question: &str) -> io::Result<bool> {
    if !io::stdin().is_terminal() {
        return Ok(false);
    }
    remark!("{question} [y/N]");
    let mut answer = String::new();
    io::stdin().read_line(&mut answer)?;
    Ok(matches!(answer.trim().to_lowercase().as_str(), "y" | "yes"))
}
