"""The rebalances of a group, from the coordinator's log and the request log."""

import math
import re
from collections.abc import Iterator
from dataclasses import dataclass

from ..system import LabError
from .logs import MILLISECOND, Line, Logs, Range, Request

JOINED, LEFT, REJOINED = "member joined", "member left", "member rejoined"
TIMED_OUT, TOPIC_CHANGED = "member timed out", "topic changed"
HEARTBEATS = ("CONSUMER_GROUP_HEARTBEAT", "SHARE_GROUP_HEARTBEAT")
MEMBER_ID_REQUIRED = 79
# The reasons in "Preparing to rebalance", with the member's id.
CLASSIC_REASONS = {
    r"Adding new member (\S+)": JOINED,
    r"explicit `LeaveGroup` request for \((\S+)\)": LEFT,
    r"removing member (\S+) on heartbeat expiration": TIMED_OUT,
    r"(?:Updating metadata for(?: static)? member|Leader|.* because static member) (\S+)": REJOINED,
}


@dataclass
class Cause:
    name: str
    client: str | None


@dataclass
class Rebalance:
    group: str
    generation: int
    # The first is the coordinator's. The others were on the wire at once, so no capture shows which it took first.
    causes: list[Cause]
    start: Range
    end: Range
    members: int = 0
    # Whether a response told a member of this generation.
    reached: bool = False


