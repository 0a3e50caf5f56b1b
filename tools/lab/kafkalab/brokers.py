"""Brokers in the background. `state.json` in the work area lets later commands find them."""

import contextlib
import functools
import json
import os
import shutil
import signal
import socket
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from . import kafka, security
from .listeners import SECURE, advertised, port
from .system import LabError, arguments_of, require, run, write_lines

CLUSTER_ID = "MkU3OEVBNTcwNTJENDM2Qk"
# What precedes the JSON in a line of the request log.
REQUEST_PREFIX = b"Completed request:"
LOGGING = """\
status=warn
appender.out.type=File
appender.out.name=out
appender.out.fileName={folder}/server.log
appender.out.layout.type=PatternLayout
appender.out.layout.pattern=[%d] %p %m (%c)%n
appender.req.type=File
appender.req.name=req
appender.req.fileName={folder}/request.log
appender.req.layout.type=PatternLayout
appender.req.layout.pattern=%m%n
logger.req.name=kafka.request.logger
logger.req.level=trace
logger.req.additivity=false
logger.req.appenderRef.req.ref=req
rootLogger.level=info
rootLogger.appenderRef.out.ref=out
"""


def folder_of(area: Path, broker: int) -> Path:
    """Has the broker's settings, `data`, `server.log` and `request.log`."""
    return area / "run" / str(broker)


def up(area: Path, version: str, count: int, settings: list[str], secure: bool) -> Cluster:
    """Replaces the cluster of the work area by an empty one."""
    require("java", *(("openssl", "keytool") if secure else ()))
    cluster = Cluster(area, kafka.install(area, version), list(SECURE) if secure else [], {})
    down(area)
    brokers = range(1, count + 1)
    for broker in brokers:
        cluster.check_ports(broker)
    for name in ("run", "secure"):
        shutil.rmtree(area / name, ignore_errors=True)
    if secure:
        settings = security.set_up(area / "secure", count) + settings
    with contextlib.ExitStack() as on_failure:
        on_failure.callback(down, area)
        processes = {}
        for broker in brokers:
            cluster.format(broker, count, settings)
            processes[broker] = cluster.launch(broker)
        for broker, process in processes.items():
            cluster.wait_until_listening(broker, process)
        on_failure.pop_all()
    return cluster


def down(area: Path) -> None:
    """Kills the brokers of the work area, if there are any. Their logs stay."""
    if (area / "state.json").exists():
        cluster = Cluster.load(area)
        for broker in cluster.pids:
            if cluster.is_running(broker):
                cluster.kill(broker)
        (area / "state.json").unlink()


