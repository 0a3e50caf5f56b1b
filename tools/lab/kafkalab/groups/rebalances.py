"""The rebalances of a group, from the coordinator's log and the request log."""

import itertools
import math
import re
from collections.abc import Iterator
from dataclasses import dataclass

from ..system import LabError
from .logs import MILLISECOND, Line, Logs, Range, Request

JOINED, LEFT, REJOINED = "member joined", "member left", "member rejoined"
TIMED_OUT, TOPIC_CHANGED = "member timed out", "topic changed"
HEARTBEATS = ("CONSUMER_GROUP_HEARTBEAT", "SHARE_GROUP_HEARTBEAT")
MEMBERSHIP = ("JOIN_GROUP", "SYNC_GROUP", "HEARTBEAT", "LEAVE_GROUP", *HEARTBEATS)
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
    # None if the logs name none.
    name: str | None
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


def rebalances_of(name: str, logs: Logs, session: float) -> list[Rebalance]:
    has_epochs = any(heartbeat.body["groupId"] == name for heartbeat in logs.of(*HEARTBEATS))
    group = ModernGroup(name, logs, session) if has_epochs else ClassicGroup(name, logs, session)
    group.read()
    rebalances = list(group.rebalances.values())
    include_skipped(rebalances)
    return rebalances


def include_skipped(rebalances: list[Rebalance]) -> None:
    """One assignment can follow several epochs. Its members have waited since the first of them."""
    for skipped, rebalance in itertools.pairwise(rebalances):
        if skipped.members and not skipped.reached and skipped.generation + 1 == rebalance.generation:
            rebalance.causes = skipped.causes
            rebalance.start = skipped.start


class Group:
    def __init__(self, name: str, logs: Logs, session: float) -> None:
        self.name = name
        self.session = session
        self.requests = [request for request in logs.requests if request.body.get("groupId") == name]
        self.growth = [request for request in logs.of("CREATE_PARTITIONS") if request.body["topics"][0]["name"] == name]
        self.lines = [line for line in logs.lines if re.search(rf"\b(group|Group|GroupId) {name}[] ]", line.text)]
        self.rebalances: dict[int, Rebalance] = {}

    def of(self, *apis: str) -> list[Request]:
        return [request for request in self.requests if request.api in apis]

    def begin(self, generation: int, cause: str | None, member: str | None, line: Line) -> Rebalance:
        """Returns a rebalance that ends at once, as it does if no member is left."""
        logged = line.time + MILLISECOND
        earlier = [request for request in self.of(*MEMBERSHIP) if request.sent < logged]
        own = [request for request in earlier if member is None or member in members_in(request)]
        pending = [request for request in earlier if request.answered > line.time]
        # The coordinator logs no cause if a topic has changed, but the request log has that.
        growth = self.growth.pop(0) if cause is None and self.growth and self.growth[0].sent < logged else None
        causes = [Cause(TOPIC_CHANGED if growth else cause, own[-1].client if member else None)]
        if cause == TIMED_OUT:
            last = [request for request in own if request not in pending and request.succeeded()][-1]
            earliest = min(last.sent + self.session, line.time)
        elif cause == JOINED:
            # A classic member begins to join by asking for its id.
            earliest = own[0].sent
        else:
            earliest = min((request.sent for request in own if request in pending), default=own[-1].sent)
        if growth:
            earliest = min(earliest, growth.sent)
        for request in pending:
            if request.client != causes[0].client and (rival := self.change_in(request)):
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
        if request.api != "JOIN_GROUP" or request.response["errorCode"] == MEMBER_ID_REQUIRED:
            return None
        earlier = [sync for sync in self.of("SYNC_GROUP") if sync.sent < request.sent]
        return REJOINED if any(sync.member() == request.member() for sync in earlier) else JOINED


