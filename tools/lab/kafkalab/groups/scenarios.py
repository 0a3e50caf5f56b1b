"""What happens in a recording. Each scenario has a topic and at most one group, which both have its name."""

import random
import time
from collections.abc import Callable
from dataclasses import dataclass

from .workers import Worker, Workers

LIBRARIES = ("java", "rdkafka")
# With this many, no other group moves with the coordinator of a `move` scenario.
OFFSETS_PARTITIONS = 14
ASSIGNORS = {
    ("eager", "java"): "org.apache.kafka.clients.consumer.RangeAssignor",
    ("eager", "rdkafka"): "range",
    ("cooperative", "java"): "org.apache.kafka.clients.consumer.CooperativeStickyAssignor",
    ("cooperative", "rdkafka"): "cooperative-sticky",
}
TRANSACTION_TIMEOUT_MS = 6000


@dataclass
class Plan:
    story: Callable[[Scenario], None]
    hosts: int
    # The seed chooses one of each. Without a protocol, there is no group.
    protocols: tuple[str, ...] = ("eager", "cooperative", "consumer")
    libraries: tuple[str, ...] = LIBRARIES
    has_feed: bool = True
    # In seconds. Short stories may begin later, which spreads the load.
    latest_start: int = 20


class Scenario:
    def __init__(self, name: str, seed: int, workers: Workers) -> None:
        self.name = name
        self.plan = PLANS[name]
        self.random = random.Random(f"{seed} {name}")
        self.protocol = self.random.choice(self.plan.protocols or ("",))
        self.library = self.random.choice(self.plan.libraries)
        self.partitions = self.random.randint(3, 5)
        self.timing = workers.timing
        self.admin = workers.admin
        self.hosts = [workers.add(self.library) for _ in range(self.plan.hosts)]
        # The producer shares a host with a member, whose capture then shows the ends of other members' partitions.
        self.feed = workers.add("rdkafka", self.hosts[0].host) if self.plan.has_feed else None
        self.members: list[Worker] = []
        self.clients = 0
        self.admin.tell(f"create {name} {self.partitions}")

    def play(self) -> None:
        time.sleep(self.random.uniform(0, self.plan.latest_start))
        if self.feed:
            self.feed.tell(f"feed {self.name}", {"client.id": f"{self.name}-feed", **self.metadata_age("rdkafka")})
        self.plan.story(self)
        # A member that stops reading leaves its group with a lag.
        if self.members and self.protocol != "share" and self.random.random() < 0.6:
            self.random.choice(self.members).tell("pause")
        self.settle()
        if self.feed:
            self.feed.tell("stop")

    def client_id(self) -> str:
        self.clients += 1
        return f"{self.name}-{self.clients}"

    def metadata_age(self, library: str) -> dict[str, object]:
        """Classic groups only learn of new partitions from their metadata."""
        return {"metadata.max.age.ms" if library == "java" else "topic.metadata.refresh.interval.ms": 4000}

    def join(self, member: Worker, more: dict[str, object] | None = None) -> None:
        settings = {"client.id": self.client_id(), "group.id": self.name, **self.metadata_age(self.library)}
        settings["fetch.max.wait.ms" if self.library == "java" else "fetch.wait.max.ms"] = 1000
        if self.protocol != "share":
            settings["auto.offset.reset"] = "earliest"
            settings["auto.commit.interval.ms"] = self.random.choice((1000, 2000))
        if self.protocol == "consumer":
            settings["group.protocol"] = "consumer"
        if assignor := ASSIGNORS.get((self.protocol, self.library)):
            settings["partition.assignment.strategy"] = assignor
            settings["heartbeat.interval.ms"] = self.timing.heartbeat_ms
            settings["session.timeout.ms"] = self.timing.session_ms
        member.tell(f"{'share' if self.protocol == 'share' else 'consume'} {self.name}", settings | (more or {}))
        self.members.append(member)

    def leave(self, member: Worker) -> None:
        member.tell("stop")
        self.members.remove(member)

    def kill(self, member: Worker) -> None:
        member.process.kill()
        self.members.remove(member)
        time.sleep(self.timing.session_ms / 1000)
        self.settle()

    def grow(self) -> None:
        self.partitions += self.random.randint(1, 2)
        self.admin.tell(f"grow {self.name} {self.partitions}")
        self.settle()
        self.settle()

    def await_records(self) -> None:
        for member in self.members:
            member.tell("await-records")

    def settle(self) -> None:
        """Waits so long that most rebalances end. Some don't, and overlap with the next."""
        time.sleep(1 + self.timing.heartbeat_ms / 1000 * self.random.uniform(2, 4))

    def shuffled(self, *steps: Callable[[], None]) -> None:
        for step in self.random.sample(steps, len(steps)):
            step()


