"""Three brokers and the applications of a plan, in a network namespace that has only loopback."""

import collections
import contextlib
import json
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from .. import brokers, kafka
from ..listeners import servers
from ..system import Command, LabError, run
from . import clients
from .plan import Plan

BROKERS = (1, 2, 3)
# With these, a busy machine doesn't make leaders move or transactions retry.
SETTINGS = (
    "min.insync.replicas=2",
    "auto.create.topics.enable=false",
    "auto.leader.rebalance.enable=false",
    "broker.session.timeout.ms=30000",
    "offsets.topic.num.partitions=6",
    "add.partitions.to.txn.retry.backoff.max.ms=10000",
)
TLS_SETTINGS = ("inter.broker.listener.name=SSL", "listener.name.ssl.ssl.client.auth=none")
LAB_SCRIPT = Path(__file__).resolve().parents[2] / "lab.py"
# An application's user id is this plus the last number of its address.
BASE_USER = 61000


def say(text: str) -> None:
    print(time.strftime("%T"), text, file=sys.stderr)


@contextlib.contextmanager
def deployed(area: Path, plan: Plan, words: str, key_log: Path | None) -> Iterator[Deployment]:
    """Enters the block when the brokers are running. Afterwards, only logs are left.

    With `key_log`, applications and replicas use TLS, and the brokers write their secrets to that file.
    """
    # The namespace can't reach a registry, so everything is installed first.
    libs, work = kafka.install(area, kafka.VERSION), area / "production"
    agent = f"-javaagent:{kafka.key_logger(area)}={key_log.resolve()}" if key_log else None
    # A run that was killed leaves its brokers.
    brokers.down(work)
    shutil.rmtree(work, ignore_errors=True)
    work.mkdir()
    (work / kafka.VERSION).symlink_to(libs.parent)
    (work / "words.txt").write_text(words)
    with contextlib.ExitStack() as cleanup:
        deployment = Deployment(work, plan, clients.install(area, libs, work), cleanup, agent)
        deployment.create_namespace()
        say("starting brokers")
        deployment.start_brokers()
        yield deployment


class Deployment:
    def __init__(
        self, work: Path, plan: Plan, libraries: clients.Clients, cleanup: contextlib.ExitStack, agent: str | None
    ) -> None:
        self.work, self.plan, self.libraries, self.cleanup = work, plan, libraries, cleanup
        # The brokers' option for the key log, if they use TLS.
        self.agent = agent
        self.namespace = f"production{os.getpid()}"
        # With this prefix and environment, a command runs in the namespace, and lab.py acts on these brokers.
        self.inside = ["ip", "netns", "exec", self.namespace]
        self.env = {**os.environ, "LAB": str(work)}
        self.processes: dict[str, subprocess.Popen[str]] = {}

    def lab(self, *arguments: str, **variables: str) -> str:
        return run([*self.inside, sys.executable, "-B", LAB_SCRIPT, *arguments], env=self.env | variables)

    def admin(self, *arguments: str) -> Any:
        return json.loads(run([*self.inside, *self.libraries.admin(), *arguments]))

    def log_of(self, host: str) -> str:
        return (self.work / f"{host}.log").read_text()

    def ended(self) -> list[str]:
        """Returns the hosts whose application has ended."""
        return [host for host, process in self.processes.items() if process.poll() is not None]

    def create_namespace(self) -> None:
        run(["ip", "netns", "add", self.namespace])
        self.cleanup.callback(run, ["ip", "netns", "delete", self.namespace])
        # The rule for local addresses moves behind those of the applications.
        self.ip("link set lo mtu 1500 up", "rule add pref 2 table local", "rule delete pref 0")

    def ip(self, *commands: str) -> None:
        run([*self.inside, "ip", "-batch", "-"], stdin="".join(f"{command}\n" for command in commands))

    def start_brokers(self) -> None:
        for broker in BROKERS:
            self.cleanup.callback(shutil.rmtree, brokers.folder_of(self.work, broker) / "data", ignore_errors=True)
        self.cleanup.callback(brokers.down, self.work)
        up = ["up", "--brokers", str(len(BROKERS)), *(f"--set={setting}" for setting in SETTINGS)]
        if self.agent:
            self.lab(*up, "--secure", *(f"--set={setting}" for setting in TLS_SETTINGS), JAVA_TOOL_OPTIONS=self.agent)
        else:
            self.lab(*up)

    def start_applications(self) -> None:
        """Returns when all of them are in their steady state."""
        say("creating topics")
        self.admin("create", *self.plan.topics)
        say("starting applications")
        applications = self.plan.applications
        for host, application in applications.items():
            self.spawn(host, [*self.libraries.application(application["library"]), json.dumps(application)])
        members = collections.Counter(c["group"] for app in applications.values() for c in app["consumers"])
        self.wait_for("stable groups", lambda: self.admin("stable") == members)
        for process in self.processes.values():
            print("produce", file=process.stdin, flush=True)
        producers = {host: len(application["producers"]) for host, application in applications.items()}
        self.wait_for("producers", lambda: all(self.log_of(h).count("ready\n") == n for h, n in producers.items()))

    def spawn(self, host: str, command: Command) -> None:
        """Not all libraries can bind to an address, so each application gets a user id, and a route for that user."""
        table = int(host.rsplit(".", 1)[1])
        user = BASE_USER + table
        self.ip(
            f"route add local 127.0.0.1 dev lo src {host} table {table}",
            f"rule add pref 1 uidrange {user}-{user} table {table}",
        )
        as_user = ["setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups"]
        # The repository and the work area may be in private folders.
        as_user += ["--inh-caps=+dac_read_search", "--ambient-caps=+dac_read_search"]
        connection = {"LAB_SERVERS": servers("SSL" if self.agent else "PLAINTEXT", len(BROKERS))}
        if self.agent:
            connection["LAB_CA"] = str(self.work / "secure/ca.pem")
        with (self.work / f"{host}.log").open("w") as log, (self.work / f"{host}.err").open("w") as errors:
            # In its own session, it survives a ctrl-c that is meant for the user's command.
            process = subprocess.Popen(
                [*self.inside, *as_user, *command],
                cwd=self.work,
                env=os.environ | connection,
                stdin=subprocess.PIPE,
                stdout=log,
                stderr=errors,
                text=True,
                start_new_session=True,
            )
        self.cleanup.callback(process.wait)
        self.cleanup.callback(process.kill)
        self.processes[host] = process

    def wait_for(self, what: str, done: Callable[[], bool]) -> None:
        limit = time.monotonic() + 240
        while True:
            time.sleep(2)
            if done():
                return
            ended = self.ended()
            if ended or time.monotonic() > limit:
                raise LabError(f"gave up waiting for {what}: see {self.work}/{ended[0] if ended else '*'}.err")
