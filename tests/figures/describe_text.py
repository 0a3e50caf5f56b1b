"""The claims of the default text of `describe`, which is read in its Markdown form because that has real tables."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field

from describe_claims import QUANTITY, Claim, Printed, Subject, client_key
from describe_json import Json, row_subject

# Lines whose figures belong to `check` or to the closing summary, and settings.
FOREIGN_LINE = re.compile(
    r"- \*\*!\*\*|- \*settings\*|[\d,]+ (notes?|more findings?) in check|Only [\d,]+ protocol quirk"
)
# Numbers that name something: quoted names, messages, packets, partitions, nodes, formats, and items of a list of names.
NAME = re.compile(
    r'"[^"]*"|#\d+|packet \d+|\[[\d,-]+\]|\d{4}-\d\d-\d\dT[\d:.]+Z|format \d|acks=0|and [\d,]+ more(?! \w)'
    r"|(?:[Bb]rokers?|leader|replica|instead of) \d+(?:, \d+)*(?!\.?\d)"
)
# A number that isn't a part of a name or an address.
FIGURE = re.compile(r"(?<![\w.:-])-?\d+(?:,\d{3})*(?:\.\d+)?(?![\w:-]|[.,]\d)")
PLACEHOLDER = re.compile(r"(?<!\?P)<(\w+)>")

FATES = (
    "<acknowledged> acknowledged",
    "<refused> refused",
    "<unknown> with an unknown outcome",
    "<unconfirmed> unconfirmed",
    "<resent> sent again",
)
PERIODS = ("records? from <first> to <last>", "records? at <first>", "records? at <last>")
MEDIANS = (": median <median>, at most <most>", ": <median>$", ": <most>$")
LAGS = ("lag:? <lag>", "in <known> partitions? and unknown in <unknown>")


@dataclass
class Line:
    """A line or a cell, with the claims that patterns have found in it."""

    text: str
    context: str = ""
    claims: list[Claim] = field(default_factory=list)
    covered: set[int] = field(default_factory=set)

    def claim(self, query: str, subject: Subject, *patterns: str) -> None:
        """Finds the patterns, in which `<column>` stands for a figure. Other named groups extend the subject."""
        for pattern in patterns:
            columns = PLACEHOLDER.findall(pattern)
            expression = PLACEHOLDER.sub(lambda column: f"(?P{column[0]}{QUANTITY})", pattern)
            for match in re.finditer(expression, self.text):
                names = {key: value for key, value in match.groupdict().items() if key not in columns}
                for column in columns:
                    if match[column] is not None:
                        self.add(query, column, subject | names, Printed.parse(match[column]))
                        self.covered.update(range(*match.span(column)))

    def claim_range(self, query: str, column: str, subject: Subject) -> None:
        """Finds a figure of the form "between 1 s and 2 s"."""
        if match := re.search(rf"between ({QUANTITY}) and ({QUANTITY})", self.text):
            self.add(query, column, subject, Printed(Printed.parse(match[1]).low, Printed.parse(match[2]).high))
            self.covered.update(range(*match.span()))

    def imply(self, query: str, column: str, subject: Subject, words: str, value: int) -> None:
        """Claims the value that some words stand for, if the line has them."""
        if words in self.text:
            self.add(query, column, subject, Printed.count(value))

    def add(self, query: str, column: str, subject: Subject, printed: Printed) -> None:
        self.claims.append(Claim(query, column, subject, printed, str(self)))

    def skip(self, pattern: str) -> None:
        """Leaves the numbers in a pattern unchecked."""
        for match in re.finditer(pattern, self.text):
            self.covered.update(range(*match.span()))

    def unclaimed(self) -> list[str]:
        """Returns the figures that no pattern has found."""
        names = {index for match in NAME.finditer(self.text) for index in range(*match.span())}
        return [match[0] for match in FIGURE.finditer(self.text) if match.start() not in self.covered | names]

    def __str__(self) -> str:
        return f"{self.context}: {self.text}" if self.context else self.text


def lines(markdown: str, report: Json) -> Iterator[Line]:
    """Returns the lines and cells with their claims. The JSON report only tells whom a row or a paragraph is about."""
    title = ""
    for block in markdown.strip().split("\n\n"):
        if block.startswith("|"):
            yield from table_cells(block, report)
        elif block.startswith("### "):
            title = unescape(block.removeprefix("### "))
            yield title_line(title)
        elif re.match(r"- \*\w", block):
            yield from paragraph_lines(title, block, report)
        else:
            yield from (sentence(unescape(text), markdown) for text in own_lines(block))


def own_lines(block: str) -> list[str]:
    return [text for text in block.splitlines() if not FOREIGN_LINE.match(text)]


def unescape(text: str) -> str:
    return re.sub(r"\\(.)", r"\1", text)


def title_line(title: str) -> Line:
    line = Line(title)
    line.claim("hosts", {}, r"^(?P<client_id>\S+) at .* one of <hosts> hosts with this id")
    line.skip(r"^\S+ at \S+( \(.*\))?")
    return line


def sentence(text: str, markdown: str) -> Line:
    """Reads a line outside of the tables and paragraphs."""
    line = Line(text)
    if markdown.startswith(text[:8]):
        line.claim("heading", {}, "^<duration>", "<clients> clients?", "<topics> topics?", "<groups> groups?")
    if text.startswith("Incomplete"):
        line.claim("encrypted", {"is_broker": True}, "<connections> TLS connections? not decrypted")
        line.skip(r"\d[\d,]* (gap|truncated message|unmatched response|messages? not fully decoded)")
    if more := re.match(r"(?:[Uu]p to )?([\d,]+) more topics?", text):
        line.add("heading", "most_topics", {}, Printed.count(int(more[1].replace(",", "")) + listed_topics(markdown)))
        line.covered.update(range(*more.span()))
    # This is the length of the list of names that follows.
    line.skip(r"^[\d,]+ more clients?:")
    if broker := re.match(r"Broker (?:(?P<id>\d+) |(?P<address>\S+))", text):
        subject = {"id": broker["id"] and int(broker["id"]), "address": broker["address"]}
        line.claim("restart", subject, "shutdown at <shutdown>", "back at <back>")
        line.claim("restart", subject, "connections at <closed>", "out of the cluster at <out>")
    claim_event(line, {})
    return line


def listed_topics(markdown: str) -> int:
    """Returns the number of different topics in the table of topics."""
    rows = (row for block in markdown.split("\n\n") if block.startswith("|") for row in table_rows(block))
    return len({(row["Topic"], row.get("Cluster")) for row in rows if "Topic" in row})


def claim_event(line: Line, subject: Subject) -> None:
    cited = re.search(r"\((?:#(?P<message>\d+)|packet (?P<packet>\d+))\)", line.text)
    if cited is None:
        return
    subject = subject | {key: int(value) for key, value in cited.groupdict().items() if value}
    line.claim("citation", subject, r"\b[Aa]t <time>,", "generation <generation>", "<unanswered> requests? unanswered")
    line.claim(
        "repeated_error", subject, r'got (?P<error>[A-Z_]+)(?: for "(?P<name>[^"]*)")? <times> times in <period>'
    )
    line.claim("rewinds", subject, r"earlier offset in (?P<topic>\S+)\[(?P<partition>\d+)\] <times> times in <period>")
    line.claim("rebalance", subject, r"generation (?P<generation>\d+), .*took <took>")
    reuse = r"(?P<topic>\S+)\[(?P<partition>\d+)\], the new leader reused offset <offset>(?:: <records> records)?"
    line.claim("lost", subject, reuse)
    line.claim("created_topic", subject, r"(?P<topic>\S+) \(<partitions> par[a-z]*(?:, <replicas> replica)?")


def table_rows(block: str) -> list[dict[str, str]]:
    header, _, *rows = ([unescape(cell.strip()) for cell in re.split(r"(?<!\\)\|", row)] for row in block.splitlines())
    return [dict(zip(header, cells, strict=True)) for cells in rows]


def table_cells(block: str, report: Json) -> Iterator[Line]:
    for row in table_rows(block):
        context = row.get("Topic") or row.get("Client") or row.get("Address", "")
        names = ("", "Broker", "Address", "Cluster", "Topic", "Client", "Host")
        figures = {column: Line(cell, f"{context}, {column}") for column, cell in row.items() if column not in names}
        if "Topic" in row:
            claim_topic_row(row, figures, report)
        elif "Client" in row:
            claim_client_row(row, figures)
        else:
            claim_broker_row(row, figures, report)
        yield from figures.values()


def claim_cell(cells: dict[str, Line], heading: str, query: str, subject: Subject, *patterns: str) -> None:
    if heading in cells:
        cells[heading].claim(query, subject, *patterns)


def claim_broker_row(row: dict[str, str], cells: dict[str, Line], report: Json) -> None:
    nodes = [node for kind in ("brokers", "controllers", "other_servers") for node in report["cluster"][kind]]
    addresses = [row["Address"]]
    for node in nodes:
        has_id = str(node["id"]) == row.get("Broker") and row.get("Cluster") in (None, node["cluster"])
        if has_id or row["Address"] in node["addresses"]:
            addresses += node["addresses"]
    subject = {"address": row["Address"], "addresses": addresses}
    claim_cell(cells, "Requests", "broker", subject, "^<requests>$")
    claim_cell(cells, "State", "broker", subject, "last (?:response|seen) at <last_response>")
    claim_cell(cells, "State", "unreachable_broker", subject, "unreachable since <since>")
    cells["State"].imply("silent_broker", "responses", subject, "no response captured", 0)


def claim_client_row(row: dict[str, str], cells: dict[str, Line]) -> None:
    key = client_key(row["Client"], row["Host"])
    subject = {"client": key, "clients": [key]}
    claim_cell(cells, "Records acked", "writes", subject, "^<acknowledged>$")
    claim_cell(cells, "Records fetched", "reads", subject, "^<records>$")
    claim_cell(cells, "Failed requests", "requests", subject, "^<failed>$")
    claim_cell(cells, "State", "client_end", subject, "disconnected <disconnected> before the end")
    claim_cell(cells, "State", "client_end", subject, "no Produce in the last <without_produce>")
    claim_cell(cells, "State", "client_end", subject, "no Fetch in the last <without_fetch>")


def claim_topic_row(row: dict[str, str], cells: dict[str, Line], report: Json) -> None:
    subject = topic_row_subject(row, report)
    claim_cell(cells, "Partitions", "row_partitions", subject, "^<partitions> (?:seen|of <size>|of <seen> seen)$")
    claim_cell(cells, "Partitions", "row_partitions", subject, "^all <partitions>$", "^all <size>$")
    for heading in ("Written", "Fetched", "Committed", "Lag"):
        claim_cell(cells, heading, f"row_{heading.lower()}", subject, "^<offsets>$")
    claim_cell(cells, "Remark", "reads", subject, "<aborted> records? in aborted", "only <records> fetched offsets? ha")
    claim_cell(cells, "Remark", "refetches", subject, "<records> records? fetched again")
    claim_cell(cells, "Remark", "deleted", subject, "its <offsets> offsets? (?:is|are) deleted")


def topic_row_subject(row: dict[str, str], report: Json) -> Subject:
    """Finds the consumer of a row by its name. Among several of one name, the number of partitions decides."""
    topic = next(
        topic
        for topic in report["flows"]["topics"]
        if topic["topic"] == row["Topic"] and row.get("Cluster") in (None, topic["cluster"])
    )
    name = re.sub(r" and [\d,]+ more$", "", row.get("Consumers", ""))
    subjects = [
        row_subject(topic, consumer)
        for consumer in topic["consumers"]
        if name == f"group {consumer['group']}"
        or (consumer["group"] is None and name in (client["client_id"] for client in consumer["clients"]))
    ]
    count = re.findall(r"\d+", row["Partitions"])[:1]
    return max(
        subjects, key=lambda subject: [str(len(subject["partitions"]))] == count, default=row_subject(topic, None)
    )


def paragraph_lines(title: str, block: str, report: Json) -> Iterator[Line]:
    groups = re.findall(r'in group "([^"]*)"', unescape(block))
    for text in own_lines(block):
        line = Line(re.sub(r"^- \*(.*?)\*", r"\1", unescape(text)), title)
        kind, _, name = title.partition(" ")
        subject = {}
        if client := re.match(r"(.*?) at ([^ ,]+)", title):
            key = client_key(client[1], client[2])
            subject = {"client": key, "clients": [key], "group": groups[0] if groups else None}
            claim_client_line(line, subject)
        elif kind == "group":
            claim_group_line(line, name, report)
        elif kind == "topic":
            claim_topic_line(line, name, report)
        elif kind == "cluster":
            line.claim("under_replicated", {}, "<partitions> under-replicated when last seen at <seen>")
        elif kind == "TLS":
            pattern = r": (?P<address>\S+): <connections> connections?, sent <sent>, received <received>"
            line.claim("encrypted", {"is_broker": line.text.startswith("broker")}, pattern)
        claim_event(line, subject)
        yield line


def claim_client_line(line: Line, subject: Subject) -> None:
    label = line.text.partition(":")[0]
    if label in ("writes", "reads"):
        line.claim(label, subject, ": <records> records?", *PERIODS)
        line.imply("writes", "unacknowledged", subject, "all acknowledged", 0)
        pattern = r"(?P<topic>\S+) \((?:name inferred, )?<partitions>(?: of <size>)? partition"
        line.claim("client_partitions", subject | {"verb": label}, pattern)
    elif label == "records":
        line.claim("writes", subject, *FATES)
        claim_fetched(line, subject)
    elif label == "lag":
        group = re.search(r'for group "([^"]*)"', line.text)
        line.claim("client_lag", subject | ({"group": group[1]} if group else {}), *LAGS)
    elif label == "latency":
        line.claim("produce_latency", subject, *("Produce responses" + pattern for pattern in MEDIANS))
        line.claim("age_when_sent", subject, *("when sent" + pattern for pattern in MEDIANS))
        line.claim("age_when_fetched", subject, *("when fetched" + pattern for pattern in MEDIANS))
        line.claim("age_when_fetched", subject, "when fetched: median between .*, at most <most>")
        line.claim_range("age_when_fetched", "median", subject)
    elif label == "timestamps":
        line.claim("timestamps", subject, "<old> of its batches are older than <days> days")
        line.claim("timestamps", subject, "<ahead> of its batches are ahead", "<in_seconds> of its batches look like s")
    elif label == "commits" and "transaction" in line.text:
        line.claim("transactions", subject, "<count> transactions?,", "median of <median>")
        line.claim("transactions", subject, "<committed> transactions? committed and <aborted> aborted")
    elif label == "commits":
        line.claim("commits", subject, "<count> commits?", "every <every>", "median of <median>")
    elif label == "sent":
        line.claim("requests", subject, r"<count> (?P<api>[A-Z]\w+)(?: \(<failed> failed\))?")
    elif label == "member":
        for group in re.findall(r'"([^"]*)"', line.text.partition("whose protocol")[0]):
            line.add("member", "is_member", subject | {"group": group}, Printed.count(1))


def claim_fetched(line: Line, subject: Subject) -> None:
    """Reads "28 fetched, none twice, none skipped; lag 0", which clients, groups and topics have in common."""
    line.claim("reads", subject, "<records> fetched(?! again)", "<aborted> more in aborted")
    line.claim("reads", subject, "from <partitions> of its <size> partitions")
    line.claim("refetches", subject, "<records> twice", "<records> fetched again")
    line.claim("skipped", subject, "<offsets> skipped")
    line.claim("client_lag", subject, *LAGS)


def group_subject(group: str, topic: str, report: Json) -> Subject:
    flows = (flow for flow in report["flows"]["topics"] if flow["topic"] == topic)
    rows = (row_subject(flow, reader) for flow in flows for reader in flow["consumers"] if reader["group"] == group)
    return next(rows, {"group": group, "topic": topic})


def claim_group_line(line: Line, group: str, report: Json) -> None:
    label, _, text = line.text.partition(": ")
    if label == "state":
        line.claim("group", {"group": group}, "generation <generation>", "<rebalances> rebalances?")
    elif label in ("members", "refused"):
        for client_id, host in re.findall(r"(\S+) at ([^ ,]+)", text):
            subject = {"group": group, "client": client_key(client_id, host)}
            line.add("member", "is_member", subject, Printed.count(label == "members"))
    elif label == "reads":
        claim_fetched(line, group_subject(group, text.partition(":")[0], report))


def claim_topic_line(line: Line, topic: str, report: Json) -> None:
    subject = {"topic": topic}
    if line.text.startswith("written"):
        line.claim("writes", subject, "<records> records? by", *FATES)
    elif group := re.match(r'read by: group "([^"]*)"', line.text):
        claim_fetched(line, group_subject(group[1], topic, report))
    line.claim("lost", subject, "<records> truncated after")
    line.claim("deleted", subject, "<unread> without a fetch")