def life(group: Scenario) -> None:
    def restart_each() -> None:
        for member in group.random.sample(group.members, len(group.members)):
            group.leave(member)
            group.settle()
            group.join(member)
            group.settle()

    for member in group.hosts:
        group.join(member)
        time.sleep(group.random.uniform(0, 2))
    group.await_records()
    group.settle()
    group.shuffled(restart_each, group.grow, lambda: group.kill(group.random.choice(group.members)))


def static(group: Scenario) -> None:
    restarting, dying, replacement = group.random.sample(group.hosts, 3)

    def restart_elsewhere() -> None:
        group.leave(restarting)
        time.sleep(group.random.uniform(0, 1))
        group.join(replacement, {"group.instance.id": "a"})
        group.settle()

    group.join(restarting, {"group.instance.id": "a"})
    group.settle()
    group.join(dying, {"group.instance.id": "b"})
    group.await_records()
    group.settle()
    group.shuffled(restart_elsewhere, group.grow, lambda: group.kill(dying))
    group.join(restarting, {"group.instance.id": "c"})
    group.settle()


def move(group: Scenario) -> None:
    first, second = group.random.sample(group.hosts, 2)
    group.join(first)
    group.settle()
    group.join(second)
    group.await_records()
    group.settle()
    group.admin.tell(f"move-coordinator {group.name} {OFFSETS_PARTITIONS}")
    group.settle()
    group.settle()
    group.leave(first)
    group.settle()


def read_for_a_while(group: Scenario) -> None:
    group.join(group.hosts[0])
    group.await_records()
    group.settle()
    group.leave(group.hosts[0])
    group.settle()


def reset(group: Scenario) -> None:
    read_for_a_while(group)
    for partition in range(group.partitions):
        group.admin.tell(f"reset {group.name} {partition}")
    group.settle()
    if group.random.random() < 0.5:
        group.join(group.hosts[0])
        group.settle()


def delete_offsets(group: Scenario) -> None:
    read_for_a_while(group)
    for partition in range(group.random.randint(1, group.partitions)):
        group.admin.tell(f"delete-offset {group.name} {partition}")


def delete_group(group: Scenario) -> None:
    read_for_a_while(group)
    group.admin.tell(f"delete-group {group.name} 0")


def quota(scenario: Scenario) -> None:
    client = scenario.client_id()
    scenario.admin.tell(f"quota {client} {scenario.random.randint(1200, 1800)}")
    scenario.settle()
    # Small batches make requests wait behind the one that is throttled.
    scenario.hosts[0].tell("producer", {"client.id": client, "batch.size": 1200})
    scenario.hosts[0].tell(f"send {scenario.name} 50 1000")


def transactions(scenario: Scenario) -> None:
    reader, steady, slow, old, successor = scenario.hosts

    def start(producer: Worker, name: str, timeout_ms: int = 600_000) -> None:
        settings = {"transactional.id": f"{scenario.name}-{name}", "transaction.timeout.ms": timeout_ms}
        producer.tell("producer", {"client.id": scenario.client_id(), **settings})
        producer.tell("init")

    def write(producer: Worker) -> None:
        """Writes to every partition, so that each has all markers."""
        producer.tell("begin")
        producer.tell(f"send {scenario.name} {scenario.partitions + scenario.random.randrange(4)} 10")
        time.sleep(scenario.random.uniform(0.2, 2))

    def complete(producer: Worker, ending: str) -> None:
        write(producer)
        producer.tell(ending)
        time.sleep(scenario.random.uniform(0, 1))

    def time_out() -> None:
        start(slow, "slow", TRANSACTION_TIMEOUT_MS)
        write(slow)
        time.sleep(TRANSACTION_TIMEOUT_MS / 1000 + 5)
        slow.tell("commit-refused")

    def fence() -> None:
        start(old, "fenced")
        write(old)
        start(successor, "fenced")
        complete(successor, "commit")
        old.tell("commit-refused")

    scenario.join(reader, {"isolation.level": "read_committed"})
    start(steady, "steady")
    scenario.shuffled(lambda: complete(steady, "commit"), lambda: complete(steady, "abort"), time_out, fence)
    # This one stays open, and the reader waits behind it.
    write(steady)
    complete(successor, "commit")


PLANS = {
    **{
        f"{protocol}-{library}": Plan(life, 3, (protocol,), (library,), latest_start=6)
        for protocol in ("eager", "cooperative", "consumer", "share")
        for library in LIBRARIES
    },
    "static-classic": Plan(static, 3, ("eager", "cooperative")),
    "static-consumer": Plan(static, 3, ("consumer",)),
    "move-classic": Plan(move, 2, ("eager", "cooperative")),
    "move-consumer": Plan(move, 2, ("consumer",)),
    "reset": Plan(reset, 1),
    "delete-offsets": Plan(delete_offsets, 1),
    "delete-group": Plan(delete_group, 1),
    **{f"quota-{library}": Plan(quota, 1, (), (library,), has_feed=False) for library in LIBRARIES},
    **{f"tx-{library}": Plan(transactions, 5, libraries=(library,), has_feed=False) for library in LIBRARIES},
}
