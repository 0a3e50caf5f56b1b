"""The processes that act as members, producers and administrator, and the timing that they share with the brokers."""

import itertools
import select
import threading
from dataclasses import dataclass

from .. import kafka
from ..network import Network, Process
from ..production.clients import SOURCES, install_python
from ..system import Command, LabError, run, work_area

ANSWER_SECONDS = 120
# This also makes the brokers create their internal topics and compile their code before the recording.
WARM_UP = (
    *("admin", "create warm-up 2", "producer transactional.id=warm-up batch.size=0", "init"),
    *("share warm-up group.id=warm-up-share", "begin", "send warm-up 1000 10", "commit", "stop"),
    *("consume warm-up group.id=warm-up-classic auto.offset.reset=earliest", "await-records", "stop"),
    *("consume warm-up group.id=warm-up auto.offset.reset=earliest group.protocol=consumer", "await-records", "stop"),
)


@dataclass
class Timing:
    heartbeat_ms: int
    session_ms: int


class Worker:
    """A process of applications/Worker.java or worker.py."""

    def __init__(self, host: str, process: Process) -> None:
        self.host = host
        self.process = process
        self.lock = threading.Lock()

    def tell(self, command: str, settings: dict[str, object] | None = None) -> None:
        """Returns when the command is done."""
        words = [command, *(f"{key}={value}" for key, value in (settings or {}).items())]
        assert self.process.stdin and self.process.stdout
        with self.lock:
            self.process.stdin.write(f"{' '.join(words)}\n".encode())
            self.process.stdin.flush()
            has_answered = select.select([self.process.stdout], [], [], ANSWER_SECONDS)[0]
            if not has_answered or not self.process.stdout.readline():
                raise LabError(f"`{command}` failed: see {self.host}.log in the work area")


class Workers:
    def __init__(self, network: Network, timing: Timing) -> None:
        self.network = network
        self.timing = timing
        self.addresses = (f"10.83.0.{number}" for number in itertools.count(50))
        self.commands: dict[str, Command] = {"rdkafka": [install_python(work_area()), "-B", SOURCES / "worker.py"]}
        self.prepare_java()
        self.admin = self.add("java")
        self.admin.tell("admin", {"client.id": "admin"})

    def prepare_java(self) -> None:
        """Many JVMs start at once on few cores, so they get few jars, and an archive of the classes that they use."""
        work, libs = self.network.work, self.network.libs
        jars = [work / "worker.jar", *libs.glob("kafka-clients-*"), *libs.glob("slf4j-api-*")]
        run(["javac", "-proc:none", "-cp", f"{libs}/*", "-d", work / "classes", SOURCES / "Worker.java"])
        run(["jar", "-cf", work / "worker.jar", "-C", work / "classes", "."])
        java = ["java", *kafka.SMALL_JVM, "-Xmx96m", "-Xlog:disable", "-Djava.net.preferIPv4Stack=true"]
        java += ["-cp", ":".join(map(str, jars))]
        self.commands["java"] = [*java, f"-XX:ArchiveClassesAtExit={work}/classes.jsa", "Worker"]
        first = self.add("java")
        for command in WARM_UP:
            first.tell(command)
        first.process.communicate(timeout=ANSWER_SECONDS)
        self.commands["java"] = [*java, f"-XX:SharedArchiveFile={work}/classes.jsa", "Worker"]

    def add(self, library: str, host: str | None = None) -> Worker:
        """Starts a worker, by default on a new host."""
        if host is None:
            host = next(self.addresses)
            self.network.add_host(host)
        command = [*self.commands[library], self.network.servers]
        worker = Worker(host, self.network.spawn(host, command, pipe_output=True))
        worker.tell("ready")
        return worker
