#!/usr/bin/env -S python3 -B
"""Records a rolling restart of three brokers at all hosts at once.

A controller, three brokers, a producer and two members of a group each have a network namespace and an address. The
capture is that of the bridge between them, so the packets of one address are what that host would have captured. It
begins before the clients start, and ends after they have ended. OUT gets all-hosts.pcap.gz and its truth.

Needs Linux and root. See README.md beside this file.
"""

import argparse
import collections
import contextlib
import gzip
import json
import re
import time
from pathlib import Path
from typing import Any

from kafkalab import kafka
from kafkalab.brokers import becomes_true
from kafkalab.network import NODES, Network, Process
from kafkalab.production.clients import SOURCES
from kafkalab.production.deployment import say
from kafkalab.system import LabError, run, run_main

BROKERS = (1, 2, 3)
PRODUCER = "10.83.0.50"
CONSUMERS = ("10.83.0.61", "10.83.0.62")
# These are also in Orders.java.
TOPIC, GROUP = "orders", "billing"
SETTINGS = (
    "min.insync.replicas=2",
    # Leaders return to a restarted broker within the recording.
    "leader.imbalance.check.interval.seconds=5",
    # These keep the capture small.
    "offsets.topic.num.partitions=1",
    "replica.fetch.wait.max.ms=2000",
    "metadata.max.idle.interval.ms=0",
)
STEADY_SECONDS = 8


def start_client(network: Network, host: str, role: str, name: str) -> Process:
    jvm = [*kafka.SMALL_JVM, "-Djava.net.preferIPv4Stack=true", "-cp", f"{network.work}:{network.libs}/*"]
    return network.spawn(host, ["java", *jvm, "Orders", role, network.servers, name])


def logged(network: Network, host: str, event: str) -> dict[str, int]:
    """Counts the records of each partition for which a client logged the event."""
    log = (network.work / f"{host}.log").read_text()
    return dict(collections.Counter(re.findall(rf"^{event} (\d+)$", log, re.MULTILINE)))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("out", type=Path, metavar="OUT", help="the folder to write to")
    out = parser.parse_args().out
    with contextlib.ExitStack() as cleanup:
        network = Network("rolling", BROKERS, cleanup)
        out.mkdir(parents=True, exist_ok=True)
        run(["javac", "-proc:none", "-cp", f"{network.libs}/*", "-d", network.work, SOURCES / "Orders.java"])
        for host in (PRODUCER, *CONSUMERS):
            network.add_host(host)
        say("starting the cluster")
        nodes = network.start_cluster(SETTINGS)
        network.tool(PRODUCER, "topics", "--create", "--topic", TOPIC, "--replica-assignment", "1:2:3,2:3:1,3:1:2")
        with network.capturing(network.work / "all.pcap", "tcp"):
            restarts = restart_under_load(network, nodes)
        facts = {**truth(network), "restarts": restarts}
    (out / "all-hosts.truth.json").write_text(json.dumps(facts, indent=1, sort_keys=True) + "\n")
    (out / "all-hosts.pcap.gz").write_bytes(gzip.compress((network.work / "all.pcap").read_bytes(), mtime=0))
    say(f"wrote {out}")
    return 0


def restart_under_load(network: Network, nodes: dict[int, Process]) -> list[dict[str, float]]:
    """Runs the clients, and returns when each broker was told to stop and when it was back."""
    consumers = [start_client(network, host, "consume", f"{GROUP}-{n}") for n, host in enumerate(CONSUMERS, 1)]
    producer = start_client(network, PRODUCER, "produce", "shop")
    if not becomes_true(lambda: all(logged(network, host, "received") for host in CONSUMERS), 60):
        raise LabError(f"the consumers get no records: see the logs in {network.work}")
    time.sleep(STEADY_SECONDS)
    restarts = []
    for broker in BROKERS:
        say(f"restarting broker {broker}")
        stopped = time.time()
        nodes[broker].terminate()
        nodes[broker].wait(60)
        nodes[broker] = network.launch(broker)
        network.wait_until_started(broker)
        restarts.append({"broker": broker, "stopped": stopped, "started": time.time()})
        time.sleep(STEADY_SECONDS)
    # The consumers get the last records, and commit them when they end.
    for client in (producer, *consumers):
        client.communicate(timeout=60)
        time.sleep(2)
    return restarts


def truth(network: Network) -> dict[str, Any]:
    """What the topic, the group and the clients' logs say afterwards. The keys of counts are partitions."""
    reading = ["--topic", TOPIC, "--from-beginning", "--timeout-ms", "8000"]
    content = network.tool(PRODUCER, "consume", *reading, "--formatter-property", "print.partition=true")
    records = re.findall(r"^Partition:(\d+)\t(.*)$", content, re.MULTILINE)
    offsets = network.tool(PRODUCER, "groups", "--describe", "--group", GROUP)
    committed = re.findall(rf"^{GROUP} +{TOPIC} +(\d+) +(\d+)", offsets, re.MULTILINE)
    return {
        "brokers": {f"{NODES[broker]}:9092": broker for broker in BROKERS},
        "records": dict(collections.Counter(partition for partition, _ in records)),
        "duplicates": len(records) - len(set(records)),
        "acknowledged": logged(network, PRODUCER, "acked"),
        "failed": logged(network, PRODUCER, "failed"),
        "received": {host: logged(network, host, "received") for host in CONSUMERS},
        "committed": {partition: int(offset) for partition, offset in committed},
    }


if __name__ == "__main__":
    run_main(main)
