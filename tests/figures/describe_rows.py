"""The claims of the tables of brokers, clients and topics."""

import re
from collections.abc import Iterator

from claims import Subject
from describe_json import Json, client_named, cluster_of, nodes, row_subject
from line import PARTITION, Line, unescape


def table_rows(block: str) -> list[dict[str, str]]:
    header, _, *rows = ([unescape(cell.strip()) for cell in re.split(r"(?<!\\)\|", row)] for row in block.splitlines())
    return [dict(zip(header, cells, strict=True)) for cells in rows]


def table_cells(block: str, report: Json) -> Iterator[Line]:
    for row in table_rows(block):
        context = row.get("Topic") or row.get("Client") or row.get("Address", "")
        names = ("", "Broker", "Address", "Cluster", "Topic", "Client", "Host", "Producers", "Consumers")
        figures = {column: Line(cell, f"{context}, {column}") for column, cell in row.items() if column not in names}
        if "Topic" in row:
            claim_topic_row(row, figures, report)
        elif "Client" in row:
            claim_client_row(row, figures, report)
        else:
            claim_broker_row(row, figures, report)
        yield from figures.values()


def claim_cell(cells: dict[str, Line], heading: str, query: str, subject: Subject, *patterns: str) -> None:
    if heading in cells:
        cells[heading].claim(query, subject, *patterns)


def claim_broker_row(row: dict[str, str], cells: dict[str, Line], report: Json) -> None:
    addresses = [row["Address"]]
    for node in nodes(report):
        has_id = str(node["id"]) == row.get("Broker") and row.get("Cluster") in (None, cluster_of(node))
        if has_id or row["Address"] in node["addresses"]:
            addresses += node["addresses"]
    subject = {"address": row["Address"], "addresses": addresses}
    claim_cell(cells, "Responses", "broker", subject, "^<responses>$")
    claim_cell(cells, "State", "broker", subject, "last response at <last_response>")
    claim_cell(cells, "State", "unreachable_broker", subject, "unreachable since <since>")
    if "State" in cells:
        cells["State"].imply("silent_broker", "responses", subject, "no response captured", 0)


def claim_client_row(row: dict[str, str], cells: dict[str, Line], report: Json) -> None:
    key = client_named(row["Client"], row["Host"], report)
    subject = {"client": key, "clients": [key]}
    claim_cell(cells, "Records acked", "writes", subject, "^<acknowledged>$")
    claim_cell(cells, "Records fetched", "client_records", subject, "^<records>$")
    claim_cell(cells, "Failed requests", "requests", subject, "^<failed>$")
    claim_cell(cells, "State", "client_end", subject, "disconnected <disconnected> before the end")
    claim_cell(cells, "State", "client_end", subject, r"no (?P<api>\w+) in the last <silence>")
    claim_cell(cells, "State", "client_end", subject, r"last (?P<api>\w+) <silence> before the end")
    claim_cell(cells, "State", "requests", subject, "no records in <count> (?P<api>Fetch) request")
    claim_cell(cells, "State", "stall", subject, f"keeps fetching from offset <fetch_offset> of {PARTITION}")
    claim_cell(cells, "State", "stall", subject, f"(?:committed|commit) past offset <committed> of {PARTITION} for <period>")
    claim_cell(cells, "State", "stall", subject, f"(?:committed nothing|accepted commit) in {PARTITION} for <period>")
    claim_cell(cells, "State", "fetch_stall", subject, f"waiting records of {PARTITION} for <period>")


def claim_topic_row(row: dict[str, str], cells: dict[str, Line], report: Json) -> None:
    subject = topic_row_subject(row, report)
    claim_cell(cells, "Partitions", "row_partitions", subject, "^<partitions> (?:seen|of <size>|of <seen> seen)$")
    claim_cell(cells, "Partitions", "row_partitions", subject, "^all <partitions>$", "^all <size>$", "^<seen> seen$")
    for heading in ("Written", "Fetched", "Committed"):
        claim_cell(cells, heading, f"row_{heading.lower()}", subject, "^<offsets>$")
    for heading in ("Lag", "Fetch lag"):
        claim_cell(cells, heading, "row_lag", subject | {"figure": heading.lower()}, "^<offsets>$")
    claim_cell(cells, "Remark", "reads", subject, "<aborted> records? in aborted", "only <records> fetched offsets? ha")
    claim_cell(cells, "Remark", "refetches", subject, "<records> records? (?:fetched again|refetched by the group)")
    claim_cell(cells, "Remark", "skipped", subject, "<offsets> offsets? committed without a fetch")
    claim_cell(cells, "Remark", "stall", subject, r"from offset <fetch_offset>(?: of partition (?P<partition>\d+))?")
    claim_cell(
        cells, "Remark", "stall", subject, r"(?:nothing|partition (?P<partition>\d+) not) committed for <period>"
    )
    claim_cell(
        cells, "Remark", "fetch_stall", subject, r"(?:nothing|partition (?P<partition>\d+) not) fetched for <period>"
    )
    claim_cell(cells, "Remark", "deleted", subject, "its <offsets> offsets? (?:is|are) deleted")


def topic_row_subject(row: dict[str, str], report: Json) -> Subject:
    """Finds the consumer of a row by its name. Among several of one name, the number of partitions decides."""
    topic = next(
        topic
        for topic in report["flows"]["topics"]
        if topic["topic"] + (" (deleted)" if topic["deleted"] else "") == row["Topic"]
        and row.get("Cluster") in (None, cluster_of(topic))
    )
    name = re.sub(r" and [\d,]+ more$", "", row.get("Consumers", ""))
    subjects = [
        row_subject(topic, consumer)
        for consumer in topic["consumers"]
        if name == f"group {consumer['group']}"
        or (consumer["group"] is None and name in (client["client_id"] for client in consumer["clients"]))
    ]
    count = re.findall(r"\d+", row.get("Partitions", ""))[:1]
    return max(
        subjects, key=lambda subject: [str(len(subject["partitions"]))] == count, default=row_subject(topic, None)
    )
