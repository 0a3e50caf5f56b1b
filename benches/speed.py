#!/usr/bin/env -S python3 -B
"""Checks the goals for time and memory on real traffic. Exits with 1 if one is missed.

The folder has small.pcap, bulk.pcap and lz4.pcap of record.sh, and production.pcap, which is broker.pcap of
`tools/lab/production.py --busy`. A goal for time is a multiple of another task's time, so that it doesn't depend on the
machine. The tasks take turns, and the fastest run of each counts, with its memory.
"""

import argparse
import shutil
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

from compare import GNU_TIME, measure


class Goal(NamedTuple):
    task: str
    baseline: str
    ratio: float
    megabytes: int


CAPTURES = ("production", "small", "bulk", "lz4")
COPY = "copying with tcpdump"
SAVE = "saving with tcpdump"
GOALS = (
    Goal("list", COPY, 2, 64),
    Goal("check", COPY, 4, 200),
    Goal("describe", COPY, 4, 200),
    Goal("check --format html", "check", 1.5, 200),
    Goal("export", COPY, 5, 80),
    Goal("records", "export", 2, 80),
    Goal("records --format ndjson", "export", 3, 80),
    Goal("export --table records --format csv", "export", 3, 80),
    Goal("export --table records --format parquet", "export", 3, 200),
    Goal("export --table exchanges --format parquet", "export", 3, 200),
)
# The outputs with byte ranges, and exchanges, have goals for two of the captures.
TREE_CAPTURES = ("production", "small")
TREE_GOALS = (
    Goal("show", COPY, 12, 100),
    Goal("export --format tree", COPY, 15, 100),
    Goal("export --table fields", COPY, 20, 100),
    Goal("export --exchanges", COPY, 8, 120),
    Goal("packets", COPY, 5, 64),
)
# A capture of full batches has the most nodes for its size.
BULK_GOALS = (Goal("show", COPY, 25, 100),)
# A filter on a member of values, for the captures with orders in full batches.
MEMBER_CAPTURES = ("bulk", "lz4")
MEMBER_FILTER = "records -f value.total>499"
JQ = "the same with jq"
MEMBER_GOALS = (Goal(MEMBER_FILTER, "records", 1.5, 80), Goal(MEMBER_FILTER, JQ, 0.1, 80))
# These write files, and so does their baseline. A slice of messages has no goal of its own.
SLICE_GOALS = (Goal("slice --packets --redact none", SAVE, 3, 80), Goal("slice --packets", "slice", 1, 80))
# Small requests cost more per byte, and compressed ones expand.
OTHER_RATIOS = {
    ("small", "list"): 3,
    ("small", "check"): 7,
    ("small", "describe"): 7,
    ("small", "show"): 25,
    ("small", "export --format tree"): 30,
    ("small", "export --table fields"): 40,
    ("small", "packets"): 10,
    ("lz4", "export"): 14,
}


def saving_commands(program: str, capture: Path, folder: Path) -> dict[str, list[str]]:
    # Run by root, tcpdump writes as another user.
    folder.chmod(0o777)
    commands = {SAVE: ["tcpdump", "-w", str(folder / "copy.pcap"), "-r", str(capture)]}
    for task in ("slice", *(goal.task for goal in SLICE_GOALS)):
        commands[task] = [program, *task.split(), "-o", str(folder / "slice.pcapng"), str(capture)]
    return commands


def check(program: str, capture: Path, runs: int) -> list[bool]:
    """Prints a line for each goal, and returns which ones are met."""
    goals: tuple[Goal, ...] = GOALS
    goals += TREE_GOALS if capture.stem in TREE_CAPTURES else ()
    goals += BULK_GOALS if capture.stem == "bulk" else ()
    commands = {COPY: ["tcpdump", "-w", "-", "-r", str(capture)]}
    if capture.stem in MEMBER_CAPTURES:
        goals += MEMBER_GOALS
        script = '"$0" records --format value "$1" | jq -c "select(.total > 499)"'
        commands[JQ] = ["sh", "-c", script, program, str(capture)]
    commands |= {goal.task: [program, *goal.task.split(), str(capture)] for goal in goals}
    with tempfile.TemporaryDirectory() as folder:
        commands |= saving_commands(program, capture, Path(folder))
        rounds = [{task: measure(command) for task, command in commands.items()} for _ in range(runs)]
    fastest = {task: min(results[task] for results in rounds) for task in commands}
    print(f"{capture.stem}: tcpdump copies it in {fastest[COPY][0]:.3f} s")
    for baseline in (SAVE, "slice"):
        print(f"  {baseline}: {fastest[baseline][0]:.3f} s")
    met = []
    for goal in goals + SLICE_GOALS:
        seconds, megabytes = fastest[goal.task]
        ratio, allowed = seconds / fastest[goal.baseline][0], OTHER_RATIOS.get((capture.stem, goal.task), goal.ratio)
        met.append(ratio <= allowed and megabytes <= goal.megabytes)
        print(
            f"  {goal.task}: {seconds:.3f} s, {ratio:.2f} times as long as {goal.baseline} (goal {allowed}), "
            f"{megabytes:.0f} MB (goal {goal.megabytes}){'' if met[-1] else ' MISSED'}",
            flush=True,
        )
    return met


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--program", default="target/release/kafkascope", help="default: %(default)s")
    parser.add_argument("--runs", type=int, default=5, help="default: %(default)s")
    options = parser.parse_args()
    if options.runs < 1:
        parser.error("--runs must be at least 1")
    captures = [options.folder / f"{name}.pcap" for name in CAPTURES]
    missing = [str(capture) for capture in captures if not capture.exists()]
    missing += [program for program in (options.program, "tcpdump", "jq", GNU_TIME) if not shutil.which(program)]
    if missing:
        sys.exit(f"can't find {', '.join(missing)}")
    met = [result for capture in captures for result in check(options.program, capture, options.runs)]
    print(f"{sum(met)} of {len(met)} speed goals met")
    sys.exit(0 if all(met) else 1)


if __name__ == "__main__":
    main()
