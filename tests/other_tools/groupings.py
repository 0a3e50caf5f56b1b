#!/usr/bin/env python3
"""Compares `kafkascope stats --by` with the same SQL in DuckDB over the Parquet tables.

pip install duckdb
tests/other_tools/groupings.py target/debug/kafkascope captures/*.pcap
"""

import json
import math
import subprocess
import sys
import tempfile
from datetime import datetime

import duckdb

VIEWS = """
CREATE VIEW messages AS FROM '{0}/messages.parquet';
CREATE VIEW batches AS SELECT b.*, client_id FROM '{0}/batches.parquet' b JOIN messages USING (message);
CREATE MACRO bytes(text, other) AS coalesce(strlen(text), octet_length(other), 0);
CREATE MACRO shown(text, other) AS coalesce(text, '0x' || lower(hex(other)));
CREATE VIEW records AS SELECT *,
    bytes(key, key_bytes) + bytes(value, value_bytes)
        + coalesce(list_sum([strlen(h.key) + bytes(h.value, h.value_bytes) FOR h IN headers]), 0) AS size,
    (epoch_us(time) - epoch_us(timestamp)) / 1000 AS age
FROM '{0}/records.parquet' WHERE control IS NULL;
CREATE VIEW headers AS SELECT *, unnest(if(len(headers) > 0, list_distinct([h.key FOR h IN headers]), [NULL])) AS name
FROM records;
"""

BYTES = {
    "bytes_in": "sum(if(type = 'request', size, 0))",
    "bytes_out": "sum(if(type = 'response', size, 0))",
}
DELAYS = {f"p{it}_ms": f"quantile_disc(delay_ms, 0.{it}) FILTER (delay_ms >= 0)" for it in (50, 95, 99)}
SIZES_AND_AGES = {
    "records": "count(*)",
    "largest_record": "max(size)",
    "age_min_ms": "min(age)",
    "age_mean_ms": "avg(age)",
    "age_max_ms": "max(age)",
}
MESSAGES = BYTES | DELAYS | {"messages": "count(*)"}
BATCHES = BYTES | {"records": "sum(if(control, 0, records))"}
RECORDS = BYTES | SIZES_AND_AGES | {"messages": "count(DISTINCT message)"}
RECORDS["errors"] = "count(DISTINCT message) FILTER (error IS NOT NULL)"
SECOND = "epoch_us(time) // 1000000"

# Options, the rows, the expressions to group by, and the columns.
CASES = [
    ("--by client_id,api,version", "messages", ["client_id", "coalesce(api, 'unknown')", "api_version"], MESSAGES),
    ("--by host,type --interval 1s", "messages", [SECOND, "client_ip", "type"], MESSAGES),
    ("--by size -f delay>2ms", "messages WHERE delay_ms > 2", ["size"], MESSAGES),
    ("--by topic,partition,client_id", "batches", ["topic", "partition", "client_id"], BATCHES),
    ("--by topic --interval 1s", "batches", [SECOND, "topic"], BATCHES),
    ("--by producer_id,topic -f partition=1", "batches WHERE partition = 1", ["producer_id", "topic"], BATCHES),
    ("--by records.key,topic", "records", ["shown(key, key_bytes)", "topic"], RECORDS),
    ("--by records.size,codec", "records", ["size", "codec"], RECORDS),
    ("--by records.headers.key", "headers", ["name"], RECORDS),
    ("--by partition,offset -f records.size>100", "records WHERE size > 100", ["partition", '"offset"'], RECORDS),
    ("--by client_id --sort age_max", "records", ["client_id"], SIZES_AND_AGES),
    ("--by client_id --sort age_max -f records.age>50ms", "records WHERE age > 50", ["client_id"], SIZES_AND_AGES),
]


def run(*command):
    return subprocess.run([*command, "--quiet"], check=True, capture_output=True).stdout


def is_equal(column, ours, theirs):
    if ours is None or theirs is None or not column.endswith("_ms"):
        return ours == theirs
    # Tables have whole microseconds, and percentiles are within 1 %.
    return math.isclose(ours, theirs, rel_tol=0.01 if column in DELAYS else 0, abs_tol=0.002)


def compare(program, capture, database, case):
    """Returns the number of rows, and the differences."""
    options, rows, keys, columns = case
    query = f"SELECT {', '.join([*keys, *columns.values()])} FROM {rows} GROUP BY ALL"
    expected = {row[: len(keys)]: row[len(keys) :] for row in database.execute(query).fetchall()}
    count, differences = len(expected), []
    for row in json.loads(run(program, "stats", "--format=json", *options.split(), capture)):
        if "time" in row:
            row["time"] = datetime.fromisoformat(row["time"]).timestamp()
        ours, theirs = [row[column] for column in columns], expected.pop(tuple(row.values())[: len(keys)], None)
        # Messages without batches are in no table of batches or records.
        if not all(map(is_equal, columns, ours, theirs)) if theirs else any(ours):
            differences.append(f"{row}, but SQL has {theirs}")
    return count, differences + [f"only SQL has {row}" for row in expected.items()]


def main(program, *captures):
    counts, failures = dict.fromkeys((options for options, *_ in CASES), 0), 0
    for capture in captures:
        with tempfile.TemporaryDirectory() as folder, duckdb.connect() as database:
            for table in ("messages", "batches", "records"):
                run(program, "export", "--table", table, "--format=parquet", "-o", f"{folder}/{table}.parquet", capture)
            database.execute(VIEWS.format(folder))
            for case in CASES:
                count, differences = compare(program, capture, database, case)
                counts[case[0]] += count
                failures += len(differences)
                for difference in differences[:2]:
                    print(f"{capture}: {case[0]}: {difference}")
    print(f"{sum(counts.values())} rows compared, {failures} differ")
    empty = [options for options, count in counts.items() if count == 0]
    return f"no rows for {empty}" if empty else failures > 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
