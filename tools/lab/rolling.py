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
import os
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from kafkalab import kafka
from kafkalab.brokers import CLUSTER_ID, LOGGING, becomes_true
from kafkalab.production.clients import SOURCES
from kafkalab.production.deployment import say
from kafkalab.system import Command, LabError, require, run, run_main, work_area, write_lines
from kafkalab.tcpdump import capturing

CONTROLLER = 9
NODES = {CONTROLLER: "10.83.0.9", 1: "10.83.0.11", 2: "10.83.0.12", 3: "10.83.0.13"}
BROKERS = (1, 2, 3)
PRODUCER = "10.83.0.50"
CONSUMERS = ("10.83.0.61", "10.83.0.62")
SERVERS = ",".join(f"{NODES[broker]}:9092" for broker in BROKERS)
# These are also in Orders.java.
TOPIC, GROUP = "orders", "billing"
SETTINGS = (
    f"controller.quorum.voters={CONTROLLER}@{NODES[CONTROLLER]}:9093",
    "controller.listener.names=CONTROLLER",
    "min.insync.replicas=2",
    # Leaders return to a restarted broker within the recording.
    "leader.imbalance.check.interval.seconds=5",
    # These keep the capture small.
    "offsets.topic.num.partitions=1",
    "replica.fetch.wait.max.ms=2000",
    "metadata.max.idle.interval.ms=0",
)
STEADY_SECONDS = 8


class Network:
    """Namespaces on a bridge that leads nowhere else, and the processes in them."""

    def __init__(self, work: Path, libs: Path, cleanup: contextlib.ExitStack) -> None:
        self.work, self.libs, self.cleanup = work, libs, cleanup
        hub = self.add_namespace("hub")
        run(["ip", "-n", hub, "link", "add", "name", "switch", "up", "type", "bridge"])
        for number, host in enumerate([*NODES.values(), PRODUCER, *CONSUMERS]):
            namespace, port = self.add_namespace(host), f"port{number}"
            run(["ip", "-n", hub, "link", "add", "name", port, "type", "veth", "peer", "eth0", "netns", namespace])
            run(["ip", "-n", hub, "link", "set", port, "master", "switch", "up"])
            commands = f"address add {host}/24 dev eth0\nlink set eth0 up\nlink set lo up\n"
            run(["ip", "-n", namespace, "-batch", "-"], stdin=commands)

    def add_namespace(self, host: str) -> str:
        namespace = self.at(host)[-1]
        run(["ip", "netns", "add", namespace])
        self.cleanup.callback(run, ["ip", "netns", "delete", namespace])
        return namespace

    def at(self, host: str) -> list[str]:
        """Returns the prefix that runs a command at a host."""
        return ["ip", "netns", "exec", f"rolling{os.getpid()}-{host}"]

    def spawn(self, host: str, command: Command) -> "subprocess.Popen[bytes]":
        with (self.work / f"{host}.log").open("a") as log:
            process = subprocess.Popen([*self.at(host), *command], stdin=subprocess.PIPE, stdout=log, stderr=log)
        self.cleanup.callback(process.wait)
        self.cleanup.callback(process.kill)
        return process

    def tool(self, name: str, *arguments: str) -> str:
        return run([*self.at(PRODUCER), *kafka.tool(self.libs, name, ["--bootstrap-server", SERVERS, *arguments])])

    def format(self, node: int) -> None:
        folder = self.work / str(node)
        folder.mkdir()
        (folder / "log4j.properties").write_text(LOGGING.format(folder=folder))
        role, name, port = ("controller", "CONTROLLER", 9093) if node == CONTROLLER else ("broker", "PLAINTEXT", 9092)
        own = [f"process.roles={role}", f"node.id={node}", f"listeners={name}://{NODES[node]}:{port}"]
        write_lines(folder / "server.properties", [*own, f"log.dirs={folder}/data", *SETTINGS])
        arguments = ["format", "-t", CLUSTER_ID, "-c", str(folder / "server.properties")]
        run([*self.at(NODES[node]), *kafka.java(self.libs, "kafka.tools.StorageTool", *arguments)])

    def launch(self, node: int) -> "subprocess.Popen[bytes]":
        folder = self.work / str(node)
        (folder / "server.log").write_text("")
        jvm = ["-Xmx512m", "-Djava.net.preferIPv4Stack=true", f"-Dlog4j2.configurationFile={folder}/log4j.properties"]
        return self.spawn(NODES[node], kafka.java(self.libs, "kafka.Kafka", f"{folder}/server.properties", jvm=jvm))

    def wait_until_started(self, node: int) -> None:
        log = self.work / str(node) / "server.log"
        if not becomes_true(lambda: "Kafka Server started" in log.read_text(), 120):
            raise LabError(f"node {node} doesn't start: see {log}")

    def client(self, host: str, role: str, name: str) -> "subprocess.Popen[bytes]":
        jvm = [*kafka.SMALL_JVM, "-Djava.net.preferIPv4Stack=true", "-cp", f"{self.work}:{self.libs}/*"]
        return self.spawn(host, ["java", *jvm, "Orders", role, SERVERS, name])

    def logged(self, host: str, event: str) -> dict[str, int]:
        """Counts the records of each partition for which a client logged the event."""
        log = (self.work / f"{host}.log").read_text()
        return dict(collections.Counter(re.findall(rf"^{event} (\d+)$", log, re.MULTILINE)))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("out", type=Path, metavar="OUT", help="the folder to write to")
    out = parser.parse_args().out
    if sys.platform != "linux" or os.geteuid() != 0:
        raise LabError("needs Linux and root, for the network namespaces")
    require("java", "javac", "ip", "tcpdump")
    libs, work = kafka.install(work_area(), kafka.VERSION), work_area() / "rolling"
    shutil.rmtree(work, ignore_errors=True)
    work.mkdir()
    out.mkdir(parents=True, exist_ok=True)
    run(["javac", "-proc:none", "-cp", f"{libs}/*", "-d", work, SOURCES / "Orders.java"])
    with contextlib.ExitStack() as cleanup:
        network = Network(work, libs, cleanup)
        say("starting the cluster")
        for node in NODES:
            network.format(node)
        nodes = {node: network.launch(node) for node in NODES}
        for node in NODES:
            network.wait_until_started(node)
        network.tool("topics", "--create", "--topic", TOPIC, "--replica-assignment", "1:2:3,2:3:1,3:1:2")
        with capturing(work / "all.pcap", "tcp", network.at("hub"), "switch") as capture:
            restarts = restart_under_load(network, nodes)
        if not capture.is_complete():
            raise LabError(f"the capture is incomplete: {capture.report}")
        facts = {**truth(network), "restarts": restarts}
    (out / "all-hosts.truth.json").write_text(json.dumps(facts, indent=1, sort_keys=True) + "\n")
    (out / "all-hosts.pcap.gz").write_bytes(gzip.compress((work / "all.pcap").read_bytes(), mtime=0))
    say(f"wrote {out}")
    return 0


