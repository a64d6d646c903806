//! Gets an answer from the person at the terminal.

use netguard_daemon::remark;
use std::io::{self, IsTerminal as _};

/// Returns the answer in lower case. Without a terminal it is empty.
pub(super) fn answer(question: &str) -> io::Result<String> {
    let mut answer = String::new();
    if io::stdin().is_terminal() {
        remark!("{question}");
        io::stdin().read_line(&mut answer)?;
    }
    Ok(answer.trim().to_lowercase())
}

/// Returns whether the answer is yes.
pub(super) fn is_agreed(question: &str) -> io::Result<bool> {
    Ok(matches!(answer(&format!("{question} [y/N]"))?.as_str(), "y" | "yes"))
}
