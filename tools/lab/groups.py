#!/usr/bin/env -S python3 -B
"""Records groups, transactions and a quota at all hosts at once, with the truth for judge.py.

Each member has a network namespace and an address, and the capture is that of the bridge between them. OUT gets
NAME.pcap.gz and NAME.truth.json.

Needs Linux and root. See README.md beside this file.
"""

import argparse
import concurrent.futures
import contextlib
import gzip
import random
import time
from pathlib import Path

from kafkalab.brokers import LOGGING
from kafkalab.groups.scenarios import OFFSETS_PARTITIONS, PLANS, Scenario
from kafkalab.groups.truth import Truth
from kafkalab.groups.workers import Timing, Workers
from kafkalab.network import Network
from kafkalab.production.deployment import say
from kafkalab.system import run_main

# Later lines replace earlier ones. Only the debug level says when a member has its whole assignment.
TIMED_LOGGING = f"""{LOGGING}\
appender.out.layout.pattern=%d{{{{UNIX_MILLIS}}}} %m%n
appender.req.layout.pattern=%d{{{{UNIX_MILLIS}}}} %m%n
logger.req.level=debug
logger.groups.name=org.apache.kafka.coordinator.group.GroupMetadataManager
logger.groups.level=debug
"""


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("out", type=Path, metavar="OUT", help="the folder to write to")
    parser.add_argument("--seed", type=int, default=1, help="varies order, times, members and settings")
    parser.add_argument("--name", default="groups", help="the name of the files (default: groups)")
    parser.add_argument("--only", nargs="+", choices=PLANS, default=PLANS, metavar="SCENARIO", help=", ".join(PLANS))
    options = parser.parse_args()
    chance = random.Random(options.seed)
    timing = Timing(heartbeat_ms=chance.randrange(600, 1001, 100), session_ms=chance.randrange(6000, 8001, 500))
    with contextlib.ExitStack() as cleanup:
        network = Network("groups", (1, 2), cleanup)
        options.out.mkdir(parents=True, exist_ok=True)
        say("starting the cluster")
        network.start_cluster(broker_settings(timing, chance), TIMED_LOGGING)
        workers = Workers(network, timing)
        scenarios = [Scenario(name, options.seed, workers) for name in options.only]
        say("recording")
        with network.capturing(network.work / "all.pcap", "tcp port 9092"):
            with concurrent.futures.ThreadPoolExecutor(len(scenarios)) as threads:
                list(threads.map(Scenario.play, scenarios))
            # The last records are read and committed.
            time.sleep(5)
        described = network.tool(workers.admin.host, "groups", "--describe", "--all-groups")
        (network.work / "described.txt").write_text(described)
    capture = (network.work / "all.pcap").read_bytes()
    (options.out / f"{options.name}.pcap.gz").write_bytes(gzip.compress(capture, mtime=0))
    Truth.collect(network.work, timing.session_ms / 1000).write(options.out / f"{options.name}.truth.json")
    say(f"wrote {options.out}")
    return 0


def broker_settings(timing: Timing, chance: random.Random) -> list[str]:
    settings = [
        f"group.initial.rebalance.delay.ms={chance.choice((0, 500, 3000))}",
        f"offsets.topic.num.partitions={OFFSETS_PARTITIONS}",
        "transaction.state.log.num.partitions=2",
        "share.coordinator.state.topic.num.partitions=2",
        "transaction.abort.timed.out.transaction.cleanup.interval.ms=3000",
        # Without replicas, the capture stays small.
        "offsets.topic.replication.factor=1",
    ]
    for topic in ("transaction.state.log", "share.coordinator.state.topic"):
        settings += [f"{topic}.replication.factor=1", f"{topic}.min.isr=1"]
    for kind in ("consumer", "consumer.min", "share", "share.min"):
        settings.append(f"group.{kind}.heartbeat.interval.ms={timing.heartbeat_ms}")
        settings.append(f"group.{kind}.session.timeout.ms={timing.session_ms}")
    return settings


if __name__ == "__main__":
    run_main(main)
