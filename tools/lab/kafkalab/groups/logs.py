"""What the brokers wrote during a recording. Times are seconds since the epoch."""

import json
import struct
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

from ..brokers import REQUEST_PREFIX
from . import pcap

# The logs round times down to this.
MILLISECOND = 0.001
CONTROL_BATCH = 0x20


class Range(NamedTuple):
    """A true value lies in it. For a time, that is from the earliest to the latest."""

    low: float
    high: float


@dataclass
class Request:
    api: str
    client: str
    # Address and port.
    source: str
    broker: str
    body: Any
    response: Any
    # The whole line of the request log.
    entry: Any
    # The log can't say how long a request lay in the socket of a busy broker, so two times are those of packets.
    sent: float
    answered: float
    logged: float

    def span(self) -> Range:
        return Range(self.sent, self.logged)

    def member(self) -> str:
        """A member may only get its id in the response."""
        return str(self.body.get("memberId") or self.response.get("memberId"))

    def succeeded(self) -> bool:
        return not self.response.get("errorCode")


@dataclass
class Line:
    time: float
    text: str


@dataclass
class Batch:
    offset: int
    end: int
    time: float
    producer: int
    data: bytes

    def is_marker(self) -> bool:
        return bool(self.data[22] & CONTROL_BATCH)

    def commits(self) -> bool:
        """Reads the type in the key of a marker."""
        return self.data[69] == 1


class Logs:
    def __init__(self, work: Path) -> None:
        self.requests = sorted(captured_requests(work), key=lambda request: request.sent)
        lines = sorted(read_lines(work, "server.log"), key=lambda line: line.time)
        self.lines = [line for line in lines if line.time <= self.requests[-1].sent]
        # These aren't captured if a broker sends them to itself.
        self.marker_writes = [line for line in read_lines(work, "request.log") if '"WRITE_TXN_MARKERS"' in line.text]
        self.batches = {path.parent.name: list(read_batches(path)) for path in work.glob("[12]/data/*/*.log")}
        self.topics = {
            topic["topicId"]: topic["name"]
            for request in self.of("METADATA")
            for topic in request.response["topics"]
            if topic["name"] and not topic["errorCode"]
        }

    def of(self, *apis: str) -> list[Request]:
        return [request for request in self.requests if request.api in apis]

    def topic(self, element: Any) -> str:
        """Returns the name of a topic in a request or response, which may only have its id."""
        return str(element.get("name") or self.topics[element["topicId"]])

    def marker_span(self, partition: str, marker: Batch) -> Range:
        """Returns the time from a marker's timestamp until the request that wrote it was done."""
        topic, _, index = partition.rpartition("-")
        done = [
            line.time + MILLISECOND
            for line in self.marker_writes
            for asked in entry_of(line)["request"]["markers"]
            for written in asked["topics"]
            if line.time >= marker.time and asked["producerId"] == marker.producer
            if written["name"] == topic and int(index) in written["partitionIndexes"]
        ]
        return Range(marker.time, min(done))

    def appended(self, produce: Request) -> Iterator[tuple[str, int]]:
        """Yields the partition and the first offset of each accepted batch."""
        for topic in produce.response["responses"]:
            for partition in topic["partitionResponses"]:
                if not partition["errorCode"]:
                    yield f"{self.topic(topic)}-{partition['index']}", partition["baseOffset"]


def read_lines(work: Path, name: str) -> Iterator[Line]:
    for path in work.glob(f"[12]/{name}"):
        # The broker was killed, so its last line may be incomplete.
        for line in path.read_text().split("\n")[:-1]:
            time, _, text = line.partition(" ")
            if time.isdigit():
                yield Line(int(time) * MILLISECOND, text)


def entry_of(line: Line) -> Any:
    return json.loads(line.text.removeprefix(REQUEST_PREFIX.decode()))


def captured_requests(work: Path) -> Iterator[Request]:
    times = pcap.message_times(pcap.packets((work / "all.pcap").read_bytes()))
    for line in read_lines(work, "request.log"):
        entry = entry_of(line)
        header = entry["requestHeader"]
        broker, source, *_ = entry["connection"].split("-")
        sent = times.get((source, broker, header["correlationId"]))
        if sent is None:
            continue
        logged = line.time + MILLISECOND
        answered = times.get((broker, source, header["correlationId"]), logged)
        api, client = header["requestApiKeyName"], header["clientId"]
        body, response = entry["request"], entry["response"]
        yield Request(api, client, source, broker, body, response, entry, sent, answered, max(logged, answered))


def read_batches(segment: Path) -> Iterator[Batch]:
    data = segment.read_bytes()
    at = 0
    while at < len(data):
        offset, size, last_delta, time, producer = struct.unpack_from(">qi11xi8xqq", data, at)
        yield Batch(offset, offset + last_delta + 1, time * MILLISECOND, producer, data[at : at + 12 + size])
        at += 12 + size