class Group:
    def __init__(self, name: str, logs: Logs, session: float) -> None:
        self.name = name
        self.session = session
        self.requests = [request for request in logs.requests if request.body.get("groupId") == name]
        self.lines = [line for line in logs.lines if re.search(rf"\b(group|Group|GroupId) {name}[] ]", line.text)]

    def of(self, *apis: str) -> list[Request]:
        return [request for request in self.requests if request.api in apis]

    def rebalances(self) -> list[Rebalance]:
        return self.epochs() if self.of(*HEARTBEATS) else self.generations()

    def begin(self, generation: int, cause: str, member: str | None, line: Line) -> Rebalance:
        """Returns a rebalance that ends at once, as it does if no member is left."""
        logged = line.time + MILLISECOND
        own = [request for request in self.requests if request.sent < logged and member in members_in(request)]
        client = own[-1].client if own else None
        if cause == TIMED_OUT:
            # The timer was set no earlier than this. A late heartbeat may still have been on its way.
            alive = [request for request in own if request.answered < logged and request.succeeded()]
            last = [request for request in alive if request.api != "OFFSET_COMMIT" and request.api != "OFFSET_FETCH"][-1]
            start = Range(min(last.sent + self.session, line.time), logged)
            return Rebalance(self.name, generation, [Cause(cause, client)], start, start)
        changes = self.of("JOIN_GROUP", "LEAVE_GROUP", *HEARTBEATS)
        pending = [request for request in changes if request.sent < logged and request.logged > line.time]
        causing = [request for request in pending if member is None or member in members_in(request)]
        if not causing:
            raise LabError(f"no request explains this line of the coordinator: {line.text}")
        earliest = causing[0].sent
        if cause == JOINED:
            # A classic member begins to join by asking for its id.
            earliest = min(earliest, own[0].sent)
        causes = [Cause(cause, client)]
        for request in pending:
            if request not in causing and (rival := self.change_in(request)):
                causes.append(Cause(rival, request.client))
                earliest = min(earliest, request.sent)
        start = Range(earliest, logged)
        return Rebalance(self.name, generation, causes, start, start)

    def change_in(self, request: Request) -> str | None:
        """Returns the cause that a request would be in a stable group."""
        if request.api in HEARTBEATS:
            return {0: JOINED, -1: LEFT}.get(request.body["memberEpoch"])
        if request.api == "LEAVE_GROUP":
            return LEFT
        if request.response["errorCode"] == MEMBER_ID_REQUIRED:
            return None
        earlier = [sync for sync in self.of("SYNC_GROUP") if sync.sent < request.sent]
        return REJOINED if any(sync.member() == request.member() for sync in earlier) else JOINED

    def generations(self) -> list[Rebalance]:
        found: dict[int, Rebalance] = {}
        for line in self.lines:
            if match := re.search(r"Preparing to rebalance .* old generation (\d+) \(reason: (.*)", line.text):
                generation = int(match[1]) + 1
                cause, member = classic_cause(match[2])
                found.setdefault(generation, self.begin(generation, cause, member, line))
            elif match := re.search(r"Stabilized .* generation (\d+) with (\d+) members", line.text):
                found[int(match[1])].members = int(match[2])
                self.end_generation(found[int(match[1])], line)
        return list(found.values())

    def end_generation(self, rebalance: Rebalance, stabilized: Line) -> None:
        joins = [join for join in self.of("JOIN_GROUP") if join.response["generationId"] == rebalance.generation]
        # A static member that restarts gets the same generation, but later.
        members = {join.member() for join in joins if join.succeeded() and join.sent < stabilized.time + MILLISECOND}
        syncs: dict[str, Request] = {}
        for sync in self.of("SYNC_GROUP"):
            if sync.body["generationId"] == rebalance.generation and sync.member() in members:
                syncs.setdefault(sync.member(), sync)
        rebalance.reached = bool(members)
        # A member is refused if the next rebalance has begun.
        accepted = [sync.sent for sync in syncs.values() if sync.succeeded()]
        latest = max((sync.logged for sync in syncs.values()), default=math.inf)
        rebalance.end = Range(max([stabilized.time, *accepted]), latest)

    def epochs(self) -> list[Rebalance]:
        found: list[Rebalance] = []
        members: set[str] = set()
        # For each epoch, the members that don't have their whole assignment yet.
        waiting: dict[int, set[str]] = {}
        for line, event, member, epoch in self.epoch_events():
            if event == "assigned":
                heartbeats = [beat for beat in self.of(*HEARTBEATS) if beat.member() == member]
                done = next((beat.logged for beat in heartbeats if beat.logged > line.time), math.inf)
            else:
                rebalance = self.begin(epoch, event, member, line)
                # After a failed write, the coordinator uses the epoch again.
                found = [earlier for earlier in found if earlier.generation < epoch] + [rebalance]
                if member:
                    members ^= {self.identity(member)}
                rebalance.members = len(members)
                waiting[epoch] = set(members)
                done = rebalance.start.high
            if member is None or event == JOINED:
                continue
            for rebalance in found:
                if rebalance.generation <= epoch and self.identity(member) in waiting[rebalance.generation]:
                    waiting[rebalance.generation].remove(self.identity(member))
                    self.add_assignment(rebalance, member, done)
        for rebalance in found:
            if waiting[rebalance.generation]:
                rebalance.end = Range(rebalance.end.low, math.inf)
        return found

    def add_assignment(self, rebalance: Rebalance, member: str, done: float) -> None:
        """Extends the end by that of a member, which has this or a later assignment by `done`, or is gone."""
        earliest = rebalance.end.low
        epoch, owned = None, set[tuple[str, int]]()
        for beat in self.of(*HEARTBEATS):
            if self.identity(beat.member()) != self.identity(member) or beat.sent > done or not beat.succeeded():
                continue
            assigned = partitions_in(beat) if beat.response["assignment"] else owned
            if beat.response["memberEpoch"] == rebalance.generation and (epoch != rebalance.generation or assigned - owned):
                rebalance.reached = True
                earliest = max(earliest, beat.sent)
            epoch, owned = beat.response["memberEpoch"], assigned
        rebalance.end = Range(earliest, max(done, rebalance.end.high))

    def identity(self, member: str) -> str:
        """A static member stays the same when it restarts with another id."""
        first = next((beat for beat in self.requests if beat.api in HEARTBEATS and beat.member() == member), None)
        return str(first and first.body.get("instanceId") or member)

    def epoch_events(self) -> Iterator[tuple[Line, str, str | None, int]]:
        """Yields each cause with its member and new epoch, and `assigned` when a member has all of an epoch."""
        is_share = bool(self.of("SHARE_GROUP_HEARTBEAT"))
        epoch = 0
        cause, member = TOPIC_CHANGED, None
        for line in self.lines:
            is_bump = False
            if match := re.search(r"ember (\S+) (?:with instance id \S+ )?(joins|left|fenced from) the", line.text):
                cause = {"joins": JOINED, "left": LEFT, "fenced from": TIMED_OUT}[match[2]]
                member = match[1]
                # A share group doesn't log the epoch after a member is gone.
                if is_share and cause != JOINED:
                    is_bump = True
                    epoch += 1
            elif match := re.search(r"Bumped group epoch to (\d+)", line.text):
                is_bump = True
                epoch = int(match[1])
            elif match := re.search(r"Member (\S+) new assignment state: epoch=(\d+), .*state=STABLE", line.text):
                yield line, "assigned", match[1], int(match[2])
            if is_bump:
                yield line, cause, member, epoch
                cause, member = TOPIC_CHANGED, None


def classic_cause(reason: str) -> tuple[str, str]:
    for pattern, cause in CLASSIC_REASONS.items():
        if match := re.match(pattern, reason):
            return cause, match[1]
    raise LabError(f"unknown reason for a rebalance: {reason}")


def members_in(request: Request) -> list[str]:
    if request.api == "LEAVE_GROUP" and "members" in request.body:
        return [member["memberId"] for member in request.body["members"]]
    return [request.member()]


def partitions_in(heartbeat: Request) -> set[tuple[str, int]]:
    topics = heartbeat.response["assignment"]["topicPartitions"]
    return {(topic["topicId"], partition) for topic in topics for partition in topic["partitions"]}