@dataclass
class Cluster:
    area: Path
    libs: Path
    # Listeners besides PLAINTEXT and CONTROLLER.
    secure: list[str]
    pids: dict[int, int]

    @staticmethod
    def load(area: Path) -> Cluster:
        path = area / "state.json"
        if not path.exists():
            raise LabError(f"no brokers in {area}; start them with `lab.py up`")
        try:
            state = json.loads(path.read_text())
            pids = {int(broker): int(pid) for broker, pid in state["pids"].items()}
            return Cluster(area, Path(state["libs"]), state["secure"], pids)
        except (ValueError, LookupError, TypeError, AttributeError) as error:
            raise LabError(f"{path} is damaged ({error}); stop its brokers yourself, and delete it") from error

    def save(self) -> None:
        partial = self.area / "state.json.partial"
        partial.write_text(json.dumps({"libs": str(self.libs), "secure": self.secure, "pids": self.pids}))
        partial.replace(self.area / "state.json")

    def is_running(self, broker: int) -> bool:
        """Looks at the command line, because the system may have given the saved id to another process."""
        if broker not in self.pids:
            raise LabError(f"there is no broker {broker}, only {', '.join(map(str, self.pids))}")
        return arguments_of(self.pids[broker]).endswith(f" kafka.Kafka {self.settings_file(broker)}")

    def kill(self, broker: int) -> None:
        if not self.is_running(broker):
            raise LabError(f"broker {broker} isn't running")
        os.kill(self.pids[broker], signal.SIGKILL)
        if not becomes_true(lambda: not self.is_running(broker), 30):
            raise LabError(f"broker {broker} (process {self.pids[broker]}) doesn't end")

    def start(self, broker: int) -> None:
        require("java")
        if self.is_running(broker):
            raise LabError(f"broker {broker} is already running")
        self.check_ports(broker)
        self.wait_until_listening(broker, self.launch(broker))

    def format(self, broker: int, count: int, settings: list[str]) -> None:
        """Writes the settings of a broker, and creates its storage."""
        folder = folder_of(self.area, broker)
        (folder / "data").mkdir(parents=True)
        (folder / "log4j.properties").write_text(LOGGING.format(folder=folder))
        voters = (f"{voter}@{advertised('CONTROLLER', voter)}" for voter in range(1, count + 1))
        bound = (f"{name}://127.0.0.1:{port(name, broker)}" for name in ("PLAINTEXT", "CONTROLLER", *self.secure))
        public = (f"{name}://{advertised(name, broker)}" for name in ("PLAINTEXT", *self.secure))
        internal_topics = ("offsets.topic", "transaction.state.log", "share.coordinator.state.topic")
        defaults = [
            "process.roles=broker,controller",
            f"node.id={broker}",
            f"controller.quorum.voters={','.join(voters)}",
            f"listeners={','.join(bound)}",
            f"advertised.listeners={','.join(public)}",
            "controller.listener.names=CONTROLLER",
            f"log.dirs={folder}/data",
            "group.initial.rebalance.delay.ms=200",
            *(f"{topic}.replication.factor={min(3, count)}" for topic in internal_topics),
            "transaction.state.log.min.isr=1",
            "share.coordinator.state.topic.min.isr=1",
            "offsets.topic.num.partitions=2",
            "transaction.state.log.num.partitions=2",
        ]
        write_lines(self.settings_file(broker), defaults + settings)
        users = ["--add-scram", security.SCRAM_USER] if self.secure else []
        arguments = ["format", "-t", CLUSTER_ID, "-c", str(self.settings_file(broker)), *users]
        run(kafka.java(self.libs, "kafka.tools.StorageTool", *arguments, jvm=[self.logging_option(broker)]))

    def launch(self, broker: int) -> subprocess.Popen[bytes]:
        jvm = ["-Xmx512m", self.logging_option(broker)]
        command = kafka.java(self.libs, "kafka.Kafka", str(self.settings_file(broker)), jvm=jvm)
        with (folder_of(self.area, broker) / "stdout").open("a") as output:
            process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, start_new_session=True
            )
        self.pids[broker] = process.pid
        self.save()
        return process

    def check_ports(self, broker: int) -> None:
        """Without this, another server on a port would pass for the broker."""
        for name in ("PLAINTEXT", "CONTROLLER", *self.secure):
            # A process that was just killed has its ports for another moment.
            if not becomes_true(functools.partial(is_free, port(name, broker)), 3):
                raise LabError(f"port {port(name, broker)} is in use; is a broker of another work area running?")

    def wait_until_listening(self, broker: int, process: subprocess.Popen[bytes]) -> None:
        ports = [port(name, broker) for name in ("PLAINTEXT", *self.secure)]
        in_time = becomes_true(lambda: process.poll() is not None or all(map(accepts, ports)), 120)
        if not in_time or process.poll() is not None:
            problem = "has ended" if in_time else "doesn't listen"
            raise LabError(f"broker {broker} {problem}: see server.log and stdout in {folder_of(self.area, broker)}")

    def settings_file(self, broker: int) -> Path:
        return folder_of(self.area, broker) / "server.properties"

    def logging_option(self, broker: int) -> str:
        return f"-Dlog4j2.configurationFile={folder_of(self.area, broker)}/log4j.properties"


def becomes_true(condition: Callable[[], bool], seconds: float) -> bool:
    limit = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > limit:
            return False
        time.sleep(0.25)
    return True


def is_free(number: int) -> bool:
    try:
        socket.create_server(("127.0.0.1", number)).close()
    except OSError:
        return False
    return True


def accepts(number: int) -> bool:
    try:
        socket.create_connection(("127.0.0.1", number), 1).close()
    except OSError:
        return False
    return True
