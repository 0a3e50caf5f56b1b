#!/usr/bin/env python3
"""Compares the speed of Avro to JSON with that of fastavro, on one core.

    avro.py produce BOOTSTRAP REGISTRY        sends 300,000 orders, and writes their schema as a saved registry
    avro.py compare PROGRAM REGISTRY CAPTURE  measures both on the Avro values in a capture

Record the capture while `produce` runs, or use any other one. Needs fastavro and, for `produce`, confluent-kafka.
"""

import base64
import datetime
import decimal
import io
import json
import os
import random
import resource
import subprocess
import sys
import time
import uuid
from collections.abc import Callable
from typing import Any

import fastavro

RUNS = 5
MONEY = {"type": "bytes", "logicalType": "decimal", "precision": 10, "scale": 2}


def record(name: str, /, **fields: Any) -> dict[str, Any]:
    return {"type": "record", "name": name, "fields": [{"name": key, "type": ty} for key, ty in fields.items()]}


ORDER = record(
    "Order",
    id={"type": "string", "logicalType": "uuid"},
    coupon=["null", "string"],
    customer=record("Customer", id="long", name="string", email=["null", "string"]),
    placed_at={"type": "long", "logicalType": "timestamp-millis"},
    status={"type": "enum", "name": "Status", "symbols": ["NEW", "PAID", "SHIPPED"]},
    items={"type": "array", "items": record("Item", sku="string", quantity="int", price=MONEY)},
    total=MONEY,
    deliver_on=["null", {"type": "int", "logicalType": "date"}],
    labels={"type": "map", "values": "string"},
)


def order(rng: random.Random) -> dict[str, Any]:
    customer = rng.randrange(100_000)
    placed = datetime.datetime.fromtimestamp(1_790_000_000 + rng.random() * 1e6, datetime.UTC)
    prices = [decimal.Decimal(rng.randrange(50_000)).scaleb(-2) for _ in range(rng.randint(1, 4))]
    return {
        "id": uuid.UUID(int=rng.getrandbits(128)),
        "coupon": rng.choice([None, "WINTER10"]),
        "customer": {"id": customer, "name": rng.choice(["Ada", "Jürgen", "Mei"]), "email": f"{customer}@example.com"},
        "placed_at": placed,
        "status": rng.choice(["NEW", "PAID", "SHIPPED"]),
        "items": [{"sku": f"SKU-{rng.randrange(9999)}", "quantity": rng.randint(1, 9), "price": p} for p in prices],
        "total": sum(prices),
        "deliver_on": rng.choice([None, placed.date()]),
        "labels": rng.choice([{}, {"channel": "app"}]),
    }


def produce(bootstrap: str, registry: str) -> None:
    from confluent_kafka import Producer

    with open(registry, "w") as file:
        json.dump([{"id": 1, "subject": "orders-value", "version": 1, "schema": json.dumps(ORDER)}], file)
    producer = Producer({"bootstrap.servers": bootstrap, "linger.ms": 20, "queue.buffering.max.messages": 0})
    schema, rng = fastavro.parse_schema(ORDER), random.Random(1)
    for _ in range(300_000):
        data = io.BytesIO()
        fastavro.schemaless_writer(data, schema, order(rng))
        producer.produce("orders", b"\0\0\0\0\1" + data.getvalue())
    producer.flush()


def seconds(function: Callable[[], object]) -> float:
    """Processor time, including that of child processes."""

    def used() -> float:
        return time.process_time() + sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])

    start = used()
    function()
    return used() - start


def compare(program: str, registry: str, capture: str) -> None:
    os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})
    with open(registry) as file:
        rows = [row for row in json.load(file) if row.get("schemaType", "AVRO") == "AVRO" and not row.get("references")]
    schemas = {b"\0" + row["id"].to_bytes(4): fastavro.parse_schema(json.loads(row["schema"])) for row in rows}
    lines = subprocess.check_output([program, "records", "-q", "--format", "ndjson", capture]).splitlines()
    table = map(json.loads, lines)
    values = [(row["value"] or "").encode() or base64.b64decode(row["value_bytes"] or "") for row in table]
    values = [value for value in values if value[:5] in schemas]
    encode = json.JSONEncoder(default=str, separators=(",", ":")).encode

    def theirs() -> None:
        for value in values:
            encode(fastavro.schemaless_reader(io.BytesIO(value[5:]), schemas[value[:5]]))

    def ours(*command: str) -> Callable[[], object]:
        arguments = [program, *command, "-q", "-j1", capture]
        return lambda: subprocess.run(arguments, stdout=subprocess.DEVNULL, check=True)

    tasks = [
        theirs,
        ours("export", "--registry", "none"),
        ours("export", "--registry", registry),
        ours("records", "--format", "value", "--registry", registry),
    ]
    # They take turns, and the fastest run of each counts.
    runs = [[seconds(task) for task in tasks] for _ in range(RUNS)]
    reference, undecoded, export, records = (min(times) for times in zip(*runs, strict=True))
    print(f"{len(values)} values of {sum(map(len, values)) // len(values)} bytes, fastavro {fastavro.__version__}")
    for name, taken in [
        ("fastavro and `json`, on values in memory", reference),
        ("Avro to JSON: what `--registry` adds to `export`", export - undecoded),
        ("all of `export`", export),
        ("all of `records --format value`", records),
    ]:
        print(f"| {name} | {taken / len(values) * 1e6:.2f} | {reference / taken:.0f} |")


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["produce", bootstrap, registry]:
            produce(bootstrap, registry)
        case ["compare", program, registry, capture]:
            compare(program, registry, capture)
        case _:
            sys.exit(__doc__)
