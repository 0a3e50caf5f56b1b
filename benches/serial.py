#!/usr/bin/env -S python3 -B
"""Measures the share of each command's processor time that more cores can't spread. Needs Linux and perf.

That is the time of the reading thread, or of the thread that updates the models if it is busier. The folder is that of
speed.py. With its topics.txt, nothing is read ahead for names.
"""

import argparse
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from statistics import median

from compare import run
from speed import CAPTURES, GOALS

RUNS = 3


def serial_share(command: list[str]) -> float:
    with tempfile.TemporaryDirectory() as folder:
        run(["perf", "record", "-qBN", "-F", "4000", "-o", f"{folder}/samples", *command], subprocess.DEVNULL)
        lines = run(["perf", "script", "-i", f"{folder}/samples", "-F", "comm,pid,tid"]).splitlines()
    samples = [line.replace("/", " ").rsplit(None, 2) for line in lines]
    reading = sum(process == thread for _, process, thread in samples)
    models = sum(name.strip() == "models" for name, _, _ in samples)
    return max(reading, models) / len(samples)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--program", default="target/release/kafkascope", help="default: %(default)s")
    options = parser.parse_args()
    if not shutil.which("perf"):
        sys.exit("can't find perf")
    print("| task |", *(f"`{name}` |" for name in CAPTURES))
    print("| --- |" + " ---: |" * len(CAPTURES))
    for task in ("stats", *(goal.task for goal in GOALS)):
        command = [options.program, *task.split(), "--jobs", "2", "--topics", f"{options.folder}/topics.txt"]
        files = [f"{options.folder}/{name}.pcap" for name in CAPTURES]
        shares = [median(serial_share([*command, file]) for _ in range(RUNS)) for file in files]
        print(f"| `{task}` |", *(f"{share * 100:.0f} % ({1 / share:.1f}) |" for share in shares), flush=True)


if __name__ == "__main__":
    main()
