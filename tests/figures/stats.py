"""Compares the figures that `stats` prints with the queries of stats.sql."""

import json
import re
from collections.abc import Iterator
from pathlib import Path

from claims import Claim, Printed, Subject
from describe_json import Json, cluster_of, keys
from line import Line
from oracle import Oracle
from score import Score
from tables import run

TRAFFIC = {"Requests": "requests", "Responses": "responses", "Errors": "errors", "Bytes": "bytes"}
TIMES = {
    "Delay p50": "p50_ms",
    "Delay p99": "p99_ms",
    "Max delay": "max_ms",
    "Latency p50": "latency_p50_ms",
    "Latency p99": "latency_p99_ms",
    "Max latency": "latency_max_ms",
}
ENCRYPTED = {
    "Encrypted": "encrypted_connections",
    "To brokers": "encrypted_client_bytes",
    "From brokers": "encrypted_broker_bytes",
    "Turns": "encrypted_turns",
    "Longest wait": "encrypted_longest_wait_ms",
}
# For the first heading of each table: its key in JSON, and the keys of its columns. Queries have the same names.
TABLES = {
    "Client": ("clients", TRAFFIC),
    "API": ("apis", TRAFFIC | TIMES),
    "Topic": (
        "topics",
        {
            "Records in": "records_produced",
            "Records out": "records_fetched",
            "Bytes in": "bytes_in",
            "Bytes out": "bytes_out",
            "Replicated": "bytes_replicated",
            "Mean batch": "batch_bytes",
        },
    ),
    "Group": (
        "groups",
        {
            "Member ids": "members",
            "Generations": "generations",
            "Rebalances": "rebalances",
            "Lag": "lag",
            "Partitions with unknown lag": "partitions_without_lag",
        },
    ),
    "Error": ("errors", {"Responses": "count", "Of them routine": "routine"}),
    "Broker": ("encrypted_brokers", ENCRYPTED),
    "Client host": ("encrypted_hosts", ENCRYPTED),
}
# Columns of names, which the text may shorten. The lengths of some of these lists are compared in JSON.
NAMES = {"Software", "Address", "Kafka 4", "Too old", "API versions", "Codec", "Producers", "Consumers", "Protocol"}
NAMES |= {"APIs", "Clients", "Cluster"}
# The lab's judge compares these columns with the broker's logs.
JUDGED = {"Longest rebalance"}
LISTS = ("addresses", "versions", "producers", "consumers", "apis", "clients")
FIRST_HEADING = re.compile(rf"(?P<title>{'|'.join(TABLES)})(?: \(\d+ of (?P<total>[\d,]+)\))?  ")


def check(program: Path, capture: Path, oracle: Oracle, score: Score) -> None:
    report = json.loads(run(program, "stats", "--format", "json", capture))
    for block in run(program, "stats", capture).strip().split("\n\n"):
        for line in lines(block.splitlines(), report):
            score.note("has a query", not line.unclaimed(), f"not {', '.join(line.unclaimed())} in {line}")
            oracle.judge(line.claims, score)


def lines(texts: list[str], report: Json) -> Iterator[Line]:
    """Returns the sentences and cells of a block with their claims. The JSON report tells whom a row is about."""
    heading = FIRST_HEADING.match(texts[0])
    if heading is None:
        yield from map(sentence, texts)
        return
    table, columns = TABLES[heading["title"]]
    rows = [text for text in texts[1:] if "  " in text]
    if heading["total"]:
        total = Line(heading["total"], table)
        total.claim("stats_rows", {}, f"<{table}>")
        yield total
    for text, row in zip(rows, report[table], strict=False):
        yield from row_lines(table, columns, cells(texts[0], text), row)
    yield from map(sentence, texts[1 + len(rows) :])


def cells(headings: str, row: str) -> dict[str, str]:
    """Splits from the right, because the name in the first column may have spaces."""
    _, *titles = re.split("  +", headings)
    return dict(zip(reversed(titles), reversed(re.split("  +", row)), strict=False))


def row_lines(table: str, columns: dict[str, str], texts: dict[str, str], row: Json) -> Iterator[Line]:
    name = next(iter(row.values()))
    subject: Subject = {"name": name, "group": name, "cluster": cluster_of(row)}
    query = "stats_encrypted" if table.startswith("encrypted") else f"stats_{table}"
    for title, text in texts.items():
        line = Line("" if title in NAMES | JUDGED else text, f"stats, {name}, {title}")
        if title in columns:
            line.claim(query, subject, f"^<{columns[title]}>$")
            line.claims.extend(keys(row, {columns[title]: f"{query}.{columns[title]}"}, subject, table))
        yield line
    if table == "apis":
        only_in_json = {key: f"{query}.{key}" for key in ("p95_ms", "latency_p95_ms")}
        yield Line("", claims=list(keys(row, only_in_json, subject, table)))
    lists = (key for key in LISTS if key in row)
    claims = [Claim(query, key, subject, Printed.count(len(row[key])), f"{name} has {row[key]}") for key in lists]
    yield Line("", claims=claims)


def sentence(text: str) -> Line:
    line = Line(text, "stats")
    line.claim("stats_total", {}, r"UTC \(<duration>\)", "^<messages> messages?, <bytes>, <connections> connections?")
    line.claim("stats_total", {}, "<packets> packets?$")
    line.claim("stats_most", {}, r"\(<client_percent> %\), API (?P<api>\S+) \(<api_percent> %\)")
    if text.startswith("Total waits"):
        line.claim("stats_apis", {}, r"(?P<name>[A-Z]\w+) <waited>")
    # These counts are those of the closing summary, and these numbers are in dates and names.
    line.skip(r"^Incomplete.*|.*cut off by a closed connection.*|^\d{4}-.* UTC")
    line.skip(r"^Clients too old for Kafka 4.*|(?<=^Most bytes: client ).*(?= \(\d+ %\), API)")
    return line
