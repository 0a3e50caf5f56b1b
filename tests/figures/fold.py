"""Compares the figures that `list --fold` prints with the queries of fold.sql."""

import json
import re
from collections import Counter, defaultdict
from collections.abc import Iterator
from datetime import datetime
from pathlib import Path
from typing import Any

import duckdb
from fold_text import (
    AMOUNT,
    NUMBER,
    VALUES,
    Line,
    Page,
    Section,
    ends_of,
    is_between,
    is_majority,
    is_rounded,
    parse,
    partitions_agree,
    partitions_in,
    sums_up,
)
from oracle import named_queries
from score import Score
from tables import run

Row = tuple[Any, ...]
Leaf = str | int | float

QUERIES = named_queries("fold.sql")

# Medians come from histograms.
MEDIAN_ERROR = 0.01
MOSTLY = rf"(?: \(mostly (?P<mostly>{NUMBER})\))?"
SHARE = rf"(?: \(in (?P<share>{NUMBER}) (?:request|response|connection)s?\))?"
PLACE = r"([\w.…-]+)\[([\d,-]+|\d+ partitions)\]"
OFFSETS = r"(?:rising offsets|offsets between \d+ and \d+|offset \d+(?: rising to \d+)?)"

# The words around the values of each query, with `{}` in their place.
PHRASES = [
    ("longest latency", "latency up to {}"),
    ("waited", "the broker waited {} for"),
    ("queued", "queued {} behind"),
    ("transfer", "transfer took {}"),
    ("unanswered for", "still no response after {}"),
    ("closed after", "(?:the connection|was closed) after {}"),
    ("sent after close", "sent {} after the broker had closed"),
    ("version", "request version {}"),
    ("record age", "first record {} old"),
    ("last lag", r"\({} after the last fetch\)"),
    ("lag", "fetch lag up to {} offsets? per partition"),
    ("leader changes", r"\({} leader changes?\)"),
    ("open for", "had been open for {}"),
    ("last exchange", "last exchange completed {} earlier"),
    ("SYNs", "{} SYNs? per attempt"),
    ("client bytes", "client sent {}"),
    ("broker bytes", "broker sent {}"),
    ("replies", " in {} repl(?:y|ies)"),
    ("broker silence", "no answer for {}"),
    ("closed window", "window was closed for {} in all"),
]
MEDIANS = {"waited", "queued", "transfer", "latency"}
METADATA_PHRASES = [("in sync", "{} in sync"), ("replicas", "{} replicas?"), ("leader", "leader {}")]
WORDS_BEFORE_VALUES = (
    "generation|session timeout|rebalance timeout|session lifetime|throttled for|every|waits for at least|by replica"
    "|to node|(?<=, )controller|the coordinator is broker|preferred read replica"
)
WORDS_AFTER_COUNTS = {
    "Metadata": "broker",
    "DescribeCluster": "broker",
    "ApiVersions": "API",
    "JoinGroup": "member",
    "SyncGroup": "assignment",
}
WORDS_WITHOUT_VALUES = (
    "no records|asks for a new session|closes the session|all topics|no topics|READ_COMMITTED|acks=[01]|bytes missing"
    "|gzip|snappy|lz4|zstd|transactional|commit marker|abort marker|last batch incomplete"
    "|cut off when the connection closed|releases records|rejects records"
)


class Judge:
    """Answers queries about one capture, and keeps the score."""

    def __init__(self, connection: duckdb.DuckDBPyConnection, score: Score) -> None:
        self.connection = connection
        self.score = score
        self.results: dict[str, dict[Any, list[Row]]] = {}

    def all_rows(self, query: str) -> list[Row]:
        return self.connection.execute(QUERIES[query]).fetchall()

    def rows(self, query: str, owner: int, *keys: str) -> list[Row]:
        """The rows of a line or section that go on with these keys, without the columns that they were chosen by."""
        if query not in self.results:
            self.results[query] = defaultdict(list)
            for row in self.all_rows(query):
                self.results[query][row[0]].append(row[1:])
        return [row[len(keys) :] for row in self.results[query][owner] if row[: len(keys)] == keys]

    def values(self, query: str, line: Line) -> list[Any]:
        return [row[1] for row in self.rows(query, line.number) if row[1] is not None]

    def note(self, figure: str, agrees: bool, printed: object, found: object, where: str) -> None:
        self.score.note(f"fold: {figure}", agrees, f"{where}: printed {printed!r}, found {str(found)[:200]}")


