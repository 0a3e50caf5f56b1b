#!/usr/bin/env -S python3 -B
"""Real Kafka brokers on loopback, and captures of what clients say to them. See README.md beside this file.

$LAB is the work area (default: ~/.cache/kafkascope-lab). $KAFKA_OPTS goes to the JVM of Kafka's tools.
"""

import argparse
import os
import signal
import sys
import time
from pathlib import Path

from kafkalab import brokers, kafka, listeners
from kafkalab.brokers import Cluster
from kafkalab.system import require, run_in_foreground, run_main, split_command, work_area
from kafkalab.tcpdump import capturing


def make_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    actions = parser.add_subparsers(dest="action", metavar="ACTION")
    up = actions.add_parser("up", help="install Kafka, start an empty cluster, and print its addresses")
    up.add_argument("--version", default=kafka.VERSION, help="default: %(default)s")
    up.add_argument("--brokers", type=int, default=1, choices=range(1, listeners.MAX_BROKERS + 1), help="default: 1")
    up.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="a setting of the brokers")
    up.add_argument("--secure", action="store_true", help="add SSL and SASL_SSL; clients' settings go to $LAB/secure")
    tool = actions.add_parser("tool", help="run one of Kafka's tools")
    tool.add_argument("name", choices=kafka.TOOLS, metavar="NAME", help="%(choices)s")
    tool.add_argument("arguments", nargs=argparse.REMAINDER, metavar="ARG")
    capture = actions.add_parser("capture", help="capture while a command runs", usage="%(prog)s OUT -- COMMAND...")
    capture.add_argument("out", type=Path, metavar="OUT", help="the pcap file to write")
    log = actions.add_parser("log", help="print a broker's request log, one JSON object per request")
    log.add_argument("broker", type=int, nargs="?", default=1)
    actions.add_parser("kill", help="stop a broker with SIGKILL").add_argument("broker", type=int)
    actions.add_parser("start", help="start a broker again").add_argument("broker", type=int)
    actions.add_parser("down", help="stop all brokers")
    actions.add_parser("help", help="print this text")
    return parser


def main() -> int:
    parser, arguments, command = make_parser(), sys.argv[1:], None
    if arguments[:1] == ["capture"]:
        arguments, command = split_command(arguments)
    options = parser.parse_args(arguments)
    match options.action:
        case "up":
            cluster = brokers.up(work_area(), options.version, options.brokers, options.set, options.secure)
            print(listeners.servers("PLAINTEXT", options.brokers))
            for name in cluster.secure:
                servers = listeners.servers(name, options.brokers)
                print(f"{name} {servers}, settings in {cluster.area}/secure", file=sys.stderr)
        case "tool":
            require("java")
            os.execvp("java", kafka.tool(Cluster.load(work_area()).libs, options.name, options.arguments))
        case "capture":
            return capture(options.out, command or parser.error("expected capture OUT -- COMMAND..."))
        case "log":
            print_requests(brokers.folder_of(work_area(), options.broker) / "request.log")
        case "kill":
            Cluster.load(work_area()).kill(options.broker)
        case "start":
            Cluster.load(work_area()).start(options.broker)
        case "down":
            brokers.down(work_area())
        case _:
            parser.print_help()
    return 0


def capture(out: Path, command: list[str]) -> int:
    require("tcpdump", command[0])
    with capturing(out, listeners.capture_filter()) as result:
        code = run_in_foreground(command)
        # The system holds packets back for up to a second.
        time.sleep(1.5)
    print(result.report.replace("\n", ", "), file=sys.stderr)
    return code


def print_requests(log: Path) -> None:
    # Ends quietly in `lab.py log | head`.
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    with log.open("rb") as lines:
        for line in lines:
            if line.startswith(brokers.REQUEST_PREFIX) and line.endswith(b"\n"):
                sys.stdout.buffer.write(line.removeprefix(brokers.REQUEST_PREFIX))


if __name__ == "__main__":
    run_main(main)
