#!/usr/bin/env python3
"""Reads the tables of `kafkascope export` with DuckDB and pandas, and compares them with its JSON.

    pip install duckdb pandas pyarrow
    tests/other_tools/tables.py target/debug/kafkascope captures/*.pcap
"""

import json
import struct
import subprocess
import sys
import tempfile
import zlib
from pathlib import Path

import duckdb
import pandas


def export(program, capture, *options):
    keys = [f"--keylog={log}" for log in capture.parent.glob("*.keylog") if capture.name.startswith(log.stem)]
    command = [program, "export", "--quiet", *keys, *options, capture]
    return subprocess.run(command, check=True, capture_output=True).stdout


def batches(message):
    """The record batches of a message in JSON."""
    body = message.get("body") or {}
    for topic in body.get("topicData") or body.get("responses") or body.get("topics") or []:
        if isinstance(topic, dict):
            for partition in topic.get("partitionData") or topic.get("partitions") or []:
                if isinstance(partition, dict):
                    yield from (batch for batch in partition.get("records") or [] if "baseOffset" in batch)


def offsets(messages):
    """The offsets of records: as fetched, or as the response to their Produce request assigns them."""
    responses = {message["request"]: message for message in messages if "request" in message}
    for message in messages:
        if message.get("api") != "Produce":
            for batch in batches(message):
                yield from (record["offset"] for record in batch.get("records") or [] if "offset" in record)
            continue
        answer = responses.get(message["index"], {}).get("body") or {}
        bases = {
            (topic.get("name") or topic.get("topicId"), partition["index"]): partition["baseOffset"]
            for topic in answer.get("responses") or []
            for partition in topic.get("partitionResponses") or []
            if partition.get("errorCode") == 0 and partition.get("baseOffset", -1) >= 0
        }
        for topic in (message.get("body") or {}).get("topicData") or []:
            for partition in topic.get("partitionData") or []:
                base = bases.get((topic.get("name") or topic.get("topicId"), partition.get("index")))
                if base is not None:
                    sent = [record for batch in partition.get("records") or [] for record in batch.get("records") or []]
                    yield from range(base, base + sum("offset" in record for record in sent))


def expected(messages):
    """Rows of each table, and sums of some columns."""
    requests = [message for message in messages if message["type"] == "request"]
    unmatched = [message for message in messages if message["type"] == "response" and "request" not in message]
    all_batches = [batch for message in messages for batch in batches(message)]
    records = [record for batch in all_batches for record in batch.get("records") or [] if "offset" in record]
    return {
        "messages": (len(messages), {"size": sum(message["size"] for message in messages)}),
        "exchanges": (len(requests) + len(unmatched), {"request_size": sum(message["size"] for message in requests)}),
        "batches": (len(all_batches), {"size": sum(batch["batchLength"] + 12 for batch in all_batches)}),
        "records": (len(records), {"offset": sum(offsets(messages))}),
    }


def check(program, capture, folder):
    messages = [json.loads(line) for line in export(program, capture).splitlines()]
    for table, (rows, sums) in expected(messages).items():
        frames = {}
        for form in ["parquet", "csv", "ndjson"]:
            path = folder / f"{table}.{form}"
            path.write_bytes(export(program, capture, "--table", table, "--format", form))
            # DuckDB guesses the types of text formats, but not of empty ones.
            if rows or form == "parquet":
                columns = ", ".join(f'coalesce(sum("{column}"::BIGINT), 0)' for column in sums)
                found = duckdb.sql(f"SELECT count(*), {columns} FROM '{path}'").fetchall()[0]
                assert found == (rows, *sums.values()), f"{capture}: {path.name}: DuckDB has {found}, not {rows, sums}"
            if form != "ndjson":
                read = pandas.read_parquet if form == "parquet" else pandas.read_csv
                frame = frames[form] = read(path)
                found = (len(frame), *(int(frame[column].sum()) for column in sums))
                assert found == (rows, *sums.values()), f"{capture}: {path.name}: pandas has {found}, not {rows, sums}"
        assert list(frames["parquet"].columns) == list(frames["csv"].columns)
        if rows:
            times = pandas.to_datetime(frames["csv"]["time"], format="ISO8601")
            assert (times == frames["parquet"]["time"]).all(), f"{capture}: {table}: different times"
    path = folder / "messages.parquet"
    bodies = duckdb.sql(f"SELECT body FROM '{path}' ORDER BY message").fetchall()
    assert [json.loads(body) if body else None for (body,) in bodies] == [message.get("body") for message in messages]
    return len(messages)


def write_capture(path, values):
    """Writes a capture of a Produce request with a record for each value."""
    records = b""
    for offset, value in enumerate(values):
        message = struct.pack(">bbqii", 1, 0, 0, -1, len(value)) + value
        records += struct.pack(">qiI", offset, len(message) + 4, zlib.crc32(message)) + message
    header = struct.pack(">hhih", 0, 2, 1, -1)
    body = struct.pack(">hii", 1, 1000, 1) + b"\0\1t" + struct.pack(">iii", 1, 0, len(records))
    request = struct.pack(">i", len(header + body + records)) + header + body + records
    with path.open("wb") as file:
        file.write(struct.pack("<IHHiIII", 0xA1B2C3D4, 2, 4, 0, 0, 1 << 18, 101))
        # A SYN, and the segments after it.
        for number, position in enumerate(range(-60000, len(request), 60000)):
            payload = request[position : position + 60000] if number > 0 else b""
            sequence, flags = (position + 1, 0x18) if number > 0 else (0, 0x02)
            tcp = struct.pack(">HHIIBBHHH", 50000, 9092, sequence, 0, 0x50, flags, 65535, 0, 0)
            ip = struct.pack(">BBHHHBBHII", 0x45, 0, 40 + len(payload), 0, 0, 64, 6, 0, 0x0A000001, 0x0A000002)
            file.write(struct.pack("<IIII", 0, number, 40 + len(payload), 40 + len(payload)) + ip + tcp + payload)


def check_unusual_values(program, folder):
    """Long values, and some that aren't UTF-8."""
    capture = folder / "unusual.pcap"
    # DuckDB only reads longer lines of text with options.
    for form, length in [("parquet", 100_000_000), ("csv", 1_000_000), ("ndjson", 1_000_000)]:
        write_capture(capture, [b"x" * length, b"\xff\0,\n", b"=1+1"])
        path = folder / f"unusual.{form}"
        path.write_bytes(export(program, capture, "--port=9092", "--table", "records", "--format", form))
        columns = "length(value), right(value, 5), value_bytes"
        # Without a response there are no offsets to sort by. DuckDB keeps the order of the file.
        found = duckdb.sql(f"SELECT {columns} FROM '{path}'").fetchall()
        expected = [
            (length, "xxxxx", None),
            (None, None, b"\xff\0,\n" if form == "parquet" else "/wAsCg=="),
            (5, "'=1+1", "PTErMQ==") if form == "csv" else (4, "=1+1", None),
        ]
        assert found == expected, f"{form}: {found}"


def main():
    program, *captures = sys.argv[1:]
    with tempfile.TemporaryDirectory() as folder:
        check_unusual_values(program, Path(folder))
        messages = sum(check(program, Path(capture), Path(folder)) for capture in captures)
    print(f"{len(captures)} captures with {messages} messages: DuckDB and pandas agree with the JSON")


if __name__ == "__main__":
    main()
