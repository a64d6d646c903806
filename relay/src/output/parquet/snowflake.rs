//! Renders the statements for Snowflake from the columns of the files.

use crate::format::row::{COLUMNS, Column};

#[test]
fn the_table_for_snowflake_has_the_columns_of_the_files() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../packaging/snowflake.sql");
    let columns = COLUMNS.iter().map(|(name, column)| {
        let kind = match column {
            Column::Text(_) => "VARCHAR",
            Column::Time(_) => "TIMESTAMP_LTZ(6)",
            Column::Integer(_) => "BIGINT",
            Column::Flag(_) => "BOOLEAN",
            Column::Texts(_) => "ARRAY",
        };
        format!("  \"{}\" {kind}", name.to_uppercase())
    });
    let shipped = std::fs::read_to_string(path).unwrap();
    let (before, after) = (shipped.split_once("(\n").unwrap().0, shipped.split_once("\n);").unwrap().1);
    let rendered = format!("{before}(\n{}\n);{after}", columns.collect::<Vec<_>>().join(",\n"));
    match std::env::var_os("NETGUARD_BLESS") {
        Some(_) => std::fs::write(path, rendered).unwrap(),
        None => assert_eq!(shipped, rendered, "run this test with NETGUARD_BLESS=1"),
    }
}