class Half:
    """The text before or after the arrow. What was compared is taken out, so that no number is overlooked."""

    def __init__(self, judge: Judge, line: Line, side: str, text: str) -> None:
        self.judge = judge
        self.line = line
        self.side = side
        self.text = text

    def take(self, pattern: str) -> Iterator[re.Match[str]]:
        matches = list(re.finditer(pattern, self.text))
        self.text = re.sub(pattern, "¤", self.text)
        return iter(matches)

    def rows(self, query: str, *keys: str) -> list[Row]:
        return self.judge.rows(query, self.line.number, *keys)

    def note(self, figure: str, agrees: bool, printed: object, found: object) -> None:
        self.judge.note(figure, agrees, printed, found, f"{self.line.api} {self.line.first}")

    def compare(self, figure: str, match: re.Match[str], rows: list[Row], group: str = "values") -> None:
        values = [row[1] for row in rows if row[1] is not None]
        error = MEDIAN_ERROR if figure in MEDIANS else 0
        self.note(figure, sums_up(match[group], values, error), match[0], sorted(set(values)))
        if group == "values" and match.groupdict().get("mostly"):
            self.note("mostly", is_majority(match["mostly"], values), match[0], Counter(values))
        self.compare_share(match, {row[0] for row in rows})

    def compare_share(self, match: re.Match[str], items: set[int]) -> None:
        if match.groupdict().get("share"):
            self.note("in N messages", is_rounded(match["share"], len(items)), match[0], len(items))

    def check_phrases(self, phrases: list[tuple[str, str]]) -> None:
        for query, words in phrases:
            for match in self.take(words.format(f"(?P<values>{VALUES})") + MOSTLY + SHARE):
                self.compare(query, match, self.rows(query))

    def check_future_dates(self) -> None:
        rows = self.rows("record age")
        for match in self.take(rf"first record dated (?P<values>{VALUES}) in the future{SHARE}"):
            self.compare("record age", match, [(message, -age) for message, age in rows])
        for match in self.take(rf"first record dated from ({VALUES}) in the past to ({VALUES}) in the future{SHARE}"):
            ages = [age for _, age in rows]
            self.note("record age", is_rounded(match[1], max(ages)) and is_rounded(match[2], -min(ages)), match[0], ages)
            self.compare_share(match, {message for message, _ in rows})

    def check_records(self) -> None:
        for match in self.take(rf"(?P<values>{VALUES}) (?:declared )?per message{SHARE}"):
            self.compare("message size", match, self.rows(f"{self.side} size"))
        if self.line.api not in ("Produce", "Fetch", "ShareFetch"):
            return
        records = rf"(?:(?P<values>{VALUES}) records?{MOSTLY}, )?"
        for match in self.take(
            rf"(?:^|(?<=: )|(?<=, )){records}(?P<bytes>(?=[\d. toBKMGi]+B\b){VALUES})(?P<each> per partition)?{SHARE}"
        ):
            sizes = self.rows("record bytes")
            if match["values"]:
                self.compare("records", match, self.rows("records"))
            self.compare("record bytes", match, sizes, "bytes")
            has_several = len({message for message, _ in sizes}) < len(sizes)
            self.note("per partition", bool(match["each"]) == has_several, match[0], has_several)

    def check_offsets(self) -> None:
        for match in self.take(rf"\((?:several stand still: )?the last ({NUMBER}) commits (?:of one client )?for (\S+) were all (\d+)\)"):
            runs = self.judge.values("repeated commits", self.line)
            self.note("repeated commits", " ".join(match.groups()).replace(",", "") in runs, match[0], runs)
        for match in self.take(rf"(?<=diverges: )epoch (?P<values>{VALUES}) ends at (?P<offsets>{OFFSETS}){SHARE}"):
            rows = self.rows("divergence")
            self.compare("divergence", match, rows)
            ends = [end for _, _, end in rows]
            self.note("divergence", offsets_agree(match["offsets"], min(ends), max(ends), True, 1), match[0], ends)
        # The offset of a snapshot is copied from a field.
        self.text = re.sub("snapshot at offsets? (between )?", "snapshot at ", self.text)
        for query, words in (("blocked offsets", "blocks at "), ("offsets", "")):
            rows = self.rows(query, self.side)
            # Version 0 of ListOffsets has arrays of offsets, which are listed like texts.
            if self.line.api == "ListOffsets" and not rows:
                continue
            matches = list(self.take(rf"{words}(?P<offsets>{OFFSETS})\b(?!(?:, \d+)? or )"))
            # Partitions with different kinds of values are listed apart.
            numbers = sorted(int(number) for match in matches for number in re.findall(r"\d+", match["offsets"]))
            if len(matches) > 1 and len(rows) == 1 and numbers:
                self.note(query, (numbers[0], numbers[-1]) == rows[0][:2], numbers, rows)
                continue
            for match in matches:
                self.note(query, len(rows) == 1 and offsets_agree(match["offsets"], *rows[0]), match[0], rows)

    def check_places(self) -> None:
        """Compares the lists of partitions, except for those that errors and remarks are about."""
        rows = self.rows("partitions", self.side)
        places = rf"{PLACE}(?:(?:, | and ){PLACE}){{0,2}}(?: and (?P<more>\d+) more topics)?(?: \(mostly partition (?P<hot>\d+)\))?"
        is_part = (
            r"(?P<before>stops fetching |assigned |owns )?"
            + places
            + r"(?P<after>: (?:[A-Z_]{4}|an open|nothing)| diverges)?"
        )
        if self.line.api in ("Fetch", "ShareFetch") and self.side == "response":
            rows = self.rows("partitions with records")
        lists = [match for match in self.take(is_part) if rows and not match["before"] and not match["after"]]
        # Partitions with different kinds of values are listed apart, as are those in version 0 of ListOffsets.
        if len(lists) > 1 or "offset none (in" in self.text or (self.line.api == "ListOffsets" and "other values" in self.text):
            for name, printed in (place for match in lists for place in re.findall(PLACE, match[0])):
                found = {partition for topic, partition in rows if is_named(topic, name)}
                self.note("partitions (only as a subset)", partitions_in(printed) <= found, f"{name}[{printed}]", found)
            return
        for match in lists:
            listed = re.findall(PLACE, match[0])
            for name, printed in listed:
                found = {partition for topic, partition in rows if is_named(topic, name)}
                self.note("partitions", partitions_agree(printed, found), f"{name}[{printed}]", found)
            topics = {topic for topic, _ in rows}
            if "over" not in self.text:
                self.note("topics", len(topics) == len(listed) + int(match["more"] or 0), match[0], topics)
            if match["hot"]:
                partitions = [partition for _, partition in rows]
                self.note("mostly", is_majority(match["hot"], partitions), match[0], Counter(partitions))
        for match in self.take(r"(?:^|(?<=topics: )|(?<=, ))[\w.…-]+, [\w.…-]+ and (\d+) more topics( from the same)?"):
            topics = self.rows("session topics") if match[2] else self.rows("topics", self.side)
            self.note("topics", len(topics) == 2 + int(match[1]), match[0], topics)

    def check_fields(self) -> None:
        for match in self.take(rf"member ids \((\d+) different\){SHARE}"):
            rows = self.rows("member ids", self.side)
            self.note("member ids", rows == [(int(match[1]),)], match[0], rows)
        patterns = [rf"\b(?P<word>{WORDS_BEFORE_VALUES}) (?P<values>{VALUES}){MOSTLY}{SHARE}"]
        if self.line.api in ("InitProducerId", "EndTxn"):
            patterns.append(rf"\b(?P<word>producer) (?P<values>{VALUES})")
        if noun := WORDS_AFTER_COUNTS.get(self.line.api):
            patterns.append(rf"(?<!\S)(?P<values>{VALUES}) (?P<word>{noun})s?{MOSTLY}{SHARE}")
        # The JSON of a message with missing bytes lacks the elements that its arrays announce.
        if "bytes missing" in self.text or "cut off when" in self.text:
            self.text = re.sub(rf"{VALUES} (?:API|broker)s?", "¤", self.text)
        for pattern in patterns:
            for match in self.take(pattern):
                self.compare(f"field: {match['word']}", match, self.rows("fields", self.side, match["word"]))
        for match in self.take(rf"(?:^|(?<=, ))(?P<word>{WORDS_WITHOUT_VALUES}|commit|abort){SHARE}(?=[,;]|$)"):
            messages = {message for (message,) in self.rows("words", self.side, match["word"])}
            self.note("words", bool(messages), match[0], messages)
            self.compare_share(match, messages)

    def check_connections(self, names: dict[str, str]) -> None:
        broker = r"(?:broker \d+|\S+:\d+)"
        for match in self.take(
            rf"(?:^|connection |sent )to ({broker}(?:(?:, | or | and ){broker})*)(?: or (\d+) other values)?"
        ):
            printed = {names.get(name, name) for name in re.findall(broker, match[1])}
            found = set(self.judge.values("sent to", self.line))
            self.note("sent to", printed <= found and len(found - printed) == int(match[2] or 0), match[0], found)
        for match in self.take("^(?:closed|reset) by the (?:client|broker)"):
            found = self.judge.values("closed by", self.line)
            self.note("closed by", found == [match[0]], match[0], found)
        for match in self.take(rf"longest wait (?P<values>{VALUES}){SHARE}"):
            _, shortest, longest = zip(*self.rows("longest wait"), strict=True)
            low, high = ends_of(match["values"])
            agrees = is_between(low, min(shortest), min(longest)) and is_between(high, max(shortest), max(longest))
            self.note("longest wait (only its bounds)", agrees, match[0], (shortest, longest))
        for match in self.take(r"TLS \d\.\d"):
            found = self.judge.values("TLS version", self.line)
            self.note("TLS version", match[0] in found, match[0], found)
        for match in self.take(rf"the (?P<side>\w+) retransmitted (?P<values>{VALUES}) segments?{MOSTLY}{SHARE}"):
            self.compare("retransmissions", match, self.rows("retransmissions", match["side"]))
        for match in self.take(rf"after (?P<values>{VALUES}) without packets{SHARE}"):
            rows = [(stream, idle) for stream, _, _, idle in self.rows("unacknowledged for") if idle and idle >= 1]
            self.compare("time without packets", match, rows)
        for match in self.take(rf"a (?:keep-alive|segment of (?P<size>{VALUES})) for (?P<values>{VALUES}){SHARE}"):
            rows = self.rows("unacknowledged for")
            self.compare("unacknowledged for", match, rows)
            if match["size"]:
                self.compare("unacknowledged size", match, [(stream, size) for stream, _, size, _ in rows], "size")

    def check_remarks(self) -> None:
        for words, query in (("unusually slow", "unusually slow"), ("still in flight", "in flight")):
            for match in self.take(words):
                self.note(query, self.judge.values(query, self.line) == [True], match[0], False)
        for match in self.take("no fetch lag"):
            lags = self.judge.values("lag", self.line)
            self.note("lag", lags == [0], match[0], lags)
        for match in self.take(rf"pauses of up to ({AMOUNT})"):
            pauses = self.judge.values("pause", self.line)
            self.note("pause", bool(pauses) and is_between(match[1], min(pauses), max(pauses)), match[0], pauses)

    def check_rest(self) -> None:
        for match in self.take(rf"\(in ({NUMBER}) \w+\)"):
            is_part = 0 < int(match[1].replace(",", "")) < int(self.line.count.rstrip("×").replace(",", ""))
            self.note("in N messages (only its bounds)", is_part, match[0], self.line.count)
        fields = self.fields()
        self.take(r"assigned \S+\[[^\]]* other values\]")
        for match in self.take(r"([^ ,]+), ([^ ,]+) or (\d+) other values"):
            counts = [len(values) for values in fields.values() if has_all(values, match[1], match[2])]
            if self.line.api == "DNS":
                counts = self.judge.values("looked-up names", self.line)
            elif self.line.api.endswith("Configs"):
                # Resources are printed with the name of their type, which the JSON doesn't have.
                counts = counts or [len(fields["resourceType"])]
            elif self.line.api == "SyncGroup":
                counts = [len(fields["assignment"])]
            elif self.line.api == "OffsetFetch" and self.side == "response":
                counts = self.judge.values("groups with offsets", self.line)
            self.note("other values", 2 + int(match[3]) in counts, match[0], counts)
        # Names of topics and groups, versions and ids aren't figures.
        copied = {number for values in fields.values() for value in values for number in numbers_in(value)}
        copied.update(self.judge.values("sums", self.line))
        for match in self.take(rf"(?<![^ (])(?<!over ){VALUES}(?![^ ,;:)])"):
            agrees = all(any(is_rounded(end, number) for number in copied) for end in ends_of(match[0]))
            self.note(
                "copied values", agrees or match[0] in fields["clientSoftwareVersion"], match[0], self.line.summary
            )

    def fields(self) -> dict[str, set[Leaf]]:
        """The values of each field in the bodies of the messages."""
        fields: dict[str, set[Leaf]] = defaultdict(set)
        for (body,) in self.rows("bodies", self.side):
            for name, value in leaves("", json.loads(body or "null")):
                fields[name].add(value)
        return fields


