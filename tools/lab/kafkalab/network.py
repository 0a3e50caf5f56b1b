"""A cluster and its clients on a bridge, with a network namespace for each host."""

import contextlib
import os
import shutil
import subprocess
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path

from . import kafka
from .brokers import CLUSTER_ID, LOGGING, becomes_true
from .system import Command, LabError, require, run, work_area, write_lines
from .tcpdump import capturing

CONTROLLER = 9
NODES = {CONTROLLER: "10.83.0.9", 1: "10.83.0.11", 2: "10.83.0.12", 3: "10.83.0.13"}
Process = subprocess.Popen[bytes]


class Network:
    """Namespaces on a bridge that leads nowhere else, and the processes in them. `cleanup` removes them all."""

    def __init__(self, name: str, brokers: Sequence[int], cleanup: contextlib.ExitStack) -> None:
        if sys.platform != "linux" or os.geteuid() != 0:
            raise LabError("needs Linux and root, for the network namespaces")
        require("java", "javac", "ip", "tcpdump")
        self.libs = kafka.install(work_area(), kafka.VERSION)
        self.work = work_area() / name
        self.nodes = (CONTROLLER, *brokers)
        self.servers = ",".join(f"{NODES[broker]}:9092" for broker in brokers)
        self.cleanup = cleanup
        shutil.rmtree(self.work, ignore_errors=True)
        self.work.mkdir()
        self.hub = self.add_namespace("hub")
        run(["ip", "-n", self.hub, "link", "add", "name", "switch", "up", "type", "bridge"])
        for node in self.nodes:
            self.add_host(NODES[node])

    def add_host(self, host: str) -> None:
        namespace = self.add_namespace(host)
        port = f"to{host}"
        run(["ip", "-n", self.hub, "link", "add", "name", port, "type", "veth", "peer", "eth0", "netns", namespace])
        run(["ip", "-n", self.hub, "link", "set", port, "master", "switch", "up"])
        commands = f"address add {host}/24 dev eth0\nlink set eth0 up\nlink set lo up\n"
        run(["ip", "-n", namespace, "-batch", "-"], stdin=commands)

    def add_namespace(self, host: str) -> str:
        namespace = self.at(host)[-1]
        run(["ip", "netns", "add", namespace])
        self.cleanup.callback(run, ["ip", "netns", "delete", namespace])
        return namespace

    def at(self, host: str) -> list[str]:
        """Returns the prefix that runs a command at a host."""
        return ["ip", "netns", "exec", f"{self.work.name}{os.getpid()}-{host}"]

    def spawn(self, host: str, command: Command, pipe_output: bool = False) -> Process:
        with (self.work / f"{host}.log").open("a") as log:
            output = subprocess.PIPE if pipe_output else log
            process = subprocess.Popen([*self.at(host), *command], stdin=subprocess.PIPE, stdout=output, stderr=log)
        self.cleanup.callback(process.wait)
        self.cleanup.callback(process.kill)
        return process

    def tool(self, host: str, name: str, *arguments: str) -> str:
        return run([*self.at(host), *kafka.tool(self.libs, name, ["--bootstrap-server", self.servers, *arguments])])

    @contextlib.contextmanager
    def capturing(self, path: Path, expression: str) -> Iterator[None]:
        """Captures on the bridge, so the packets of one address are what that host would have captured."""
        with capturing(path, expression, self.at("hub"), "switch") as capture:
            yield
        if not capture.is_complete():
            raise LabError(f"the capture is incomplete: {capture.report}")

    def start_cluster(self, settings: Sequence[str], logging: str = LOGGING) -> dict[int, Process]:
        processes = {}
        for node in self.nodes:
            self.format(node, settings, logging)
            processes[node] = self.launch(node)
        for node in self.nodes:
            self.wait_until_started(node)
        return processes

    def format(self, node: int, settings: Sequence[str], logging: str) -> None:
        folder = self.work / str(node)
        folder.mkdir()
        (folder / "log4j.properties").write_text(logging.format(folder=folder))
        role, name, port = ("controller", "CONTROLLER", 9093) if node == CONTROLLER else ("broker", "PLAINTEXT", 9092)
        own = [
            f"process.roles={role}",
            f"node.id={node}",
            f"listeners={name}://{NODES[node]}:{port}",
            f"log.dirs={folder}/data",
            f"controller.quorum.voters={CONTROLLER}@{NODES[CONTROLLER]}:9093",
            "controller.listener.names=CONTROLLER",
        ]
        write_lines(folder / "server.properties", [*own, *settings])
        arguments = ["format", "-t", CLUSTER_ID, "-c", str(folder / "server.properties")]
        run([*self.at(NODES[node]), *kafka.java(self.libs, "kafka.tools.StorageTool", *arguments)])

    def launch(self, node: int) -> Process:
        folder = self.work / str(node)
        (folder / "server.log").write_text("")
        jvm = ["-Xmx512m", "-Djava.net.preferIPv4Stack=true", f"-Dlog4j2.configurationFile={folder}/log4j.properties"]
        return self.spawn(NODES[node], kafka.java(self.libs, "kafka.Kafka", f"{folder}/server.properties", jvm=jvm))

    def wait_until_started(self, node: int) -> None:
        log = self.work / str(node) / "server.log"
        if not becomes_true(lambda: "Kafka Server started" in log.read_text(), 120):
            raise LabError(f"node {node} doesn't start: see {log}")
