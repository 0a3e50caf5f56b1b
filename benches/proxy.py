#!/usr/bin/env python3
"""Compares `kafkascope proxy` with a direct TLS connection: throughput, round-trip time and memory.

    proxy.py PROGRAM PROPERTIES [OPTION...]

PROPERTIES are those of a librdkafka client, with PEM files and either no SASL or PLAIN. The options go to the proxy;
the default is --list. Each throughput run writes 300 MB to a new topic, and deletes it. Needs Linux and
confluent-kafka. The exit code is 1 if a goal is missed.
"""

import contextlib
import os
import signal
import socket
import ssl
import statistics
import struct
import subprocess
import sys
import time
import uuid
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import confluent_kafka
from confluent_kafka.admin import AdminClient
from confluent_kafka.cimpl import NewTopic

RUNS = 5
RECORDS = 300_000
RECORD_SIZE = 1000
ROUND_TRIPS = 1000
CONNECTIONS = 500
TIMEOUT = 60

MIN_THROUGHPUT = 0.7
MAX_ADDED_MS = 1
MAX_MEMORY_MB = 200

METADATA, SASL_HANDSHAKE, SASL_AUTHENTICATE = 3, 17, 36

Settings = dict[str, Any]


@dataclass
class Proxy:
    pid: int
    settings: Settings

    def peak_memory_mb(self) -> float:
        status = dict(line.split(":", 1) for line in Path(f"/proc/{self.pid}/status").read_text().splitlines())
        return int(status["VmHWM"].split()[0]) * 1024 / 1e6


def parse_properties(lines: list[str]) -> Settings:
    pairs = (line.split("=", 1) for line in lines if "=" in line and not line.startswith("#"))
    return {key.strip(): value.strip() for key, value in pairs}


@contextlib.contextmanager
def run_proxy(command: list[str], direct: Settings) -> Iterator[Proxy]:
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as process:
        assert process.stderr
        try:
            lines = []
            for line in process.stderr:
                lines.append(line)
                if line.startswith("security.protocol="):
                    break
            else:
                sys.exit("".join(lines))
            yield Proxy(process.pid, direct | parse_properties(lines[-2:]))
        finally:
            process.send_signal(signal.SIGINT)
            # This says whether the recording had gaps.
            print(process.stderr.read(), end="", file=sys.stderr)


class Connection:
    """A minimal client, so that no queue or timer of a library is part of a round trip."""

    def __init__(self, settings: Settings) -> None:
        host, port = settings["bootstrap.servers"].split(",")[0].rsplit(":", 1)
        protocol = settings["security.protocol"].upper()
        self.socket = socket.create_connection((host, int(port)), TIMEOUT)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if protocol.endswith("SSL"):
            context = ssl.create_default_context(cafile=settings.get("ssl.ca.location"))
            if certificate := settings.get("ssl.certificate.location"):
                context.load_cert_chain(certificate, settings["ssl.key.location"], settings.get("ssl.key.password"))
            self.socket = context.wrap_socket(self.socket, server_hostname=host)
        self.responses = self.socket.makefile("rb")
        self.correlation = 0
        if protocol.startswith("SASL"):
            token = f"\0{settings['sasl.username']}\0{settings['sasl.password']}".encode()
            self.exchange(SASL_HANDSHAKE, 1, b"\0\5PLAIN")
            if not self.exchange(SASL_AUTHENTICATE, 0, struct.pack(">i", len(token)) + token).startswith(b"\0\0"):
                sys.exit("the login with PLAIN failed")

    def exchange(self, key: int, version: int, body: bytes) -> bytes:
        self.correlation += 1
        request = struct.pack(">hhih", key, version, self.correlation, 5) + b"bench" + body
        self.socket.sendall(struct.pack(">i", len(request)) + request)
        size, correlation = struct.unpack(">ii", self.responses.read(8))
        assert correlation == self.correlation
        return self.responses.read(size - 4)

    def round_trip_ms(self) -> float:
        """Asks for the brokers and no topics. The proxy has to rewrite the response."""
        start = time.perf_counter()
        self.exchange(METADATA, 4, struct.pack(">i?", 0, False))
        return (time.perf_counter() - start) * 1000

    def close(self) -> None:
        self.responses.close()
        self.socket.close()


