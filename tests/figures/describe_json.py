"""The claims of `describe --format json`: the keys that have the same facts as the default text."""

import re
from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime
from typing import Any

from claims import Claim, Printed, Subject, client_key, client_keys

Json = dict[str, Any]

# Rates have three decimals.
RATE_RESOLUTION = 0.001
# The documented error of `end_to_end_ms_p50`, which comes from the headers of batches.
MEDIAN_AGE_ERROR = 0.1

# For each kind of object, the query and column that confirm a key.
PRODUCER = {
    "records": "writes.records",
    "acknowledged": "writes.acknowledged",
    "failed": "writes.refused",
    "unconfirmed": "writes.unknown_or_unconfirmed",
    "bytes": "written_bytes.bytes",
    "transactions": "transactions.count",
    "queue_ms_p50": "age_when_sent.median",
    "queue_ms_max": "age_when_sent.most",
}
CONSUMER = {
    "records": "client_records.records",
    "fetched_again": "refetches.records",
    "commits": "commits.count",
    "refused_commits": "requests.refused",
    "end_to_end_ms_max": "age_when_fetched.most",
}
REQUESTS = {"count": "requests.count", "failed": "requests.failed"}
PARTITION = {
    "sent": "writes.records",
    "acknowledged": "writes.acknowledged",
    "failed": "writes.refused",
    "unconfirmed": "writes.unknown_or_unconfirmed",
    "resent": "writes.resent",
    "dropped": "writes.dropped",
}
READER = {
    "fetched": "reads.records",
    "fetched_again": "refetches.records",
    "committed": "group_offset.committed",
    "lag": "row_lag.offsets",
}
TOTALS = {"written": "row_written", "fetched": "row_fetched", "committed": "row_committed"}
# The figure that each key of the totals has.
LAGS = {"lag": "either", "group_lag": "lag", "fetch_lag": "fetch lag"}
ENCRYPTED_BROKER = {
    "connections": "encrypted.connections",
    "broker_bytes": "encrypted.sent",
    "client_bytes": "encrypted.received",
}
ENCRYPTED_HOST = ENCRYPTED_BROKER | {"broker_bytes": "encrypted.received", "client_bytes": "encrypted.sent"}


def nodes(report: Json) -> list[Json]:
    return [node for kind in ("brokers", "controllers", "other_servers") for node in report["cluster"][kind]]


def cluster_of(part: Json) -> str:
    """Returns the id of the cluster of a node, a topic or a group, as the text has it."""
    return part.get("cluster") or "unknown"


def client_named(printed: str, host: str, report: Json) -> str:
    """Returns the key of a client whose id may have been escaped or shortened."""

    def letters(text: str) -> str:
        return re.sub(r"\\[nrt]|\W", "", text)

    ids = [client["client_id"] or "" for client in report["clients"] if client["host"] == host]
    wanted = "" if printed in ("client without an id", "(no id)") else printed
    similar = (known for known in ids if letters(known) == letters(wanted))
    return client_key(wanted if wanted in ids else next(similar, wanted), host)


def claims(report: Json, origin: datetime) -> Iterator[Claim]:
    """Returns the claims of a report. The origin is the time of the first packet."""
    yield from broker_claims(report, origin)
    for client in report["clients"]:
        yield from client_claims(client)
    for partition in report["partitions"]:
        yield from partition_claims(partition)
    for topic in report["flows"]["topics"]:
        yield from topic_claims(topic)
        yield from rate_claims(topic, report["flows"]["duration_ms"] / 1000)
    for side, figures in (("brokers", ENCRYPTED_BROKER), ("hosts", ENCRYPTED_HOST)):
        for end in report["encrypted"][side]:
            yield from keys(end, figures, {"address": end["address"], "is_broker": side == "brokers"}, "encrypted")


