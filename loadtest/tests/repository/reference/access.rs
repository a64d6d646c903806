//! Renders the page of permissions from the role table that coordinators enforce.

use super::{BLESS_COMMAND, check_page};
use netguard_coordinator::api::authorise::{Access, ROLE_TABLE};
use netguard_core::identity::Role;
use std::fmt::Write as _;

const INTRODUCTION: &str = "\
Each certificate contains one role, which determines the permitted calls. A call without a row in this table is refused. *anyone*
means that the call needs a join token instead of a role. A console may also make each call that the role of the person includes for whom it
calls; *for a person* marks those that need one, whatever the role. The roles are explained in [security](security.md#roles).
";

#[test]
fn the_page_of_permissions_matches_the_role_table() {
    let roles: Vec<_> = Role::ALL.iter().map(|role| format!("`{}`", role.name())).collect();
    let mut page = format!(
        "# Permissions\n\n{INTRODUCTION}\nThis page is rendered from the role table: `{BLESS_COMMAND}`.\n\n"
    );
    writeln!(page, "| call | {} |", roles.join(" | ")).unwrap();
    writeln!(page, "|---|{}", "---|".repeat(roles.len())).unwrap();
    for row in ROLE_TABLE {
        let permission = |role: &Role| match row.access {
            Access::Anyone => "anyone",
            Access::Roles(roles) if roles.contains(role) => "yes",
            Access::Person if *role == Role::Console => "for a person",
            Access::Roles(_) | Access::Person => "",
        };
        let cells: Vec<_> = Role::ALL.iter().map(permission).collect();
        let call = row.method.trim_start_matches("/netguard.").replace('/', " ");
        writeln!(page, "| {call} | {} |", cells.join(" | ")).unwrap();
    }
    check_page("access.md", &page);
}
