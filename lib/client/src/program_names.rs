//! Names commands as the reader of a message can type them.
//!
//! Messages are written for the package, which has a program for each role. A person who has started `netguard` may have only that file.

use std::{borrow::Cow, env, path::Path, sync::LazyLock};

/// The programs besides `netguard-admin`, by their names without `netguard-`.
const ROLES: [&str; 6] = ["console", "coordinator", "decoy", "relay", "responder", "sensor"];
/// The commands of the responder that `netguard` has itself.
const EMERGENCY_COMMANDS: [&str; 2] = ["panic", "resume"];

static IS_STARTED_AS_NETGUARD: LazyLock<bool> =
    LazyLock::new(|| env::args_os().next().is_some_and(|program| Path::new(&program).ends_with("netguard")));

/// Returns a text for people with the commands of the program that runs. JSON and exported data must not pass through it.
#[must_use]
pub fn for_reader(text: &str) -> Cow<'_, str> {
    if *IS_STARTED_AS_NETGUARD && text.contains("netguard-") {
        for_netguard(text).into()
    } else {
        text.into()
    }
}

/// Returns a text with the commands of `netguard`. Only the name of a role after a backtick is a command, since units have such names too.
#[must_use]
pub fn for_netguard(text: &str) -> String {
    let mut text = text.replace("netguard-admin ", "netguard ");
    for command in EMERGENCY_COMMANDS {
        text = text.replace(&format!("netguard-responder {command}"), &format!("netguard {command}"));
    }
    for role in ROLES {
        text = text.replace(&format!("`netguard-{role} "), &format!("`netguard {role} "));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_are_renamed_and_units_and_files_are_not() {
        for (written, typed) in [
            ("see `netguard-admin feeds show a`", "see `netguard feeds show a`"),
            ("run `netguard-responder resume` there", "run `netguard resume` there"),
            ("`netguard-sensor logs explain FILE`", "`netguard sensor logs explain FILE`"),
        ] {
            assert_eq!(for_netguard(written), typed);
        }
        let others = "`journalctl -u netguard-sensor -n 5`, start `netguard-relay`, /etc/netguard-admin.conf";
        assert_eq!(for_netguard(others), others);
    }
}
