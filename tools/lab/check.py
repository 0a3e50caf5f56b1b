#!/usr/bin/env -S python3 -B
"""Checks kafkascope's answers about a recording of production.py against its truth.json."""

import argparse
import collections
import functools
import json
import re
import subprocess
import tarfile
import tempfile
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from kafkalab.system import LabError, require, run_main

# Returns what is wrong.
Check = Callable[[], Iterable[str]]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="such as target/release/kafkascope")
    parser.add_argument("folder", type=Path, help="the OUT of production.py")
    options = parser.parse_args()
    require(options.program)
    truth = json.loads((options.folder / "truth.json").read_text())
    results = []
    with tempfile.TemporaryDirectory() as scratch:
        log_folder = Path(scratch, "logdir")
        unpack(options.folder / "logdir.tar.gz", log_folder)
        for side in truth["captures"]:
            capture = Capture(options.program, find_capture(options.folder, side), truth, truth["captures"][side])
            checks: dict[str, Check] = {
                "topics with --topics topics.txt": functools.partial(capture.topics, options.folder / "topics.txt"),
                "topics with --topics log folder": functools.partial(capture.topics, log_folder),
                "topics without --topics": functools.partial(capture.topics, None),
                "rows that topic=ROW misses": capture.unselectable_topics,
                "clients in stats": capture.clients,
                'clients in "Examined"': capture.examined_clients,
                "false alarms": capture.false_alarms,
                "filters of findings that select nothing": capture.empty_filters,
                "lines marked !": capture.marked_lines,
                "slice": functools.partial(capture.slice, Path(scratch, f"{side}.pcapng")),
            }
            results += [passes(f"{side}: {name}", check) for name, check in checks.items()]
    print(f"{sum(results)} of {len(results)} checks right")
    return 0 if results and all(results) else 1


def passes(name: str, check: Check) -> bool:
    try:
        wrong = list(check())
    except (ValueError, LookupError, TypeError) as error:
        wrong = [f"no answer ({error})"]
    if wrong:
        print(f"  {name}: {'; '.join(wrong[:3])}" + (f" and {len(wrong) - 3} more" if len(wrong) > 3 else ""))
    return not wrong


def find_capture(folder: Path, side: str) -> Path:
    """Takes the newer one if a run with --busy and one without have written to the folder."""
    found = [path for path in (folder / f"{side}.pcap.gz", folder / f"{side}.pcap") if path.exists()]
    if not found:
        raise LabError(f"{folder} has no {side}.pcap.gz")
    return max(found, key=lambda path: path.stat().st_mtime)


def unpack(path: Path, folder: Path) -> None:
    """Writes only PARTITION/partition.metadata, whatever else the archive has."""
    with tarfile.open(path) as archive:
        for member in archive:
            if re.fullmatch(r"[\w.-]+-\d+/partition\.metadata", member.name) and (file := archive.extractfile(member)):
                (folder / member.name).parent.mkdir(parents=True, exist_ok=True)
                (folder / member.name).write_bytes(file.read())


