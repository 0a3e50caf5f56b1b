"""An application of production.py with confluent-kafka, kafka-python or aiokafka.

app.py PLAN      an `Application` of kafkalab/production/plan.py, as JSON

It consumes at once, produces after a line on stdin, and ends with stdin. A producer first writes to each of its
partitions, so that it has all its connections, and prints `ready`. For each record after that, it prints
`acked SENT_MS ACKED_MS TOPIC PARTITION`. Values are pieces of words.txt in the working directory.

$LAB_SERVERS has the bootstrap servers. With $LAB_CA, the path of a certificate to trust, it uses TLS.
"""

import asyncio
import functools
import json
import os
import random
import ssl
import sys
import threading
import time
import traceback
from collections.abc import Callable
from concurrent.futures import Future
from pathlib import Path
from typing import Any

SERVERS, CA = os.environ["LAB_SERVERS"], os.environ.get("LAB_CA")
METADATA_AGE_MS = 600_000
PARTITIONS = 10
MAX_VALUE = 200_000
MAX_IN_FLIGHT = 100

# A `Producer` or `Consumer` of the plan.
Role = dict[str, Any]
# Gets the partition of a record that was acknowledged, or None if it failed.
Done = Callable[[int | None], None]
# Takes topic, value, key and partition.
Send = Callable[[str, bytes, bytes | None, int | None, Done], None]

loop = asyncio.new_event_loop()


def main() -> None:
    application = json.loads(sys.argv[1])
    # Each function imports its own library, so that an application loads only one.
    connect, consume = {
        "confluent-kafka": (confluent_producer, confluent_consume),
        "kafka-python": (kafka_python_producer, kafka_python_consume),
        "aiokafka": (aiokafka_producer, aiokafka_consume),
    }[application["library"]]
    threading.excepthook = die
    spawn(loop.run_forever)
    for role in application["consumers"]:
        spawn(consume, role)
    if sys.stdin.readline():
        for role in application["producers"]:
            spawn(produce, connect, role)
    sys.stdin.read()
    os._exit(0)


def produce(connect: Callable[[Role], Send], role: Role) -> None:
    send, words, window = connect(role), Path("words.txt").read_bytes(), threading.Semaphore(0)

    def done(topic: str, sent: int, partition: int | None) -> None:
        if partition is not None:
            log(f"acked {sent} {now()} {topic} {partition}")
        window.release()

    for topic in role["topics"]:
        for partition in range(PARTITIONS):
            send(topic, b"{}", None, partition, lambda _: window.release())
    for _ in range(PARTITIONS * len(role["topics"])):
        window.acquire()
    log("ready")
    window.release(MAX_IN_FLIGHT)
    while True:
        topic, key = random.choice(role["topics"]), f"{role['client']}-{random.randrange(500)}".encode()
        for _ in range(random.randint(1, 10)):
            at = random.randrange(len(words) - MAX_VALUE)
            size = min(MAX_VALUE, int(role["size"] * random.lognormvariate(0, role["spread"])))
            window.acquire()
            value = b'{"at":%d,"note":"%s"}' % (now(), words[at : at + size])
            send(topic, value, key, None, functools.partial(done, topic, now()))
        time.sleep(random.uniform(0, 2 / role["rate"]))


def confluent_settings(role: Role) -> dict[str, Any]:
    return {
        "bootstrap.servers": SERVERS,
        "client.id": role["client"],
        "topic.metadata.refresh.interval.ms": METADATA_AGE_MS,
        "enable.metrics.push": False,
        **({"security.protocol": "SSL", "ssl.ca.location": CA} if CA else {}),
    }


def confluent_producer(role: Role) -> Send:
    import confluent_kafka

    settings = {"acks": role["acks"], "linger.ms": role["linger"], "compression.type": role["codec"]}
    client = confluent_kafka.Producer(confluent_settings(role) | settings)

    def poll() -> None:
        while True:
            client.poll(1)

    def send(topic: str, value: bytes, key: bytes | None, partition: int | None, done: Done) -> None:
        def delivered(error: object, message: Any) -> None:
            done(None if error else message.partition())

        client.produce(topic, value, key, -1 if partition is None else partition, on_delivery=delivered)

    spawn(poll)
    return send