class ClassicGroup(Group):
    def read(self) -> None:
        for line in self.lines:
            if match := re.search(r"Preparing to rebalance .* old generation (\d+) \(reason: (.*)", line.text):
                generation = int(match[1]) + 1
                cause, member = classic_cause(match[2])
                self.rebalances.setdefault(generation, self.begin(generation, cause, member, line))
            elif match := re.search(r"Stabilized .* generation (\d+) with (\d+) members", line.text):
                rebalance = self.rebalances[int(match[1])]
                rebalance.members = int(match[2])
                self.end(rebalance, line)

    def end(self, rebalance: Rebalance, stabilized: Line) -> None:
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


class ModernGroup(Group):
    """A KIP-848 or share group."""

    def __init__(self, name: str, logs: Logs, session: float) -> None:
        super().__init__(name, logs, session)
        self.heartbeats = self.of(*HEARTBEATS)
        # A static member keeps its identity when it restarts with another id.
        self.identities: dict[str, str] = {}
        for beat in self.heartbeats:
            self.identities.setdefault(beat.member(), beat.body.get("instanceId") or beat.member())
        self.members: set[str] = set()
        # For each epoch, the members that don't have their whole assignment yet.
        self.waiting: dict[int, set[str]] = {}

    def read(self) -> None:
        is_share = self.heartbeats[0].api == "SHARE_GROUP_HEARTBEAT"
        # The line that names a cause precedes that of its epoch.
        cause: str | None = None
        member: str | None = None
        for line in self.lines:
            epoch = None
            if match := re.search(r"ember (\S+) (?:with instance id \S+ )?(joins|left|fenced from) the", line.text):
                # A member that repeats its first heartbeat is logged again.
                if match[2] == "joins" and self.identities[match[1]] in self.members:
                    continue
                cause = {"joins": JOINED, "left": LEFT, "fenced from": TIMED_OUT}[match[2]]
                member = match[1]
                # A share group doesn't log its epoch after a member is gone.
                if is_share and cause != JOINED:
                    epoch = max(self.rebalances) + 1
            elif match := re.search(r"Bumped group epoch to (\d+)", line.text):
                epoch = int(match[1])
            elif match := re.search(r"Member (\S+) new assignment state: epoch=(\d+), .*state=STABLE", line.text):
                later = (beat for beat in self.heartbeats if beat.member() == match[1] and beat.answered > line.time)
                self.finish(self.identities[match[1]], int(match[2]), next((beat.logged for beat in later), math.inf))
            if epoch:
                self.bump(self.begin(epoch, cause, member, line), member)
                cause, member = None, None
        for epoch, rebalance in self.rebalances.items():
            if self.waiting[epoch]:
                rebalance.end = Range(rebalance.end.low, math.inf)

    def bump(self, rebalance: Rebalance, member: str | None) -> None:
        if member and rebalance.causes[0].name == JOINED:
            self.members.add(self.identities[member])
        elif member:
            self.members.discard(self.identities[member])
            self.finish(self.identities[member], rebalance.generation, rebalance.start.high)
        rebalance.members = len(self.members)
        self.rebalances[rebalance.generation] = rebalance
        self.waiting[rebalance.generation] = set(self.members)

    def finish(self, identity: str, epoch: int, time: float) -> None:
        """Notes that all epochs up to this one no longer wait for a member: it has its assignment, or is gone."""
        own = [beat for beat in self.heartbeats if self.identities[beat.member()] == identity and beat.sent < time]
        for number, rebalance in self.rebalances.items():
            if number > epoch or identity not in self.waiting[number]:
                continue
            self.waiting[number].remove(identity)
            steps = [beat.sent for beat in progress(own) if beat.response["memberEpoch"] == number]
            rebalance.reached |= bool(steps)
            rebalance.end = Range(max([rebalance.end.low, *steps]), max(rebalance.end.high, time))


def progress(heartbeats: list[Request]) -> Iterator[Request]:
    """Yields the heartbeats of a member that moved it to another epoch, or gave it more partitions."""
    epoch = None
    owned: set[tuple[str, int]] = set()
    for heartbeat in filter(Request.succeeded, heartbeats):
        assigned = partitions_in(heartbeat) if heartbeat.response["assignment"] else owned
        if heartbeat.response["memberEpoch"] != epoch or assigned - owned:
            yield heartbeat
        epoch = heartbeat.response["memberEpoch"]
        owned = assigned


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