@dataclass
class Capture:
    program: str
    path: Path
    truth: dict[str, Any]
    # The part of the truth that is about this capture.
    expected: dict[str, Any]

    def topics(self, names: Path | None) -> Iterator[str]:
        """Without names, a topic may have rows for its id and its name. A wrong name shows by its counts or clients."""
        topics = self.truth["topics"]
        name_of = {key: name for name, topic in topics.items() for key in (name, topic["id"])}
        members = [member for group in self.truth["groups"].values() for member in group["members"]]
        produced: collections.Counter[str] = collections.Counter()
        for row in self.table("stats", "--by", "topic", *(["--topics", str(names)] if names else [])):
            name = name_of.get(row["topic"])
            if not name or (names and name != row["topic"]):
                yield f"{row['topic']} is no name"
            elif names and name in produced:
                yield f"{name} is there twice"
            if not name:
                continue
            produced[name] += row["records_produced"]
            consumers = [member["client"] for member in members if name in member["topics"]]
            for role, known in (("producers", topics[name]["producers"]), ("consumers", consumers)):
                yield from (f"{c} isn't one of the {role} of {name}" for c in row[role] if c not in ("-", *known))
        for name in topics:
            least, most = self.expected["produced"].get(name, (0, 0))
            if not least <= produced[name] <= most:
                yield f"{produced[name]} records produced to {name}, not {least} to {most}"

    def unselectable_topics(self) -> list[str]:
        return [
            row["topic"] for row in self.table("stats", "--by", "topic") if not self.selects(f"topic={row['topic']}")
        ]

    def clients(self) -> list[str]:
        rows = self.table("stats", "--by", "client")
        shown = {f"{row['client_id']} at {host}" for row in rows for host in row["addresses"]}
        real = {f"{client} at {host}" for client, hosts in self.expected["clients"].items() for host in hosts}
        return [f"phantom {c}" for c in sorted(shown - real)] + [f"no {c}" for c in sorted(real - shown)]

    def examined_clients(self) -> Iterator[str]:
        done, real = self.run("check"), len(self.expected["clients"])
        found = re.search(r"^Examined .*?([\d,]+) clients?\b", done.stdout + done.stderr, re.MULTILINE)
        if not found or int(found[1].replace(",", "")) != real:
            yield f"{found[1] if found else 'no number'}, not {real}"

    def false_alarms(self) -> Iterator[str]:
        group = self.truth["lagging"]
        lagging = {member["client"] for member in self.truth["groups"][group]["members"]}
        overloaded = any(" took " in disturbance for disturbance in self.truth["disturbances"])
        for finding in self.table("check"):
            name, summary = finding["name"], finding["summary"]
            is_lag = re.search(r"\blag|behind", f"{name} {summary}")
            is_true = (is_lag and (finding["client_id"] in lagging or group in summary)) or (
                overloaded and name == "slow-broker"
            )
            if finding["severity"] != "note" and not is_true:
                yield f"{name} ({summary})"

    def empty_filters(self) -> list[str]:
        return [f["filter"] for f in self.table("check") if f["filter"] and not self.selects(f["filter"])]

    def marked_lines(self) -> Iterator[str]:
        """Less than 1 % of the messages may be marked, besides responses to requests from before the capture."""
        messages = [json.loads(line) for line in self.run("export", "-q").stdout.splitlines()]
        first = {m["connection"]: m for m in reversed(messages) if m["type"] == "response"}
        early = {response["index"] for response in first.values() if not response.get("request")}
        lines = re.findall(r"^ *(\d+)(!?) ", self.run("list", "-q").stdout, re.MULTILINE)
        marks = [mark for index, mark in lines if int(index) not in early]
        if marks.count("!") * 100 >= len(marks):
            yield f"{marks.count('!')} of {len(marks)}"

    def slice(self, path: Path) -> Iterator[str]:
        """The traffic has no secrets, and a slice of all of it has no gaps."""
        if secrets := self.summary("slice", "-o", str(path))["withheld"]["secrets"]:
            yield f"withholds {secrets} secrets"
        if gaps := self.summary("stats", capture=path)["gaps"]:
            yield f"has {gaps} gaps"

    def selects(self, condition: str) -> bool:
        return bool(re.search(r"^ *\d", self.run("list", "-q", "-c", "1", "-f", condition).stdout, re.MULTILINE))

    def table(self, *arguments: str) -> Any:
        return json.loads(self.run(*arguments, "-q", "--format", "json").stdout)

    def summary(self, *arguments: str, capture: Path | None = None) -> Any:
        return json.loads(self.run(*arguments, "--summary", "json", capture=capture).stderr.splitlines()[-1])

    def run(self, *arguments: str, capture: Path | None = None) -> subprocess.CompletedProcess[str]:
        command = [self.program, *arguments, str(capture or self.path)]
        done = subprocess.run(command, capture_output=True, text=True, errors="replace", check=False)
        if done.returncode:
            raise ValueError(done.stderr.strip().partition("\n")[0] or f"exit code {done.returncode}")
        return done


if __name__ == "__main__":
    run_main(main)
