#!/usr/bin/env -S python3 -B
"""Runs a cluster like one in production, and records it from the middle of its connections.

Three brokers, 60 topics, and eleven applications with five client libraries run in a network namespace. One group
lags; nothing else is wrong. OUT gets two captures and their truth.

With --tls, applications and replicas use TLS, and OUT only gets tls.pcap, a busy broker from its start, and keys.log.

With a command, that runs in the namespace instead of the recording, and lab.py acts on these brokers there. OUT only
gets topics.txt, and the exit code is the command's.

Needs Linux and root. See README.md beside this file.
"""

import argparse
import fcntl
import gzip
import json
import os
import shutil
import sys
import tarfile
import time
from pathlib import Path

from kafkalab.brokers import folder_of
from kafkalab.production.deployment import Deployment, deployed, say
from kafkalab.production.plan import plan, words
from kafkalab.production.recording import Recording, record, record_tls
from kafkalab.production.truth import disturbances, truth
from kafkalab.system import LabError, require, run_in_foreground, run_main, split_command, work_area

# By then, every consumer has committed offsets.
SETTLING_SECONDS = 10


def parse_arguments() -> tuple[argparse.Namespace, list[str] | None]:
    parser = argparse.ArgumentParser(
        usage="%(prog)s OUT [OPTION]... [-- COMMAND...]",
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("out", type=Path, metavar="OUT", help="the folder to write to")
    parser.add_argument("--seed", type=int, default=1, help="varies names, roles, rates and settings; default: 1")
    parser.add_argument("--seconds", type=int, default=30, help="length of the recording, at least 10; default: 30")
    parser.add_argument("--busy", action="store_true", help="produce as fast as possible, and record 200 MB")
    parser.add_argument("--tls", action="store_true", help="like --busy, with TLS and from the handshakes on")
    parser.add_argument("--tries", type=int, default=4, help="recordings to try if they are disturbed; default: 4")
    arguments, command = split_command(sys.argv[1:])
    options = parser.parse_args(arguments)
    if options.seconds < 10:
        parser.error("--seconds must be at least 10")
    if command == []:
        parser.error("expected a command after --")
    if command and options.tls:
        parser.error("--tls doesn't take a command")
    return options, command


def main() -> int:
    options, command = parse_arguments()
    if sys.platform != "linux" or os.geteuid() != 0:
        raise LabError("needs Linux and root, for the network namespace and the applications' user ids")
    require("java", "javac", "node", "ip", "setpriv", command[0] if command else "tcpdump")
    area = work_area()
    for folder in (area, options.out):
        folder.mkdir(parents=True, exist_ok=True)
    with (area / "production.lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            say(f"waiting for another run in {area}")
            fcntl.flock(lock, fcntl.LOCK_EX)
        key_log = options.out / "keys.log" if options.tls else None
        if key_log:
            key_log.unlink(missing_ok=True)
        chosen = plan(options.seed, options.busy or options.tls)
        with deployed(area, chosen, words(options.seed), key_log) as deployment:
            if options.tls:
                record_tls(deployment, options.out / "tls.pcap")
                say(f"wrote {options.out}")
                return 0
            deployment.start_applications()
            settled = time.monotonic() + SETTLING_SECONDS
            (options.out / "topics.txt").write_text(deployment.lab("tool", "topics", "--describe"))
            time.sleep(max(0, settled - time.monotonic()))
            if command:
                return run_command(deployment, command)
            recording, problems = record_undisturbed(deployment, options)
            save_truth(deployment, recording, problems, options)
        # Compressing is faster once the cluster is gone.
        save_captures(recording, options.out, options.busy)
    say(f"wrote {options.out}")
    if problems and not options.busy:
        raise LabError("all recordings were disturbed, also the one that was kept: is the machine overloaded?")
    return 0


def run_command(deployment: Deployment, command: list[str]) -> int:
    say(f"running the command in the namespace {deployment.namespace}")
    code = run_in_foreground([*deployment.inside, *command], deployment.env)
    for host in deployment.ended():
        say(f"the application at {host} ended meanwhile: see {deployment.work}/{host}.err")
    return code


def record_undisturbed(deployment: Deployment, options: argparse.Namespace) -> tuple[Recording, list[str]]:
    """Returns the last try, with its disturbances."""
    tries = options.tries
    while True:
        say("recording")
        recording = record(deployment, None if options.busy else options.seconds)
        problems = disturbances(deployment, recording)
        if options.busy or not problems:
            return recording, problems
        say("disturbed: " + "; ".join(problems))
        tries -= 1
        if tries <= 0:
            return recording, problems


def save_truth(deployment: Deployment, recording: Recording, problems: list[str], options: argparse.Namespace) -> None:
    facts = {**truth(deployment, recording), "seed": options.seed, "disturbances": problems}
    (options.out / "truth.json").write_text(json.dumps(facts, sort_keys=True) + "\n")
    say(f"the lag of {facts['lagging']}: {facts['groups'][facts['lagging']]['lag']}")
    data = folder_of(deployment.work, facts["broker"]) / "data"
    with tarfile.open(options.out / "logdir.tar.gz", "w:gz") as archive:
        for path in sorted(data.glob("*/partition.metadata")):
            archive.add(path, path.relative_to(data))


def save_captures(recording: Recording, out: Path, busy: bool) -> None:
    for name, view in recording.views.items():
        plain, compressed = out / f"{name}.pcap", out / f"{name}.pcap.gz"
        if busy and name == "broker":
            shutil.move(view.path, plain)
            continue
        with view.path.open("rb") as source, gzip.open(compressed, "wb", compresslevel=6) as target:
            shutil.copyfileobj(source, target)
        view.path.unlink()


if __name__ == "__main__":
    run_main(main)
