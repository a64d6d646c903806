"""Reads Parquet files of events with DuckDB, PyArrow and PySpark, which have to agree, also if older files have fewer columns.

Prints the number of copies of each event, by its id."""

import json
import os
import pathlib
import shutil
import sys

import duckdb
import pyarrow.compute
import pyarrow.dataset
import pyarrow.parquet

# Columns that a file of an earlier version lacks.
ADDED_LATER = ["community_id", "trace_id"]


def with_duckdb(directory):
    files = f"read_parquet('{directory}/events/*/*.parquet', union_by_name = true)"
    return duckdb.sql(f'SELECT count(*), count(DISTINCT id), sum(score), sum(log_index), max(epoch_us("at")) FROM {files}').fetchall()[0]


def with_pyarrow(directory):
    files = sorted(map(str, pathlib.Path(directory, "events").glob("*/*.parquet")))
    schemas = [pyarrow.parquet.read_schema(file) for file in files]
    table = pyarrow.dataset.dataset(files, schema=pyarrow.unify_schemas(schemas)).to_table()
    compute = pyarrow.compute
    latest = compute.max(table["at"].cast("int64")).as_py()
    return (table.num_rows, compute.count_distinct(table["id"]).as_py(), *(compute.sum(table[name]).as_py() for name in ("score", "log_index")), latest)


def with_pyspark(directory):
    from pyspark.sql import SparkSession

    session = SparkSession.builder.master("local[1]").config("spark.ui.enabled", "false").config("spark.ui.showConsoleProgress", "false").config("spark.driver.bindAddress", "127.0.0.1")
    session = session.config("spark.driver.host", "127.0.0.1").config("spark.sql.session.timeZone", "UTC")
    # For a few thousand rows, one task is enough, and optimising compilers are not worth their time.
    session = session.config("spark.sql.shuffle.partitions", "1").config("spark.sql.codegen.wholeStage", "false")
    session = session.config("spark.driver.extraJavaOptions", "-XX:+UseSerialGC -XX:TieredStopAtLevel=1").getOrCreate()
    session.read.option("mergeSchema", "true").parquet(f"{directory}/events").createOrReplaceTempView("events")
    query = "SELECT count(*), count(DISTINCT id), sum(score), sum(log_index), max(unix_micros(at)) FROM events"
    return tuple(session.sql(query).first())


def compare(directory):
    results = {reader.__name__: [None if value is None else int(value) for value in reader(directory)] for reader in (with_duckdb, with_pyarrow, with_pyspark)}
    if len(set(map(str, results.values()))) != 1:
        sys.exit(f"the readers disagree about {directory}: {results}")


def copy_files(directory, to):
    """Copies the complete files, since the relay adds others while the readers work."""
    shutil.rmtree(to, ignore_errors=True)
    for file in sorted(pathlib.Path(directory, "events").glob("*/*.parquet")):
        copy = to / file.relative_to(directory)
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(file, copy)
        yield copy


def main(written, own):
    directory, mixed = pathlib.Path(own, "copy"), pathlib.Path(own, "two-versions")
    if not list(copy_files(written, directory)):
        print("{}")
        return
    os.environ["SPARK_LOCAL_IP"] = "127.0.0.1"
    # Spark creates a directory in the current one.
    os.chdir(own)
    compare(directory)
    # The same files, of which the first one is of an earlier version.
    first = list(copy_files(directory, mixed))[0]
    table = pyarrow.parquet.ParquetFile(first).read()
    # The default is Snappy, whose library Spark cannot load once `make image` has installed musl.
    pyarrow.parquet.write_table(table.drop_columns(ADDED_LATER), first, compression="zstd")
    compare(mixed)
    ids = duckdb.sql(f"SELECT id, count(*) FROM read_parquet('{directory}/events/*/*.parquet', union_by_name = true) GROUP BY id").fetchall()
    print(json.dumps(dict(ids)))


main(*sys.argv[1:])
