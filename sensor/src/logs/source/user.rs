//! Finds the names of users.

use std::fs;

/// Returns the name of the user that runs this process, or its number.
pub(in crate::logs) fn user_name() -> String {
    name_of_user(rustix::process::geteuid().as_raw())
}

/// Returns the name of a user, or its number.
pub(in crate::logs) fn name_of_user(id: u32) -> String {
    let id = id.to_string();
    let users = fs::read_to_string("/etc/passwd").unwrap_or_default();
    let name = users.lines().find_map(|line| {
        let mut fields = line.split(':');
        let name = fields.next()?;
        (fields.nth(1)? == id).then(|| name.to_owned())
    });
    name.unwrap_or(id)
}
