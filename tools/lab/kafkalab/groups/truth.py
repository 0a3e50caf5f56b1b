"""The truth of a recording. A time is a range from the earliest to the latest that the logs allow."""

import collections
import dataclasses
import json
import math
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

from ..system import LabError
from .logs import MILLISECOND, Batch, Logs, Range, Request
from .rebalances import MEMBER_ID_REQUIRED, Cause, Rebalance, rebalances_of

# Only the delays of slower requests are kept, and those of throttled ones.
SLOW_MS = 20


class Change(NamedTuple):
    earliest: float
    latest: float
    # None if a committed offset was deleted.
    offset: int | None


@dataclasses.dataclass
class Transaction:
    id: str
    producer: int
    client: str
    start: Range
    end: Range
    outcome: str
    ended_by: str | None


class Delay(NamedTuple):
    broker: str
    host: str
    api: str
    sent: float
    answered: float
    least_ms: float
    most_ms: float
    throttle_ms: int
    # When the request before it on its connection was sent. Without that, no capture shows whether it had to wait.
    previous: float = math.inf


@dataclasses.dataclass
class Truth:
    # Names by id.
    topics: dict[str, str]
    rebalances: list[Rebalance]
    transactions: list[Transaction]
    final_lag: dict[str, int]
    log_ends: dict[str, list[Change]]
    commits: dict[str, list[Change]]
    delays: list[Delay]

    @staticmethod
    def collect(work: Path, session: float) -> Truth:
        logs = Logs(work)
        names = sorted({request.body["groupId"] for request in logs.requests if "groupId" in request.body})
        ends = log_ends(logs)
        commits = committed_offsets(logs)
        return Truth(
            logs.topics,
            [rebalance for name in names for rebalance in rebalances_of(name, logs, session)],
            list(transactions(logs)),
            final_lag((work / "described.txt").read_text(), ends, commits),
            ends,
            commits,
            [delay for delay in delays(logs) if delay.most_ms > SLOW_MS or delay.throttle_ms],
        )

    def write(self, path: Path) -> None:
        path.write_text(json.dumps(as_json(self), separators=(",", ":")) + "\n")

    @staticmethod
    def read(path: Path) -> Truth:
        facts = json.loads(path.read_text())
        for event in (*facts["rebalances"], *facts["transactions"]):
            for key in event.keys() & {"start", "end"}:
                event[key] = Range(*(math.inf if limit is None else limit for limit in event[key]))
        for rebalance in facts["rebalances"]:
            rebalance["causes"] = [Cause(**cause) for cause in rebalance["causes"]]
        for key in ("log_ends", "commits"):
            facts[key] = {name: [Change(*change) for change in changes] for name, changes in facts[key].items()}
        facts["rebalances"] = [Rebalance(**rebalance) for rebalance in facts["rebalances"]]
        facts["transactions"] = [Transaction(**transaction) for transaction in facts["transactions"]]
        facts["delays"] = [Delay(*delay) for delay in facts["delays"]]
        return Truth(**facts)


def as_json(value: Any) -> Any:
    """A time that never came is null."""
    if dataclasses.is_dataclass(value):
        return as_json(vars(value))
    if isinstance(value, dict):
        return {key: as_json(member) for key, member in value.items()}
    if isinstance(value, list | tuple):
        return [as_json(element) for element in value]
    if isinstance(value, float):
        return None if value == math.inf else round(value, 6)
    return value


def log_ends(logs: Logs) -> dict[str, list[Change]]:
    written: dict[str, dict[int, Range]] = collections.defaultdict(dict)
    for produce in logs.of("PRODUCE"):
        for partition, offset in logs.appended(produce):
            written[partition].setdefault(offset, produce.span())
    return {
        partition: [
            Change(*(logs.marker_span(partition, batch) if batch.is_marker() else spans[batch.offset]), batch.end)
            for batch in logs.batches[partition]
        ]
        for partition, spans in written.items()
    }


def committed_offsets(logs: Logs) -> dict[str, list[Change]]:
    """The keys are partitions, because a topic has only one group, which has its name."""
    changes: dict[str, list[Change]] = collections.defaultdict(list)
    for request in logs.of("OFFSET_COMMIT", "OFFSET_DELETE", "DELETE_GROUPS"):
        offsets: dict[str, int | None] = {}
        for result in request.response.get("results", []):
            if not result["errorCode"]:
                offsets = {name: None for name in changes if name.rpartition("-")[0] == result["groupId"]}
        asked = partitions_of(logs, request.body)
        for name, result in partitions_of(logs, request.response).items():
            if not result["errorCode"]:
                offsets[name] = asked[name].get("committedOffset")
        for name, offset in offsets.items():
            if not changes[name] or changes[name][-1].offset != offset:
                changes[name].append(Change(*request.span(), offset))
    return changes


def partitions_of(logs: Logs, message: Any) -> dict[str, Any]:
    return {
        f"{logs.topic(topic)}-{partition['partitionIndex']}": partition
        for topic in message.get("topics", [])
        for partition in topic["partitions"]
    }


