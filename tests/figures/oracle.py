"""Answers the queries of describe.sql and stats.sql for one capture, and compares claims with them."""

import re
from collections import Counter
from collections.abc import Iterable
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import duckdb
from claims import Claim
from describe_json import Json, cluster_of, nodes
from score import Score

# The parameters that are lists. Like all others, they are empty or null unless the subject of a claim has them.
LIST_PARAMETERS = ("addresses", "clients", "partitions")


def read_sql(name: str) -> str:
    return Path(__file__).with_name(name).read_text(encoding="utf-8")


def named_queries(name: str) -> dict[str, str]:
    _, *parts = re.split(r"^-- name: (.+)$", read_sql(name), flags=re.MULTILINE)
    return dict(zip(parts[::2], parts[1::2], strict=True))


QUERIES = named_queries("describe.sql") | named_queries("stats.sql")


class Oracle:
    def __init__(self, database: duckdb.DuckDBPyConnection, report: Json) -> None:
        self.database = database
        self.rows: dict[str, dict[str, Any]] = {}
        self.add_names(report)
        database.execute(read_sql("facts.sql"))
        self.recreations = Counter(name for (name,) in database.execute("SELECT name FROM recreations").fetchall())

    def add_names(self, report: Json) -> None:
        """Stores the names that `describe` has given to topic ids and to addresses."""
        self.database.execute("CREATE TABLE inferred_names (id VARCHAR, name VARCHAR)")
        for names in {(part["inferred_topic_id"], part["topic"]) for part in report["partitions"]}:
            if names[0] is not None:
                self.database.execute("INSERT INTO inferred_names VALUES (?, ?)", names)
        self.database.execute("CREATE TABLE node_addresses (id BIGINT, address VARCHAR)")
        for node in report["cluster"]["brokers"]:
            for address in node["addresses"]:
                self.database.execute("INSERT INTO node_addresses VALUES (?, ?)", [node["id"], address])
        self.database.execute("CREATE TABLE clusters (server VARCHAR, cluster VARCHAR)")
        clusters = {address: cluster_of(node) for node in nodes(report) for address in node["addresses"]}
        if len(set(clusters.values())) > 1:
            self.database.executemany("INSERT INTO clusters VALUES (?, ?)", list(clusters.items()))

    def origin(self) -> datetime:
        """Returns the time of the first packet."""
        [(microseconds,)] = self.database.execute("SELECT getvariable('origin')").fetchall()
        return datetime.fromtimestamp(0, UTC) + timedelta(microseconds=microseconds)

    def parameters(self, claim: Claim) -> dict[str, Any]:
        names = sorted(set(re.findall(r"\$(\w+)", QUERIES[claim.query])))
        given = claim.subject | {"printed": claim.printed.low}
        return {name: given.get(name, [] if name in LIST_PARAMETERS else None) for name in names}

    def row(self, claim: Claim) -> dict[str, Any]:
        """Returns what the query of a claim computes."""
        parameters = self.parameters(claim)
        key = f"{claim.query} {parameters}"
        if key not in self.rows:
            result = self.database.execute(QUERIES[claim.query], parameters)
            columns = [column[0] for column in result.description]
            self.rows[key] = dict(zip(columns, result.fetchone() or (), strict=False))
        return self.rows[key]

    def agrees(self, claim: Claim) -> bool:
        row = self.row(claim)
        is_exact = row.get(f"{claim.column}_is_exact", True)
        return claim.printed.agrees_with(row.get(claim.column)) and (is_exact or claim.printed.is_lower_bound)

    def about_successors(self, claim: Claim) -> list[Claim]:
        """The name of a topic doesn't say which one is meant, if it was deleted and created again."""
        key = "topic" if "topic" in claim.subject else "name"
        name = claim.subject.get(key)
        marks = ("'" * count for count in range(1, self.recreations[name] + 1))
        return [replace(claim, subject=claim.subject | {key: f"{name}{mark}"}) for mark in marks]

    def judge(self, claims: Iterable[Claim], score: Score) -> None:
        for claim in claims:
            agrees = any(map(self.agrees, [claim, *self.about_successors(claim)]))
            row = self.row(claim)
            bound = "" if row.get(f"{claim.column}_is_exact", True) else "at least "
            subject = {name: given for name, given in self.parameters(claim).items() if given not in (None, [])}
            details = f"is {bound}{row.get(claim.column)}, but: {claim.source} {subject}"
            score.note(f"{claim.query}.{claim.column}", agrees, details)