def keys(parent: Json | None, figures: dict[str, str], subject: Subject, path: str) -> Iterator[Claim]:
    """Returns a claim for each of the keys whose value isn't null."""
    for key, figure in figures.items():
        if parent is not None and (value := parent[key]) is not None:
            printed = Printed.seconds(value / 1000) if "_ms" in key else Printed.count(value)
            if bound := parent.get(f"{key}_bound"):
                printed = replace(printed, is_lower_bound=bound == "at least", is_upper_bound=bound == "at most")
            query, column = figure.split(".")
            yield Claim(query, column, subject, printed, f"JSON {path}.{key} = {value}")


def broker_claims(report: Json, origin: datetime) -> Iterator[Claim]:
    for broker in report["flows"]["brokers"]:
        yield from keys(broker, {"p99_ms": "broker_delay.p99"}, broker, "flows.brokers")
    for node in report["cluster"]["brokers"]:
        for key in ("first_response", "last_response"):
            if node[key] is not None:
                printed = Printed.seconds((datetime.fromisoformat(node[key]) - origin).total_seconds())
                yield Claim("broker", key, node, printed, f"JSON cluster.brokers.{key} = {node[key]}")


def client_claims(client: Json) -> Iterator[Claim]:
    key = client_key(client["client_id"], client["host"])
    subject = {"client": key, "clients": [key]}
    yield from keys(client["producer"], PRODUCER, subject, "clients.producer")
    yield from keys(client["consumer"], CONSUMER, subject | {"api": "OffsetCommit"}, "clients.consumer")
    if (median := (client["consumer"] or {}).get("end_to_end_ms_p50")) is not None:
        low, high = sorted(median / 1000 / (1 + sign * MEDIAN_AGE_ERROR) for sign in (-1, 1))
        source = f"JSON clients.consumer.end_to_end_ms_p50 = {median}"
        yield Claim("age_when_fetched", "median", subject, Printed(low, high), source)
    for api, requests in client["requests"].items():
        yield from keys(requests, REQUESTS, subject | {"api": api}, "clients.requests")


def partition_claims(partition: Json) -> Iterator[Claim]:
    subject = {"cluster": cluster_of(partition), "topic": partition["topic"], "partition": partition["partition"]}
    yield from keys(partition, PARTITION, subject, "partitions")
    for reader in partition["readers"]:
        readers = {"group": reader["group"], "clients": client_keys(reader["clients"])}
        row = subject | readers | {"partitions": [partition["partition"]], "figure": "lag"}
        yield from keys(reader, READER, row, "partitions.readers")


def row_subject(topic: Json, consumer: Json | None) -> Subject:
    """Says which topic, consumer and partitions a row of the table of topics is about."""
    return {
        "cluster": cluster_of(topic),
        "topic": topic["topic"],
        "group": consumer["group"] if consumer else None,
        "clients": client_keys(consumer["clients"]) if consumer else [],
        "partitions": (consumer or topic)["totals"]["partitions"],
    }


def topic_claims(topic: Json) -> Iterator[Claim]:
    yield from keys(topic, {"partition_count": "row_partitions.size"}, row_subject(topic, None), "flows.topics")
    for consumer in (None, *topic["consumers"]):
        totals = (consumer or topic)["totals"]
        for key, query in (TOTALS | dict.fromkeys(LAGS, "row_lag")).items():
            if total := totals[key]:
                printed = Printed.count(total["offsets"], is_exact=total["is_exact"])
                subject = row_subject(topic, consumer) | {"figure": LAGS.get(key)}
                yield Claim(query, "offsets", subject, printed, f"JSON totals.{key} = {total}")


def rate_claims(topic: Json, duration: float) -> Iterator[Claim]:
    """Claims that a rate leaves out transaction markers. It is a lower bound, because not all markers are fetched."""
    # Without a captured producer, a rate covers a shorter period than the duration.
    if (rate := topic["written_per_second"]) and topic["producers"]:
        records = (rate - RATE_RESOLUTION) * duration
        printed = Printed(records, records, is_lower_bound=True)
        yield Claim("written_records", "records", row_subject(topic, None), printed, f"JSON written_per_second = {rate} for {duration} s")