def produce(settings: Settings, topic: str) -> float:
    """Returns MB/s, without the time to connect."""
    errors = []
    reports = {"delivery.report.only.error": True, "on_delivery": lambda error, _: errors.append(error)}
    producer = confluent_kafka.Producer(settings | reports | {"queue.buffering.max.messages": RECORDS})
    value = os.urandom(RECORD_SIZE)
    producer.produce(topic, value)
    producer.flush(TIMEOUT)
    start = time.perf_counter()
    for _ in range(RECORDS):
        producer.produce(topic, value)
    if producer.flush(TIMEOUT) or errors:
        sys.exit(f"not all records were delivered: {errors[:1]}")
    return RECORDS * RECORD_SIZE / 1e6 / (time.perf_counter() - start)


def consume(settings: Settings, topic: str) -> float:
    """Returns MB/s after the first record."""
    # By default, librdkafka pauses for a second whenever its queue is full.
    options = {"group.id": topic, "enable.auto.commit": False, "fetch.queue.backoff.ms": 1}
    consumer = confluent_kafka.Consumer(settings | options)
    consumer.assign([confluent_kafka.TopicPartition(topic, 0, 0)])
    consumer.consume(1, TIMEOUT)
    start, left = time.perf_counter(), RECORDS
    while left:
        records = consumer.consume(min(left, 1000), TIMEOUT)
        if not records or records[-1].error():
            sys.exit(f"{left} records didn't arrive")
        left -= len(records)
    elapsed = time.perf_counter() - start
    consumer.close()
    return RECORDS * RECORD_SIZE / 1e6 / elapsed


def throughput(admin: Any, settings: Settings) -> tuple[float, float]:
    topic = f"kafkascope-bench-{uuid.uuid4()}"
    admin.create_topics([NewTopic(topic, 1, 1)])[topic].result()
    try:
        return produce(settings, topic), consume(settings, topic)
    finally:
        admin.delete_topics([topic])[topic].result()


def report(text: str, is_met: bool) -> bool:
    print(text if is_met else f"{text}  MISSED", flush=True)
    return is_met


def compare_throughput(direct: Settings, proxied: Settings) -> bool:
    admin = AdminClient(direct)
    # The first pair warms up the broker.
    runs = [(throughput(admin, direct), throughput(admin, proxied)) for _ in range(RUNS + 1)][1:]
    is_met = True
    for index, name in enumerate(["produce", "consume"]):
        rates = [[run[way][index] for run in runs] for way in (0, 1)]
        texts = [f"{statistics.median(way):.0f} MB/s ({min(way):.0f}-{max(way):.0f})" for way in rates]
        share = statistics.median(rates[1]) / statistics.median(rates[0])
        is_met &= report(f"{name}: direct {texts[0]}, proxy {texts[1]}: {share:.0%}", share >= MIN_THROUGHPUT)
    return is_met


def compare_round_trips(direct: Settings, proxied: Settings) -> bool:
    connections = [Connection(direct), Connection(proxied)]
    times: list[list[float]] = [[], []]
    for run in range(RUNS + 1):
        for connection, samples in zip(connections, times, strict=True):
            measured = [connection.round_trip_ms() for _ in range(ROUND_TRIPS)]
            if run > 0:
                samples += measured
    for connection in connections:
        connection.close()
    without, through = map(statistics.median, times)
    added = through - without
    return report(f"round trip: direct {without:.3f} ms, proxy {through:.3f} ms: {added:+.3f} ms", added < MAX_ADDED_MS)


def measure_memory(proxy: Proxy) -> bool:
    with contextlib.ExitStack() as connections:
        for _ in range(CONNECTIONS):
            connections.enter_context(contextlib.closing(Connection(proxy.settings))).round_trip_ms()
        # Decoding may take longer than forwarding.
        time.sleep(1)
        peak = proxy.peak_memory_mb()
    return report(f"peak memory with {CONNECTIONS} connections: {peak:.0f} MB", peak < MAX_MEMORY_MB)


def main() -> None:
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    program, properties, *options = sys.argv[1:]
    direct = parse_properties(Path(properties).read_text().splitlines())
    command = [program, "proxy", "--client-config", properties, "--listen", "0", *(options or ["--list"])]
    print(f"{os.cpu_count()} cores, load {os.getloadavg()[0]:.1f} at the start", flush=True)
    with run_proxy(command, direct) as proxy:
        is_met = compare_round_trips(direct, proxy.settings)
    with run_proxy(command, direct) as proxy:
        is_met &= measure_memory(proxy)
    with run_proxy(command, direct) as proxy:
        is_met &= compare_throughput(direct, proxy.settings)
        print(f"peak memory in the throughput runs: {proxy.peak_memory_mb():.0f} MB")
    sys.exit(0 if is_met else 1)


if __name__ == "__main__":
    main()
