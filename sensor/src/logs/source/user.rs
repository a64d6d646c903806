//! Finds the names of users.

use netguard_daemon::host::name_of_user;

/// Returns the name of the user that runs this process, or its number.
pub(in crate::logs) fn user_name() -> String {
    name_of_user(rustix::process::geteuid().as_raw())
}