def confluent_consume(role: Role) -> None:
    import confluent_kafka

    settings = {
        "group.id": role["group"],
        "auto.offset.reset": "earliest",
        "fetch.wait.max.ms": role["wait"],
        "fetch.min.bytes": role["min_bytes"],
    }
    if role["protocol"] == "consumer":
        settings["group.protocol"] = "consumer"
    else:
        settings["partition.assignment.strategy"] = "cooperative-sticky"
    client = confluent_kafka.Consumer(confluent_settings(role) | settings)
    client.subscribe(role["topics"])
    while True:
        client.consume(100, 1)


def python_settings(role: Role) -> dict[str, Any]:
    """kafka-python and aiokafka have the same names."""
    return {
        "bootstrap_servers": SERVERS.split(","),
        "client_id": role["client"],
        "metadata_max_age_ms": METADATA_AGE_MS,
        **({"security_protocol": "SSL", "ssl_context": ssl.create_default_context(cafile=CA)} if CA else {}),
    }


def python_producer_settings(role: Role) -> dict[str, Any]:
    return python_settings(role) | {
        "acks": role["acks"],
        "enable_idempotence": role["acks"] == -1,
        "linger_ms": role["linger"],
        "compression_type": None if role["codec"] == "none" else role["codec"],
    }


def python_consumer_settings(role: Role) -> dict[str, Any]:
    return python_settings(role) | {
        "group_id": role["group"],
        "auto_offset_reset": "earliest",
        "session_timeout_ms": 45_000,
        "fetch_max_wait_ms": role["wait"],
        "max_partition_fetch_bytes": role["max_bytes"],
        "max_poll_records": 10,
    }


def kafka_python_producer(role: Role) -> Send:
    import kafka

    client = kafka.KafkaProducer(**python_producer_settings(role))

    def send(topic: str, value: bytes, key: bytes | None, partition: int | None, done: Done) -> None:
        future = client.send(topic, value=value, key=key, partition=partition)
        future.add_callback(lambda metadata: done(metadata.partition))
        future.add_errback(lambda _: done(None))

    return send


def kafka_python_consume(role: Role) -> None:
    import kafka

    for _ in kafka.KafkaConsumer(*role["topics"], **python_consumer_settings(role)):
        time.sleep(role["pause"])


def aiokafka_producer(role: Role) -> Send:
    import aiokafka

    async def start() -> Any:
        client = aiokafka.AIOKafkaProducer(**python_producer_settings(role))
        await client.start()
        return client

    client = asyncio.run_coroutine_threadsafe(start(), loop).result()

    def send(topic: str, value: bytes, key: bytes | None, partition: int | None, done: Done) -> None:
        def finished(future: Future[Any]) -> None:
            done(None if future.exception() else future.result().partition)

        sending = client.send_and_wait(topic, value, key, partition)
        asyncio.run_coroutine_threadsafe(sending, loop).add_done_callback(finished)

    return send


def aiokafka_consume(role: Role) -> None:
    import aiokafka

    async def read() -> None:
        client = aiokafka.AIOKafkaConsumer(*role["topics"], **python_consumer_settings(role))
        await client.start()
        async for _ in client:
            await asyncio.sleep(role["pause"])

    asyncio.run_coroutine_threadsafe(read(), loop).result()


def spawn(target: Callable[..., None], *arguments: object) -> None:
    threading.Thread(target=target, args=arguments, daemon=True).start()


def die(failure: threading.ExceptHookArgs) -> None:
    """Ends the process if one thread fails, so that production.py notices."""
    traceback.print_exception(failure.exc_value)
    os._exit(1)


def now() -> int:
    return int(time.time() * 1000)


def log(line: str) -> None:
    """One write for each line keeps those of several threads apart."""
    os.write(1, f"{line}\n".encode())


if __name__ == "__main__":
    main()
