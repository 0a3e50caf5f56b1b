"""What production.py needs of the Admin API. Prints JSON.

admin.py create TOPIC... | stable | describe
"""

import base64
import json
import struct
import sys
from collections.abc import Callable
from typing import Any

from confluent_kafka import (
    ConsumerGroupState,
    ConsumerGroupTopicPartitions,
    IsolationLevel,
    TopicCollection,
    TopicPartition,
)
from confluent_kafka.admin import AdminClient, NewTopic, OffsetSpec

SERVERS = "127.0.0.1:9092,127.0.0.1:9093,127.0.0.1:9094"
BROKERS, PARTITIONS = 3, 10

admin = AdminClient({"bootstrap.servers": SERVERS, "client.id": "admin", "log_level": 3})


def create(*names: str) -> None:
    while len(admin.list_topics(timeout=60).brokers) < BROKERS:
        admin.poll(0.5)
    topics = [NewTopic(name, PARTITIONS, BROKERS) for name in names]
    results(admin.create_topics(topics, request_timeout=180, operation_timeout=180))


def stable() -> dict[str, int]:
    """Counts the members with partitions in each stable group."""
    return {
        name: sum(bool(member.assignment.topic_partitions) for member in group.members)
        for name, group in groups().items()
        if group.state == ConsumerGroupState.STABLE
    }


def describe() -> dict[str, Any]:
    names = TopicCollection(list(admin.list_topics(timeout=60).topics))
    topics = results(admin.describe_topics(names, request_timeout=60))
    return {
        "topics": {name: describe_topic(topic) for name, topic in topics.items()},
        "groups": {name: describe_group(name, group) for name, group in groups().items()},
    }


def describe_topic(topic: Any) -> dict[str, Any]:
    raw = struct.pack(">qq", topic.topic_id.get_most_significant_bits(), topic.topic_id.get_least_significant_bits())
    return {
        "id": base64.urlsafe_b64encode(raw).decode().rstrip("="),
        "leaders": [partition.leader.id for partition in sorted(topic.partitions, key=lambda partition: partition.id)],
    }


def describe_group(name: str, group: Any) -> dict[str, Any]:
    offsets = admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(name)])[name].result()
    commits = {(p.topic, p.partition): p.offset for p in offsets.topic_partitions}
    assigned = [p for member in group.members for p in member.assignment.topic_partitions]
    latest = {TopicPartition(p.topic, p.partition): OffsetSpec.latest() for p in assigned}
    ends = results(admin.list_offsets(latest, isolation_level=IsolationLevel.READ_UNCOMMITTED, request_timeout=60))
    return {
        "coordinator": group.coordinator.id,
        "lag": sum(end.offset - max(0, commits.get((p.topic, p.partition), 0)) for p, end in ends.items()),
        "members": [
            {
                "client": member.client_id,
                "host": member.host.lstrip("/"),
                "topics": sorted({p.topic for p in member.assignment.topic_partitions}),
            }
            for member in group.members
        ],
    }


def groups() -> dict[str, Any]:
    names = [group.group_id for group in admin.list_consumer_groups(request_timeout=60).result().valid]
    return results(admin.describe_consumer_groups(names, request_timeout=60)) if names else {}


def results(futures: dict[Any, Any]) -> dict[Any, Any]:
    return {key: future.result() for key, future in futures.items()}


if __name__ == "__main__":
    actions: dict[str, Callable[..., object]] = {"create": create, "stable": stable, "describe": describe}
    print(json.dumps(actions[sys.argv[1]](*sys.argv[2:])))
