"""Compares the figures of one capture, or of a part of it, with the truth."""

import json
import math
import time
from collections.abc import Collection, Iterable
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path
from typing import Any

from ..system import run
from .logs import MILLISECOND, Range
from .rebalances import LEFT, TIMED_OUT, Rebalance
from .truth import SLOW_MS, Change, Transaction, Truth

GRADES = ("exact", "bound", "unknown", "wrong")
AT_LEAST, AT_MOST = "at least", "at most"
GONE = "member gone"
# The manual lets the end of a log count as known for so many seconds.
FRESH = 2
Row = dict[str, Any]


@dataclass
class Comparison:
    program: str
    capture: Path
    truth: Truth
    # From the first packet to the last.
    period: Range
    # The address that the capture was cut to.
    host: str | None
    is_whole: bool
    # The kind and the grade of each figure.
    grades: list[tuple[str, str]] = field(default_factory=list)
    problems: list[str] = field(default_factory=list)
    # Whether each rebalance that a member reached has a cause and its duration. Only filled for a whole capture.
    explained: dict[str, bool] = field(default_factory=dict)

    def run(self) -> None:
        self.rebalances()
        self.groups()
        self.members_and_partitions()
        self.lags_by_group()
        self.transactions()
        self.brokers()
        self.description()

    def table(self, name: str) -> list[Row]:
        rows: list[Row] = json.loads(run([self.program, "stats", "-q", "--json", "--by", name, self.capture]))
        return rows

    def grade(self, kind: str, subject: str, grade: str, claim: str, true: str) -> None:
        self.grades.append((kind, grade))
        if grade == "wrong":
            self.problems.append(f"{kind} of {subject}: {claim}, but truly {true}")

    def number(self, kind: str, subject: str, value: float | None, bound: str | None, true: Range) -> None:
        if value is None:
            grade = "unknown"
        elif (bound != AT_LEAST and value < true.low) or (bound != AT_MOST and value > true.high):
            grade = "wrong"
        else:
            grade = "bound" if bound else "exact"
        self.grade(kind, subject, grade, f"{bound or 'exactly'} {value}", f"{true.low:g} to {true.high:g}")

    def figure(self, table: str, subject: str, row: Row, key: str, true: Range) -> None:
        bound = row.get(f"{key}_bound")
        # A sum says so if it leaves partitions out.
        if key == "lag" and row.get("partitions_without_lag"):
            bound = bound or AT_LEAST
        self.number(f"{table} {key}", subject, row[key], bound, true)

    def word(self, kind: str, subject: str, value: object, true: Collection[object], vague: object = None) -> None:
        """`vague` is a word that is true, but says less."""
        if value is None:
            grade = "unknown"
        elif value == vague:
            grade = "bound"
        else:
            grade = "exact" if value in true else "wrong"
        self.grade(kind, subject, grade, str(value), " or ".join(map(str, true)))

    def rebalances(self) -> None:
        unmatched = {(true.group, true.generation): true for true in self.truth.rebalances}
        for row in self.table("rebalance"):
            subject = f"{row['group']} generation {row['generation']}"
            true = unmatched.pop((row["group"], row["generation"]), None)
            if true is None or not self.overlaps(true):
                self.grade("rebalance row", subject, "wrong", f"a row at {row['time']}", "no such rebalance then")
                continue
            self.grades.append(("rebalance row", "exact"))
            self.rebalance(f"{subject} ({clock(true.start)}, until {clock(true.end)})", row, true)
            is_exact = not row.get("duration_ms_bound") or true.causes[0].name == TIMED_OUT
            if self.is_whole and true.reached:
                has_cause = row["cause"] is not None or true.causes[0].name is None
                self.explained[subject] = row["duration_ms"] is not None and is_exact and has_cause
        if self.is_whole:
            missing = [true for true in unmatched.values() if true.reached]
            self.problems += [f"no row for {true.group} generation {true.generation}" for true in missing]

    def rebalance(self, subject: str, row: Row, true: Rebalance) -> None:
        self.figure("rebalance", subject, row, "duration_ms", milliseconds(true.start, true.end))
        self.figure("rebalance", subject, row, "members", Range(true.members, true.members))
        began = seconds(row["time"])
        bound = row.get("duration_ms_bound")
        if true.start.low - MILLISECOND <= began <= true.start.high:
            grade = "exact"
        elif began < true.start.low:
            grade = "bound" if bound == AT_MOST else "wrong"
        else:
            may_be_later = bound == AT_LEAST or row["duration_ms"] is None
            grade = "bound" if may_be_later and began <= true.end.high else "wrong"
        self.grade("rebalance time", subject, grade, row["time"], clock(true.start))
        causes = [cause.name for cause in true.causes]
        self.word("rebalance cause", subject, row["cause"], causes, GONE if {LEFT, TIMED_OUT} & {*causes} else None)
        self.word("rebalance client_id", subject, row["client_id"], [cause.client for cause in true.causes])

    def overlaps(self, true: Rebalance) -> bool:
        return true.start.low <= self.period.high and true.end.high >= self.period.low

    def groups(self) -> None:
        for row in self.table("group"):
            name = row["group"]
            # A rebalance may count or not if no member reached it, or if the capture has only a part of it.
            possible = [true for true in self.truth.rebalances if true.group == name and self.overlaps(true)]
            certain = [true for true in possible if true.reached and contains(self.period, true.start, true.end)]
            self.figure("group", name, row, "rebalances", Range(len(certain), len(possible)))
            least = max((milliseconds(true.start, true.end).low for true in certain), default=0)
            most = max((milliseconds(true.start, true.end).high for true in possible), default=0)
            self.figure("group", name, row, "rebalance_max_ms", Range(least, most))
            partitions = [partition for partition in self.truth.commits if partition.rpartition("-")[0] == name]
            self.figure("group", name, row, "lag", self.lag(partitions))

    def members_and_partitions(self) -> None:
        for row in self.table("member"):
            # A topic may be shown by its id, but it has the name of the group.
            partitions = [f"{row['group']}-{name.rpartition('-')[2]}" for name in row["partitions"] or ()]
            self.figure("member", f"{row['client_id']} with {partitions}", row, "lag", self.lag(partitions))
        for row in self.table("partition"):
            partition = f"{self.topic(row)}-{row['partition']}"
            self.figure("partition", partition, row, "group_lag", self.lag([partition]))

    def lags_by_group(self) -> None:
        for fields in ("group,topic,partition", "group,topic", "group,partition"):
            for row in self.table(fields):
                names = [row[field] for field in fields.split(",")]
                # Such a row counts messages that name no group, or no partition.
                if None in names and row["lag"] is None:
                    continue
                partitions = [partition for partition in self.truth.commits if is_in_row(partition, row)]
                subject = " ".join(map(str, names))
                self.number(f"{fields} lag", subject, row["lag"], row["lag_bound"], self.lag(partitions))

    def topic(self, row: Row) -> str:
        return str(self.truth.topics.get(row["topic_id"], row["topic"]))

    def lag(self, partitions: Iterable[str]) -> Range:
        """Returns the lag at the end of the capture, to which a partition without a commit adds nothing."""
        now = self.period.high
        lags = []
        for partition in partitions:
            ends = offsets(self.truth.log_ends.get(partition, []), Range(now - FRESH, now))
            commits = offsets(self.truth.commits.get(partition, []), Range(now, now))
            lags.append([0 if commit is None else max((end or 0) - commit, 0) for end in ends for commit in commits])
        return Range(sum(map(min, lags)), sum(map(max, lags)))

    def gain(self, changes: dict[str, list[Change]], partitions: Iterable[str]) -> Range | None:
        """Returns how far offsets moved during the capture, unless one of them was reset or deleted."""
        least = most = 0
        for partition in partitions:
            own = changes.get(partition, [])
            history = [change.offset or 0 for change in own if change.earliest <= self.period.high]
            if history != sorted(history):
                return None
            first = [offset or 0 for offset in offsets(own, Range(self.period.low - FRESH, self.period.low + FRESH))]
            last = [offset or 0 for offset in offsets(own, Range(self.period.high - FRESH, self.period.high))]
            least += max(min(last) - max(first), 0)
            most += max(last) - min(first)
        return Range(least, most)

    def description(self) -> None:
        for topic in json.loads(run([self.program, "describe", "-q", "--json", self.capture]))["flows"]["topics"]:
            name = self.topic(topic)
            for row in (topic, *topic["consumers"]):
                partitions = [f"{name}-{number}" for number in row["totals"]["partitions"]]
                for key, true in {
                    "written": self.gain(self.truth.log_ends, partitions),
                    "committed": self.gain(self.truth.commits, partitions),
                    "group_lag": self.lag(partitions),
                }.items():
                    if true is not None and (row is not topic or key == "written"):
                        self.total(f"describe {key}", ", ".join(partitions), row["totals"][key] or {}, true)

    def total(self, kind: str, subject: str, total: Row, true: Range) -> None:
        self.number(kind, subject, total.get("offsets"), None if total.get("is_exact") else AT_LEAST, true)
        if "at_most" in total:
            self.number(kind, subject, total["at_most"], AT_MOST, true)

    def transactions(self) -> None:
        matched = []
        for row in self.table("transaction"):
            subject = f"{row['transaction']} at {row['time']}"
            began = seconds(row["time"]) + MILLISECOND
            own = [true for true in self.truth.transactions if true.id == row["transaction"]]
            own = own or [true for true in self.truth.transactions if true.producer == row["producer_id"]]
            earlier = [true for true in own if true.start.low <= began]
            if not earlier:
                self.grade("transaction row", subject, "wrong", "a row", "no such transaction")
                continue
            # A producer that was fenced may still try to end its transaction after its successor has begun one.
            true = next((true for true in reversed(earlier) if true.client == row["client_id"]), earlier[-1])
            self.grade("transaction row", subject, "wrong" if true in matched else "exact", "a second row", "one")
            matched.append(true)
            self.transaction(f"{subject} (until {clock(true.end)})", row, true)
        if self.is_whole:
            missing = [true for true in self.truth.transactions if true not in matched]
            self.problems += [f"no row for the transaction {true.id} at {clock(true.start)}" for true in missing]

    def transaction(self, subject: str, row: Row, true: Transaction) -> None:
        now = self.period.high
        may_be_open = true.end.high >= now
        outcomes = {true.outcome, "open"} if may_be_open else {true.outcome}
        if true.ended_by == "coordinator":
            outcomes.add("timed out")
        self.word("transaction outcome", subject, row["outcome"], outcomes, "unconfirmed")
        self.word("transaction ended_by", subject, row["ended_by"], [true.ended_by])
        bound = row.get("duration_ms_bound") or (None if row["start_captured"] else AT_LEAST)
        duration = milliseconds(true.start, true.end)
        # The duration of an open one is its age, at the last message or the last packet.
        if row["outcome"] == "open" and may_be_open and bound != AT_LEAST:
            duration = milliseconds(true.start, Range(now - FRESH, now))
        self.number("transaction duration_ms", subject, row["duration_ms"], bound, duration)

    def brokers(self) -> None:
        delays = [delay for delay in self.truth.delays if self.host in (None, delay.host, delay.broker.split(":")[0])]
        delays = [delay for delay in delays if contains(self.period, Range(delay.sent, delay.answered))]
        for row in self.table("broker"):
            own = [delay for delay in delays if delay.broker == row["broker"]]
            least = max((delay.least_ms for delay in own if delay.previous >= self.period.low), default=0)
            most = max([SLOW_MS, *(delay.most_ms for delay in own)])
            # The manual promises 1 %.
            self.figure("broker", row["broker"], row, "max_ms", Range(0.99 * least - 1, 1.01 * most + 1))


