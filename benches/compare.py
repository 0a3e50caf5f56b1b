#!/usr/bin/env python3
"""Compares kafkascope with tshark, and measures its time and memory. Prints tables for docs/performance.md.

Reads all *.pcap in a folder, such as those of record.sh. The commands take turns, and the fastest run of each counts,
so that other load on the machine matters less. Memory is the highest peak of all runs. Output goes to /dev/null. Both
programs decrypt tls.pcap with keys.log.
"""

import argparse
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

TSHARK = {
    "list": "-Y kafka",
    "show": "-V -O kafka -Y kafka",
    "show --packet 1-": "-V",
    "check": "-q -z expert",
    "export": "-T json -J kafka -Y kafka",
}
TASKS = {
    **{f"`{name}`": name for name in ("list", "show", "show --packet 1-", "check", "stats", "export")},
    **{f"Parquet, {name}": f"export --table {name} --format parquet" for name in ("messages", "exchanges", "records")},
    "`slice`": "slice",
}
GNU_TIME = "/usr/bin/time"


def run(command: list[str], output: int = subprocess.PIPE) -> str:
    done = subprocess.run(command, stdout=output, stderr=subprocess.PIPE, text=True, errors="replace", check=False)
    if done.returncode:
        sys.exit(f"{shlex.join(command)} failed with exit code {done.returncode}\n{done.stderr}")
    return done.stdout


def measure(command: list[str]) -> tuple[float, float]:
    """Returns seconds and peak MB. The peak of a direct child would include the memory of Python."""
    with tempfile.NamedTemporaryFile("r") as peak:
        start = time.perf_counter()
        run([GNU_TIME, "-f", "%M", "-o", peak.name, *command], subprocess.DEVNULL)
        return time.perf_counter() - start, int(peak.read()) / 1000


def key_log(capture: Path) -> list[str]:
    """The option for the secrets of tls.pcap."""
    return [f"--keylog={capture.with_name('keys.log')}"] if capture.stem == "tls" else []


def tshark_for(program: str, capture: Path) -> list[str]:
    """Tells tshark the brokers' ports. It only knows 9092, and would be fast by decoding nothing."""
    brokers = run([program, "list", "--fields", "broker", *key_log(capture), str(capture)]).split()
    command = ["tshark", "-r", str(capture)]
    for port in sorted({broker.rsplit(":", 1)[1] for broker in brokers}):
        layers = [f"-dtcp.port=={port},tls", f"-dtls.port=={port},kafka"]
        command += layers if key_log(capture) else [f"-dtcp.port=={port},kafka"]
    command += [option.replace("--keylog=", "-otls.keylog_file:", 1) for option in key_log(capture)]
    if not run([*command, "-c", "1000", "-Y", "kafka"]):
        sys.exit(f"tshark finds no Kafka in the first 1000 packets of {capture}")
    return command


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--program", default="target/release/kafkascope", help="default: %(default)s")
    parser.add_argument("--runs", type=int, default=3, help="default: %(default)s")
    options = parser.parse_args()
    captures = sorted(options.folder.glob("*.pcap"))
    if not captures:
        parser.error(f"no *.pcap in {options.folder}")
    if options.runs < 1:
        parser.error("--runs must be at least 1")
    for program in (options.program, "tshark", "tcpdump", GNU_TIME):
        if not shutil.which(program):
            sys.exit(f"can't find {program}")

    comparison = ["| capture | kafkascope | seconds | tshark | seconds | ratio | tcpdump's copy, seconds |"]
    comparison.append("| --- | --- | ---: | --- | ---: | ---: | ---: |")
    costs = {label: f"| {label} |" for label in TASKS}
    for capture in captures:
        tshark = tshark_for(options.program, capture)
        commands = {"copy": ["tcpdump", "-r", str(capture), "-w", "-"]}
        for task in TASKS.values():
            commands[task] = [options.program, *task.split(), *key_log(capture), str(capture)]
            if task in TSHARK:
                commands[TSHARK[task]] = [*tshark, *TSHARK[task].split()]
        rounds = [{key: measure(command) for key, command in commands.items()} for _ in range(options.runs)]
        seconds = {key: min(results[key][0] for results in rounds) for key in commands}
        for ours, theirs in TSHARK.items():
            comparison.append(
                f"| {capture.stem} | `{ours}` | {seconds[ours]:.3f} | `{theirs}` | {seconds[theirs]:.2f} "
                f"| {seconds[theirs] / seconds[ours]:.0f} | {seconds['copy']:.3f} |"
            )
        for label, task in TASKS.items():
            costs[label] += f" {seconds[task]:.3f} | {max(results[task][1] for results in rounds):.0f} |"

    print(run(["tshark", "--version"]).splitlines()[0])
    print(", ".join(f"{capture.stem}: {capture.stat().st_size / 1e6:.0f} MB" for capture in captures))
    print("", *comparison, "", sep="\n")
    print("| task |" + "".join(f" {capture.stem}, seconds | peak MB |" for capture in captures))
    print("| --- |" + " ---: | ---: |" * len(captures), *costs.values(), sep="\n")


if __name__ == "__main__":
    main()
