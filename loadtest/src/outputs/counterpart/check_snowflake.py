"""Parses the statements for Snowflake with sqlglot, and runs their table and view in DuckDB, with each file loaded twice."""

import pathlib
import sys

import duckdb
import sqlglot
from sqlglot import exp

table, stage, copy, view = sqlglot.parse(pathlib.Path(sys.argv[1]).read_text(), read="snowflake")
if not (isinstance(table, exp.Create) and isinstance(stage, exp.Create) and isinstance(copy, exp.Copy) and view):
    sys.exit("sqlglot does not understand a statement")
for column in table.find_all(exp.ColumnDef):
    # DuckDB has no arrays without a type.
    if column.args["kind"].is_type("array"):
        column.set("kind", exp.DataType.build("array<text>"))
duckdb.sql(table.sql("duckdb"))
duckdb.sql(view.sql("duckdb"))
files = f"read_parquet('{sys.argv[2]}/events/*/*.parquet', hive_partitioning = false)"
for _ in range(2):
    duckdb.sql(f"INSERT INTO {copy.this.name} BY NAME SELECT * FROM {files}")
if duckdb.sql("SELECT count(*) FROM netguard_events").fetchall() != duckdb.sql(f"SELECT count(DISTINCT id) FROM {files}").fetchall():
    sys.exit("the view has other events than the files")