def is_named(topic: str, name: str) -> bool:
    return topic.startswith(name[:-1]) if name.endswith("…") else topic == name


def has_all(values: set[Leaf], *names: str) -> bool:
    return all(any(is_named(str(value), name) for value in values) for name in names)


def offsets_agree(printed: str, lowest: int, highest: int, is_rising: bool, series: int) -> bool:
    numbers = [int(number) for number in re.findall(r"\d+", printed)]
    if "rising" in printed and not is_rising or "rising to" in printed and series > 1:
        return False
    return not numbers or (numbers[0], numbers[-1]) == (lowest, highest)


def leaves(name: str, value: Any) -> Iterator[tuple[str, Leaf]]:
    """The texts and integers in JSON and the lengths of its arrays, each with the name of its field."""
    if isinstance(value, dict):
        for key, member in value.items():
            yield from leaves(key, member)
    elif isinstance(value, list):
        yield f"length of {name}", len(value)
        for element in value:
            yield from leaves(name, element)
    elif isinstance(value, str | int | float):
        yield name, value


def numbers_in(value: Leaf) -> list[float]:
    """An integer may be milliseconds, and a text may be bytes in base64."""
    if not isinstance(value, str):
        return [value, value / 1000]
    return [len(value.rstrip("=")) * 3 // 4, *map(int, re.findall(r"-?\d{1,19}", value))]


def check_summary(judge: Judge, line: Line, names: dict[str, str]) -> None:
    request, _, response = f" {line.summary}".partition(" →")
    for side, text in (("request", request), ("response", response)):
        half = Half(judge, line, side, text.strip())
        half.check_connections(names)
        half.check_remarks()
        for match in re.finditer(rf"client sent {VALUES} in (?P<values>{VALUES})", half.text):
            half.compare("connection time", match, half.rows("connection time"))
        half.text = re.sub(rf"(client sent {VALUES}) in {VALUES}", r"\1", half.text)
        half.check_phrases(PHRASES)
        half.check_future_dates()
        # A malformed message has the summary of `list` as one value.
        if "malformed" not in half.text:
            half.check_fields()
            half.check_records()
            half.check_offsets()
            half.check_phrases(METADATA_PHRASES if line.api == "Metadata" else [])
            half.check_places()
        half.check_rest()


def check_columns(judge: Judge, line: Line, record: dict[str, Any], start: datetime) -> None:
    """Compares the columns before the summary, and the JSON keys of the same facts."""

    def compare(query: str, printed: str, key: str, scale: float = 1) -> None:
        values = judge.values(query, line)
        if not values and record["kind"] == "connection":
            return
        error = MEDIAN_ERROR if query in MEDIANS else 0
        where = f"{line.api} {line.first}"
        if printed:
            judge.note(query, sums_up(printed, values, error), printed, values, where)
        if record[key] is not None:
            agrees = bool(values) and abs(record[key] * scale - values[0]) <= 2e-6 + abs(values[0]) * error
            judge.note(f"JSON {key}", agrees, record[key], values, where)

    where = f"{line.api} {line.first}"
    compare("count", line.count.rstrip("×"), "count")
    compare("first", line.first.split()[-1].lstrip("#"), "first_number")
    compare("last", "", "last_number")
    compare("latency", line.latency, "latency_ns", 1e-9)
    compare("longest latency", "", "max_latency_ns", 1e-9)
    if record["kind"] == "exchange" or record["clients"] == 1:
        compare("mean gap", line.gap.removesuffix("/client"), "every_ns", 1e-9)
    if line.gap:
        judge.note("gap of each client", line.gap.endswith("/client") == (record["clients"] > 1), line.gap, None, where)
    if record["kind"] == "exchange":
        judge.note("results", judge.values("results", line) == [True], line.summary, False, where)
    if times := judge.values("period", line):
        ends = [float(end) for end in line.period.removesuffix(" s").split("–")]
        step = 0.1 if "." in line.period else 1
        agrees = all(abs(found - end) <= step * 1.001 for end, found in ((ends[0], min(times)), (ends[-1], max(times))))
        judge.note("period", agrees, line.period, (min(times), max(times)), where)
        for key, found in (("first", min(times)), ("last", max(times))):
            elapsed = (datetime.fromisoformat(record[key]) - start).total_seconds()
            judge.note(f"JSON {key}", abs(elapsed - found) <= 2e-6, record[key], found, where)


def check_heading(judge: Judge, section: Section, record: dict[str, Any]) -> None:
    heading = section.heading
    for count, hosts in judge.rows("clients", section.number):
        if "no client id" in heading:
            continue
        clients = re.search(rf"({NUMBER}) clients? at ", heading)
        judge.note("clients", is_rounded(clients[1] if clients else "1", count), heading, count, "heading")
        host_count = re.search(rf" at ({NUMBER}) hosts", heading)
        agrees = is_rounded(host_count[1], len(hosts)) if host_count else all(host in heading for host in hosts)
        judge.note("hosts of clients", agrees, heading, hosts, "heading")
        agrees = record["clients"] == count and set(record["hosts"]) == set(hosts)
        judge.note("JSON clients and hosts", agrees, record["hosts"], (count, hosts), heading)
    silences = dict(judge.rows("silent", section.number))
    for api, printed in re.findall(rf"(?:silent|no (\w+)) for the last ({AMOUNT})", heading):
        found = silences.get(api or None)
        judge.note("silent", found is not None and is_between(printed, *found), heading, found, "heading")
    for words in re.findall("error responses|malformed messages|missing responses|throttled|high fetch lag", heading):
        found = judge.rows("reasons", section.number)
        judge.note("reasons", (words,) in found, heading, found, "heading")


def check_introduction(judge: Judge, text: str) -> dict[str, str]:
    """Returns the addresses that lines call `broker N`."""
    place, _, brokers = text.partition(". ")
    ends = [set(pair) for pair in judge.all_rows("hosts")]
    if not ends:
        return {}
    common = set.intersection(*ends)
    printed = set(re.findall(r"[\da-f]*[.:][\da-f.:]+", place))
    agrees = printed == common and ("within" in place) == (len(set.union(*ends)) == 1)
    judge.note("common hosts", agrees, place, common, "introduction")
    if "more addresses" in brokers:
        return {}
    in_use, _, advertised = brokers.partition("dvertised in responses")
    addresses = {address for (address,) in judge.all_rows("addresses")}
    judge.note("addresses", set(re.findall(r"(\S+:\d+)[ ,.]", in_use)) == addresses, in_use, addresses, "introduction")
    identified = re.findall(r"(\S+) \(broker (\d+)\)", in_use)
    pairs = {(int(number), address.replace("[", "").replace("]", "")) for address, number in identified}
    pairs |= {(int(number), address) for number, address in re.findall(r"broker (\d+) at (\S*:\d+)", advertised)}
    found = set(judge.all_rows("advertised"))
    judge.note("advertised", pairs == found, pairs, found, "introduction")
    return {f"broker {number}": address for address, number in identified}


def selects(condition: str, number: int) -> bool:
    """Evaluates the `index in {1..4,9}` of a filter, if it has one."""
    ranges = re.search(r"index in \{(.*)\}", condition)
    runs = [run.split("..") for run in ranges[1].split(",")] if ranges else []
    return not ranges or any(int(run[0]) <= number <= int(run[-1]) for run in runs)


def exchanges_of(record: dict[str, Any], exchanges: list[Row]) -> list[int]:
    """Evaluates the filter of a line, which names its API, hosts and client ids, or message numbers, or both."""
    condition = record["filter"]
    if condition.startswith("api="):
        ids = re.findall(r'"([^"]*)"', condition) or [""]
        named = (row for row in exchanges if row[1] == record["api"] and row[2] in record["hosts"] and row[3] in ids)
        exchanges = list(named)
    return [number for number, *_ in exchanges if selects(condition, number)]


def add_lines(connection: duckdb.DuckDBPyConnection, page: Page, records: list[dict[str, Any]]) -> None:
    """Adds the tables that say which exchanges and packets each line stands for."""
    query = "SELECT coalesce(request, response), api, client_ip, coalesce(client_id, '') FROM exchanges"
    exchanges = connection.execute(query).fetchall()
    members: list[list[int]] = []
    packets: list[list[int]] = []
    for line, record in zip(page.lines, records, strict=True):
        if record["kind"] == "exchange":
            members += [[line.number, number] for number in exchanges_of(record, exchanges)]
        else:
            packets += [[line.number, int(number)] for number in re.findall(r"\d+", record["filter"])]
    lines = [[line.number, line.section, line.api] for line in page.lines]
    for table, columns, rows in (
        ("lines", "(r->>0)::INT AS line, (r->>1)::INT AS section, r->>2 AS api", lines),
        ("members", "(r->>0)::INT AS line, (r->>1)::BIGINT AS exchange", members),
        ("member_packets", "(r->>0)::INT AS line, (r->>1)::BIGINT AS packet", packets),
    ):
        connection.execute(
            f"CREATE TABLE {table} AS SELECT {columns} FROM unnest(?::JSON::JSON[]) AS rows(r)", [json.dumps(rows)]
        )


def check(program: Path, capture: Path, connection: duckdb.DuckDBPyConnection, score: Score) -> None:
    page = parse(run(program, "list", "--fold", capture))
    if not page.lines:
        return
    records = [json.loads(row) for row in run(program, "list", "--fold", "--format", "ndjson", capture).splitlines()]
    # Some of its tables have the same names as those of facts.sql.
    connection.execute("CREATE SCHEMA fold; SET search_path = 'fold,main'")
    add_lines(connection, page, records)
    connection.execute(QUERIES["setup"])
    judge = Judge(connection, score)
    [(start, exchanges, folded)] = judge.all_rows("totals")
    judge.note("each exchange in one line", exchanges == folded, len(folded or []), len(exchanges or []), "all lines")
    names = check_introduction(judge, page.introduction.partition("Inferred from")[0])
    for line, record in zip(page.lines, records, strict=True):
        if line.number == 0 or page.lines[line.number - 1].section != line.section:
            check_heading(judge, page.sections[line.section], record)
        judge.note("JSON summary", record["summary"] == line.summary, line.summary, record["summary"], line.first)
        check_columns(judge, line, record, datetime.fromisoformat(f"{start}Z"))
        check_summary(judge, line, names)