def is_in_row(partition: str, row: Row) -> bool:
    """A group only reads the topic that has its name."""
    topic, _, number = partition.rpartition("-")
    return bool(topic == row["group"] and int(number) == row.get("partition", int(number)))


def offsets(changes: list[Change], period: Range) -> list[int | None]:
    """Returns each value that an offset may have had during a period."""
    before = [change.offset for change in changes if change.latest < period.low]
    during = [change.offset for change in changes if change.latest >= period.low and change.earliest <= period.high]
    return [before[-1] if before else None, *during]


def milliseconds(start: Range, end: Range) -> Range:
    return Range(1000 * (end.low - start.high - MILLISECOND), 1000 * (end.high - start.low + MILLISECOND))


def contains(period: Range, *times: Range) -> bool:
    return all(period.low <= span.low and span.high <= period.high for span in times)


def seconds(text: str) -> float:
    whole, _, fraction = text.removesuffix("Z").partition(".")
    return datetime.fromisoformat(f"{whole}+00:00").timestamp() + float(f"0.{fraction}")


def clock(times: Range) -> str:
    def text(moment: float) -> str:
        return "never" if moment == math.inf else time.strftime("%T", time.gmtime(moment)) + f"{moment % 1:.3f}"[1:]

    return f"{text(times.low)} to {text(times.high)}"
