"""Captures of a deployment, with the requests that its brokers logged meanwhile."""

import contextlib
import json
import re
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ..brokers import REQUEST_PREFIX, folder_of
from ..listeners import port
from ..system import LabError
from ..tcpdump import capturing
from .deployment import BROKERS, Deployment

# The last two seconds bring it to about 200 MB.
BUSY_BYTES = 195_000_000
BUSY_SECONDS = 600


@dataclass(frozen=True)
class View:
    """What one capture sees: the port of a broker, or the host of a client."""

    path: Path
    broker: int | None = None
    host: str | None = None

    def expression(self) -> str:
        return f"host {self.host}" if self.broker is None else f"tcp port {port('PLAINTEXT', self.broker)}"

    def sees(self, broker: int, host: str) -> bool:
        return broker == self.broker or host == self.host


@dataclass(frozen=True)
class Request:
    broker: int
    host: str
    client: str
    api: str
    milliseconds: float
    failed: bool
    # It was logged so far from both ends of the capture that it must be in it.
    certain: bool


@dataclass
class Recording:
    # "broker" and "client"
    views: dict[str, View]
    requests: list[Request]
    # The output of `admin.py describe`.
    before: dict[str, Any]
    after: dict[str, Any]


def record(deployment: Deployment, seconds: int | None) -> Recording:
    """Without `seconds`, it records until the broker's capture has about 200 MB."""
    work, plan = deployment.work, deployment.plan
    before = deployment.admin("describe")
    views = {
        "broker": View(work / "broker.pcap", broker=before["groups"][plan.lagging_group]["coordinator"]),
        "client": View(work / "client.pcap", host=next(iter(plan.applications))),
    }
    logs = {broker: folder_of(work, broker) / "request.log" for broker in BROKERS}

    def log_sizes(after: float) -> dict[int, int]:
        time.sleep(after)
        return {broker: log.stat().st_size for broker, log in logs.items()}

    start = log_sizes(after=1)
    with contextlib.ExitStack() as stack:
        captures = [stack.enter_context(capturing(v.path, v.expression(), deployment.inside)) for v in views.values()]
        # No request waits longer than two seconds.
        first = log_sizes(after=3)
        if seconds is None:
            wait_until_full(views["broker"].path)
        last = log_sizes(after=0 if seconds is None else seconds - 5)
        time.sleep(2)
    if not all(capture.is_complete() for capture in captures):
        raise LabError("tcpdump dropped packets")
    end = log_sizes(after=3)
    requests = [
        parse(line, broker, certain=first[broker] < position <= last[broker])
        for broker, log in logs.items()
        for position, line in client_requests(log, start[broker], end[broker])
    ]
    return Recording(views, requests, before, deployment.admin("describe"))


def record_tls(deployment: Deployment, path: Path) -> None:
    """Starts the applications, and records about 200 MB at one broker. Wireshark needs the handshakes to decrypt."""
    with capturing(path, f"tcp port {port('SSL', BROKERS[0])}", deployment.inside) as capture:
        deployment.start_applications()
        wait_until_full(path)
    if not capture.is_complete():
        raise LabError("tcpdump dropped packets")


def wait_until_full(capture: Path) -> None:
    limit = time.monotonic() + BUSY_SECONDS
    while capture.stat().st_size < BUSY_BYTES and time.monotonic() < limit:
        time.sleep(0.2)


def client_requests(log: Path, start: int, end: int) -> Iterator[tuple[int, bytes]]:
    """Yields the lines of the PLAINTEXT listener in a part of a request log, each with the position of its end."""
    with log.open("rb") as file:
        file.seek(start)
        while file.tell() < end and (line := file.readline()):
            if line.startswith(REQUEST_PREFIX) and line.endswith(b"\n") and b'"listener":"PLAINTEXT"' in line:
                yield file.tell(), line


def parse(line: bytes, broker: int, certain: bool) -> Request:
    entry = json.loads(line.removeprefix(REQUEST_PREFIX))
    return Request(
        broker=broker,
        # HOST:PORT-HOST:PORT, the broker first
        host=re.split("[-:]", entry["connection"])[2],
        client=entry["requestHeader"]["clientId"],
        api=entry["requestHeader"]["requestApiKeyName"],
        milliseconds=entry["totalTimeMs"],
        failed=bool(re.search(rb'"errorCode":[^0]', line)),
        certain=certain,
    )
