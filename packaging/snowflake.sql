-- Loads NetGuard's Parquet files from S3. Put in your bucket, prefix and storage integration.
-- The columns are rendered from the schema of the files. These statements were parsed with sqlglot, and not run in Snowflake.
CREATE TABLE IF NOT EXISTS netguard_events_raw (
  "ID" VARCHAR,
  "AT" TIMESTAMP_LTZ(6),
  "TYPE" VARCHAR,
  "SEVERITY" VARCHAR,
  "MESSAGE" VARCHAR,
  "SOURCE" VARCHAR,
  "DESTINATION" VARCHAR,
  "DESTINATION_PORT" BIGINT,
  "PROTOCOL" VARCHAR,
  "HOST" VARCHAR,
  "VERB" VARCHAR,
  "TARGET" VARCHAR,
  "DECISION" VARCHAR,
  "ORIGIN" VARCHAR,
  "PROOF" VARCHAR,
  "REASON" VARCHAR,
  "ACTOR" VARCHAR,
  "KINDS" ARRAY,
  "SENSORS" ARRAY,
  "SCORE" BIGINT,
  "SIMULATED" BOOLEAN,
  "EXPIRES_AT" TIMESTAMP_LTZ(6),
  "AFTER_COMMIT_US" BIGINT,
  "COORDINATOR" BIGINT,
  "LOG_INDEX" BIGINT,
  "COMMUNITY_ID" VARCHAR,
  "TRACE_ID" VARCHAR,
  "EVENT" VARCHAR,
  "INSTALLATION" VARCHAR,
  "COUNTRY" VARCHAR,
  "ASN" BIGINT,
  "AS_NAME" VARCHAR
);

CREATE STAGE IF NOT EXISTS netguard_files
  URL = 's3://BUCKET/PREFIX/events/'
  STORAGE_INTEGRATION = netguard_s3;

-- Repeat this statement to load new files. Snowflake skips those that it has loaded.
COPY INTO netguard_events_raw
  FROM @netguard_files
  PATTERN = '.*[.]parquet'
  FILE_FORMAT = (TYPE = PARQUET USE_LOGICAL_TYPE = TRUE USE_VECTORIZED_SCANNER = TRUE)
  MATCH_BY_COLUMN_NAME = CASE_INSENSITIVE;

-- After a failure, two files in a bucket can have the same event.
CREATE OR REPLACE VIEW netguard_events AS
  SELECT * FROM netguard_events_raw
  QUALIFY ROW_NUMBER() OVER (PARTITION BY "INSTALLATION", "ID" ORDER BY "AT") = 1;