def final_lag(described: str, ends: dict[str, list[Change]], commits: dict[str, list[Change]]) -> dict[str, int]:
    """Returns what kafka-consumer-groups says. It has to confirm the offsets from the logs, which judge all times."""
    rows = re.findall(r"^\S+ +(?!warm-up)(\S+) +(\d+) +\d+ +\d+ +(\d+)", described, re.MULTILINE)
    lags = {f"{topic}-{partition}": int(lag) for topic, partition, lag in rows}
    from_logs = {}
    for partition, changes in commits.items():
        if changes[-1].offset is not None:
            end = ends[partition][-1].offset if partition in ends else 0
            from_logs[partition] = (end or 0) - changes[-1].offset
    if lags != from_logs:
        raise LabError(f"kafka-consumer-groups and the logs disagree on the lag: {lags.items() ^ from_logs.items()}")
    return lags


def transactional_id(request: Request) -> str | None:
    name: str | None = request.body.get("transactionalId") or request.body.get("v3AndBelowTransactionalId")
    return name


def transactions(logs: Logs) -> Iterator[Transaction]:
    for name in sorted({name for request in logs.of("PRODUCE") if (name := transactional_id(request))}):
        requests = [request for request in logs.requests if transactional_id(request) == name]
        writes = [request for request in requests if request.api in ("ADD_PARTITIONS_TO_TXN", "PRODUCE")]
        while writes:
            transaction = first_transaction(logs, name, writes)
            yield transaction
            writes = [write for write in writes if write.sent > transaction.end.low]


def first_transaction(logs: Logs, name: str, writes: list[Request]) -> Transaction:
    accepted = next(write for write in writes if write.api == "PRODUCE" and any(logs.appended(write)))
    start = Range(writes[0].sent, accepted.logged)
    partition, offset = next(logs.appended(accepted))
    producer = next(batch.producer for batch in logs.batches[partition] if batch.offset == offset)
    markers: dict[str, Batch] = {}
    for partition, batches in logs.batches.items():
        for batch in batches:
            if batch.producer == producer and batch.is_marker() and batch.time > accepted.answered:
                markers.setdefault(partition, batch)
    if not markers:
        return Transaction(name, producer, accepted.client, start, Range(math.inf, math.inf), "open", None)
    first = min(marker.time for marker in markers.values())
    last = max(logs.marker_span(partition, marker).high for partition, marker in markers.items())
    outcome = "committed" if all(marker.commits() for marker in markers.values()) else "aborted"
    for request in logs.of("END_TXN", "INIT_PRODUCER_ID"):
        if transactional_id(request) == name and accepted.sent < request.sent < first + MILLISECOND:
            ended_by = "producer" if request.api == "END_TXN" else "successor"
            end = Range(request.sent, max(last, request.logged))
            return Transaction(name, producer, accepted.client, start, end, outcome, ended_by)
    # The coordinator writes its decision to its own log before the markers.
    states = [batches for partition, batches in logs.batches.items() if partition.startswith("__transaction_state")]
    decided = max(batch.time for log in states for batch in log if name.encode() in batch.data and batch.time <= first)
    return Transaction(name, producer, accepted.client, start, Range(decided, last), outcome, "coordinator")


def may_wait(request: Request) -> bool:
    """Whether the remote time of a request is a wait for records or members, and not the coordinator's own work."""
    if request.api == "JOIN_GROUP":
        return bool(request.response["errorCode"] != MEMBER_ID_REQUIRED)
    if request.api == "SYNC_GROUP":
        return not request.body["assignments"]
    return request.api in ("FETCH", "SHARE_FETCH")


def delays(logs: Logs) -> Iterator[Delay]:
    """Yields how long each request took without the waits that were intended."""
    # When each connection could go on after its previous response and throttle.
    free: dict[tuple[str, str], Range] = {}
    last_sent: dict[tuple[str, str], float] = {}
    for request in logs.requests:
        entry = request.entry
        connection = (request.source, request.broker)
        since = free.get(connection, Range(0, 0))
        least = 0.0
        if request.api == "PRODUCE":
            work = entry["requestQueueTimeMs"] + entry["localTimeMs"]
            least = min(work, 1000 * (request.answered - max(request.sent, since.high)))
        most = 1000 * (request.answered - max(request.sent, since.low))
        if may_wait(request):
            most -= min(entry["remoteTimeMs"], request.body.get("maxWaitMs", math.inf))
        # A throttle begins when the response is queued, shortly before it is sent.
        throttle = entry["throttleTimeMs"]
        remaining = max(throttle - entry["responseQueueTimeMs"] - entry["sendTimeMs"], 0)
        free[connection] = Range(request.answered + remaining / 1000, request.answered + throttle / 1000)
        host = request.source.partition(":")[0]
        previous = last_sent.get(connection, request.sent)
        last_sent[connection] = request.sent
        yield Delay(request.broker, host, request.api, request.sent, request.answered, least, most, throttle, previous)
