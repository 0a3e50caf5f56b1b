"""Compares the figures that `describe` prints with the queries in describe.sql.

Usage: describe.py PROGRAM CAPTURE...

Fails if a figure differs from its query, if the default text has a figure without a query, or if nothing was compared.
"""

import json
import re
import sys
from collections import Counter
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import describe_json
import describe_text
import duckdb
import tables
from describe_claims import Claim

# The parameters that are lists. Like all others, they are empty or null unless the subject of a claim has them.
LIST_PARAMETERS = ("addresses", "clients", "partitions")


class Oracle:
    """Answers the queries of describe.sql for one capture."""

    def __init__(self, database: duckdb.DuckDBPyConnection, report: describe_json.Json) -> None:
        shared_tables, *named = re.split(r"^-- name: (\w+)$", read_sql(), flags=re.MULTILINE)
        self.queries = dict(zip(named[::2], named[1::2], strict=True))
        self.database = database
        self.rows: dict[str, dict[str, Any]] = {}
        self.add_names(report)
        database.execute(shared_tables)

    def add_names(self, report: describe_json.Json) -> None:
        """Stores the names that `describe` has given to topic ids and to addresses."""
        self.database.execute("CREATE TABLE inferred_names (id VARCHAR, name VARCHAR)")
        for names in {(part["inferred_topic_id"], part["topic"]) for part in report["partitions"]}:
            if names[0] is not None:
                self.database.execute("INSERT INTO inferred_names VALUES (?, ?)", names)
        self.database.execute("CREATE TABLE node_addresses (id BIGINT, address VARCHAR)")
        for node in report["cluster"]["brokers"]:
            for address in node["addresses"]:
                self.database.execute("INSERT INTO node_addresses VALUES (?, ?)", [node["id"], address])

    def origin(self) -> datetime:
        """Returns the time of the first packet."""
        [(microseconds,)] = self.database.execute("FROM origin").fetchall()
        return datetime.fromtimestamp(0, UTC) + timedelta(microseconds=microseconds)

    def parameters(self, claim: Claim) -> dict[str, Any]:
        names = sorted(set(re.findall(r"\$(\w+)", self.queries[claim.query])))
        given = claim.subject | {"printed": claim.printed.low}
        return {name: given.get(name, [] if name in LIST_PARAMETERS else None) for name in names}

    def row(self, claim: Claim) -> dict[str, Any]:
        """Returns what the query of a claim computes."""
        parameters = self.parameters(claim)
        key = f"{claim.query} {parameters}"
        if key not in self.rows:
            result = self.database.execute(self.queries[claim.query], parameters)
            self.rows[key] = dict(
                zip((column[0] for column in result.description), result.fetchone() or (), strict=False)
            )
        return self.rows[key]


def read_sql() -> str:
    return Path(__file__).with_suffix(".sql").read_text(encoding="utf-8")


def numbers(output: str) -> set[str]:
    """Returns the numbers of the text or the Markdown, except in the suggested command and in shortened names."""
    return set(re.findall(r"\d+", re.sub(r"^Next: .*|\S*\.pcap\S*|\S*…\S*", "", output, flags=re.MULTILINE)))


def disagreements(program: Path, capture: Path, comparisons: Counter[str]) -> Iterator[str]:
    """Compares all figures of one capture, and counts the comparisons."""
    markdown = tables.run(program, "describe", "--format", "markdown", capture)
    report = json.loads(tables.run(program, "describe", "--format", "json", capture))
    if only_in_text := numbers(tables.run(program, "describe", capture)) - numbers(markdown):
        yield f"no query: the text has numbers that the Markdown lacks: {sorted(only_in_text)}"
    lines = list(describe_text.lines(markdown, report))
    for line in lines:
        if figures := line.unclaimed():
            yield f"no query: {', '.join(figures)} in {line}"
    with tables.database(program, capture) as database:
        oracle = Oracle(database, report)
        text_claims = [claim for line in lines for claim in line.claims]
        for claim in (*text_claims, *describe_json.claims(report, oracle.origin())):
            figure = f"{claim.query}.{claim.column}"
            comparisons[figure] += 1
            row = oracle.row(claim)
            value, is_exact = row.get(claim.column), row.get(f"{claim.column}_is_exact", True)
            if not claim.printed.agrees_with(value) or not (is_exact or claim.printed.is_lower_bound):
                subject = {name: given for name, given in oracle.parameters(claim).items() if given not in (None, [])}
                yield f"{figure} is {'' if is_exact else 'at least '}{value}, but: {claim.source} {subject}"


def main(program: Path, captures: list[Path]) -> int:
    comparisons: Counter[str] = Counter()
    failures = 0
    for capture in captures:
        for disagreement in disagreements(program, capture, comparisons):
            print(f"{capture.name}: {disagreement}")
            failures += 1
    for figure, count in sorted(comparisons.items()):
        print(f"{count:7} {figure}")
    print(f"{comparisons.total()} comparisons in {len(captures)} captures, {failures} disagreements")
    return 1 if failures or not comparisons else 0


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    sys.exit(main(Path(sys.argv[1]), [Path(argument) for argument in sys.argv[2:]]))
