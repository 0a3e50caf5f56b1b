#!/usr/bin/env python3
"""Compares all outputs of two builds of kafkascope on the captures in some folders.

Prints the first difference of each command and capture, and exits with 1 if there is any. Standard output, standard
error and the exit code all count. A key log is used if a capture's name starts with its name: a.keylog for a.pcap.
"""

import argparse
import itertools
import os
import re
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

CAPTURE = re.compile(r"\.(pcap|pcapng|cap|snoop)(\.(gz|zst|lz4))?$")
TABLES = ["messages", "exchanges", "batches", "records", "fields"]
GROUPINGS = ["api", "client", "topic", "partition", "group", "rebalance", "error", "connection", "broker", "member",
             "transaction", "host", "records.key"]
# The capture is appended to each. `diff` compares it with the file in the place of {first}.
COMMANDS = [
    "list", "list --exchanges", "list -f error", "list --fields time,api,topic,partition,records.key",
    "show", "show --format html", "show --format dump", "show --packet 1-", "show --packet 1- --format json",
    "packets", "packets --format ndjson",
    "records", "records --format ndjson",
    "export", "export --show-secrets --summary json", "export --format tree",
    "export --exchanges", "export --exchanges --format tree",
    *(f"export --table {table} --format {form}" for table in TABLES for form in ["csv", "parquet"]),
    "stats", "stats --format json", *(f"stats --by {grouping} --format json" for grouping in GROUPINGS),
    "describe", "describe --format json", "describe --format html",
    "check --all", "check --all --format json", "check --format html", "check --format junit",
    "diff {first}", "diff --format json {first}",
    "slice", "slice --redact all",
]


@dataclass(frozen=True)
class Result:
    stdout: bytes
    stderr: bytes
    exit_code: int


def run(program: Path, arguments: list[str]) -> Result:
    # The user's settings and terminal would change both outputs, and could hide a difference.
    environment = {"PATH": os.environ.get("PATH", ""), "TZ": "UTC"}
    done = subprocess.run(["kafkascope", *arguments], executable=program, env=environment, stdin=subprocess.DEVNULL,
                          capture_output=True, check=False)
    return Result(done.stdout, done.stderr, done.returncode)


def first_difference(old: Result, new: Result) -> str | None:
    if old.exit_code != new.exit_code:
        return f"  exit code {old.exit_code} became {new.exit_code}"
    for name, before, after in [("stdout", old.stdout, new.stdout), ("stderr", old.stderr, new.stderr)]:
        if before == after:
            continue
        lines = itertools.zip_longest(before.split(b"\n"), after.split(b"\n"))
        number, (was, now) = next((number, pair) for number, pair in enumerate(lines, 1) if pair[0] != pair[1])
        start = max(0, len(os.path.commonprefix([was or b"", now or b""])) - 60)
        return f"  {name}, line {number}:\n  - {(was or b'')[start:start + 200]!r}\n  + {(now or b'')[start:start + 200]!r}"
    return None


def key_log_option(capture: Path) -> list[str]:
    logs = [log for log in sorted(capture.parent.glob("*.keylog")) if capture.name.startswith(log.stem)]
    return ["--keylog", str(logs[-1])] if logs else []


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("old", type=Path, help="the program before a change")
    parser.add_argument("new", type=Path, help="the program after it")
    parser.add_argument("folders", type=Path, nargs="+", help="folders with captures, also in subfolders")
    parser.add_argument("--only", type=re.compile, default="", metavar="REGEX", help="run only the commands that match")
    options = parser.parse_args()
    for program in [options.old, options.new]:
        if not (program.is_file() and os.access(program, os.X_OK)):
            parser.error(f"{program} is not a program")
    captures = sorted(path for folder in options.folders for path in folder.rglob("*") if CAPTURE.search(path.name))
    commands = [command for command in COMMANDS if options.only.search(command)]
    if not captures or not commands:
        parser.error("no captures in these folders" if not captures else "no command matches --only")

    def compare(capture: Path, command: str) -> tuple[bool, str | None]:
        """Returns whether the new program succeeded, and what differs."""
        words = [str(captures[0]) if word == "{first}" else word for word in command.split()]
        arguments = [*words, *key_log_option(capture), str(capture)]
        old, new = run(options.old.resolve(), arguments), run(options.new.resolve(), arguments)
        difference = first_difference(old, new)
        return new.exit_code == 0, difference and f"kafkascope {shlex.join(arguments)}\n{difference}"

    runs = list(itertools.product(captures, commands))
    different, never_succeeded = 0, set(commands)
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        for (_, command), (succeeded, difference) in zip(runs, pool.map(lambda pair: compare(*pair), runs)):
            if succeeded:
                never_succeeded.discard(command)
            if difference:
                different += 1
                print(difference, flush=True)
    # Two equal error messages would say nothing about the output.
    for command in sorted(never_succeeded):
        print(f"`{command}` failed for every capture")
    print(f"{different} of {len(runs)} outputs differ: {len(commands)} commands on {len(captures)} captures")
    sys.exit(1 if different or never_succeeded else 0)


if __name__ == "__main__":
    main()