def restart_under_load(network: Network, nodes: dict[int, "subprocess.Popen[bytes]"]) -> list[dict[str, float]]:
    """Runs the clients, and returns when each broker was told to stop and when it was back."""
    consumers = [network.client(host, "consume", f"{GROUP}-{n}") for n, host in enumerate(CONSUMERS, 1)]
    producer = network.client(PRODUCER, "produce", "shop")
    if not becomes_true(lambda: all(network.logged(host, "received") for host in CONSUMERS), 60):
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
    content = network.tool("consume", *reading, "--formatter-property", "print.partition=true")
    records = re.findall(r"^Partition:(\d+)\t(.*)$", content, re.MULTILINE)
    offsets = network.tool("groups", "--describe", "--group", GROUP)
    committed = re.findall(rf"^{GROUP} +{TOPIC} +(\d+) +(\d+)", offsets, re.MULTILINE)
    return {
        "brokers": {f"{NODES[broker]}:9092": broker for broker in BROKERS},
        "records": dict(collections.Counter(partition for partition, _ in records)),
        "duplicates": len(records) - len(set(records)),
        "acknowledged": network.logged(PRODUCER, "acked"),
        "failed": network.logged(PRODUCER, "failed"),
        "received": {host: network.logged(host, "received") for host in CONSUMERS},
        "committed": {partition: int(offset) for partition, offset in committed},
    }


if __name__ == "__main__":
    run_main(main)
