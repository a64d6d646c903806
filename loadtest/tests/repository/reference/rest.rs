//! Renders the page of the REST API from the table that makes its routes, and compares its roles with those that coordinators enforce.

use super::{BLESS_COMMAND, check_page, format_cell, format_list};
use netguard_console::{
    older_routes,
    operations::{BASE, Field, Place, operations},
};
use netguard_coordinator::api::authorise::{Access, ROLE_TABLE};
use netguard_core::identity::Role;
use serde_json::Value;
use std::fmt::Write as _;

const INTRODUCTION: &str = "\
How to begin, and what holds for all operations, is in [API](../api.md). `/api/v1/openapi.json` describes the same for programs, with all
answers. *Counts as* is the number of requests, of which a token has 600 a minute.
";

const OLDER: &str = "
## Routes of older systems

Programs that were written for these systems go on working. They need an API token too, except for `/health`. Answers have the JSON of this
API.

| system | route | answer |
|---|---|---|
";

/// Returns the lowest role that may make a call.
fn lowest_role(call: &str) -> Role {
    let row = ROLE_TABLE.iter().find(|row| row.method.rsplit('/').next() == Some(call));
    match row.unwrap_or_else(|| panic!("there is no call {call}")).access {
        Access::Roles(roles) => *roles.iter().filter(|role| role.is_admin()).min().unwrap(),
        Access::Person => Role::AdminViewer,
        Access::Anyone => panic!("{call} needs no role"),
    }
}

fn describe_type(schema: &Value) -> String {
    let choices = schema["enum"].as_array().into_iter().flatten();
    let described = schema["oneOf"].as_array().into_iter().flatten().map(|choice| &choice["const"]);
    let choices: Vec<&str> = choices.chain(described).filter_map(Value::as_str).collect();
    if !choices.is_empty() {
        return format_list(choices);
    }
    match schema["type"].as_str() {
        Some("string") => "text".to_owned(),
        Some("integer") => "number".to_owned(),
        Some("boolean") => "true or false".to_owned(),
        _ => "object".to_owned(),
    }
}

fn describe_place(field: &Field) -> &'static str {
    match field.place {
        Place::Path => "path",
        Place::Query => "query",
        Place::Body => "body",
    }
}

#[test]
fn an_operation_needs_the_role_that_the_cluster_enforces() {
    for operation in operations() {
        assert_eq!(operation.row.role, lowest_role(operation.row.call), "{operation:?}");
    }
}

#[test]
fn the_page_of_the_rest_api_has_every_operation_with_its_fields() {
    let mut page = format!(
        "# REST API\n\n{INTRODUCTION}\nThis page is rendered from the code: `{BLESS_COMMAND}`.\n\n\
         | operation | request | role | counts as | what it does |\n|---|---|---|---|---|\n"
    );
    for operation in operations() {
        let row = &operation.row;
        let (name, method, path, cost) = (row.name, &row.method, row.path, row.cost);
        let role = row.role.name().trim_start_matches("admin:");
        let request = format!("`{method} {BASE}{path}`");
        writeln!(page, "| [{name}](#{name}) | {request} | {role} | {cost} | {} |", format_cell(row.summary))
            .unwrap();
    }
    for operation in operations() {
        let fields = operation.fields();
        write!(
            page,
            "\n## {}\n\n`{} {BASE}{}`",
            operation.row.name, operation.row.method, operation.row.path
        )
        .unwrap();
        if fields.is_empty() {
            page.push_str(" has no fields.\n");
            continue;
        }
        page.push_str("\n\n| field | in | type | meaning |\n|---|---|---|---|\n");
        for field in fields {
            let (place, kind) = (describe_place(&field), describe_type(&field.schema));
            let required = if field.is_required { " *Required.*" } else { "" };
            let meaning = format!("{}{required}", format_cell(&field.description));
            writeln!(page, "| `{}` | {place} | {kind} | {} |", field.name, meaning.trim()).unwrap();
        }
    }
    page.push_str(OLDER);
    for route in older_routes() {
        let answer = format_cell(&route.to_string());
        writeln!(page, "| {} | `{} {}` | {answer} |", route.system, route.method, route.path).unwrap();
    }
    check_page("rest.md", &page);
}
