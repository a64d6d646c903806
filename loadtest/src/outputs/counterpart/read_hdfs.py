"""Lets Spark count the copies of each event in HDFS. An incomplete file would make it fail."""

import json
import os
import sys

from pyspark.sql import SparkSession

os.environ["SPARK_LOCAL_IP"] = "127.0.0.1"
os.chdir(sys.argv[1])
builder = SparkSession.builder.master("local[1]").config("spark.ui.enabled", "false")
# The relay removes a file when a longer one replaces it.
session = builder.config("spark.sql.files.ignoreMissingFiles", "true").getOrCreate()
events = session.read.parquet("hdfs://127.0.0.1:8020/lake/events")
print(json.dumps({row["id"]: row["count"] for row in events.groupBy("id").count().collect()}))
