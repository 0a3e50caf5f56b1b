#!/usr/bin/env -S python3 -B
"""Gives seeded mistakes in the encoding to Kafka's own parser, and compares its verdicts with kafkascope's."""

import argparse
import gzip
import json
import os
import tempfile
from collections import Counter
from pathlib import Path

from kafkalab import kafka
from kafkalab.system import require, run, run_in_foreground, run_main, work_area, write_lines

PARSER = Path(__file__).resolve().parent / "applications" / "Parser.java"
# The sample has this many mistakes for each kind and verdict.
SAMPLE_SIZE = 25


def run_tests(name: str, **variables: str) -> int:
    command = ["cargo", "test", "-q", "--lib", name]
    return run_in_foreground([*command, "--", "--nocapture"], {**os.environ, **variables})


def sample(lines: list[str]) -> list[str]:
    """Takes evenly spaced lines of each kind and verdict, so that they are of many APIs."""
    groups = [(mistake["kind"], mistake["verdict"]) for mistake in map(json.loads, lines)]
    chosen: list[str] = []
    for group, count in Counter(groups).items():
        members = [line for line, own in zip(lines, groups, strict=True) if own == group]
        chosen += members[:: max(count // SAMPLE_SIZE, 1)][:SAMPLE_SIZE]
    return chosen


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1, help="default: %(default)s")
    parser.add_argument("--sample", type=Path, metavar="FILE", help="also write a sample for the tests (.jsonl.gz)")
    options = parser.parse_args()
    require("cargo", "java")
    libs = kafka.install(work_area(), kafka.VERSION)
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder) / "mistakes.jsonl"
        variables = {"KAFKASCOPE_WRITE_MISTAKES": str(file), "KAFKASCOPE_SEED": str(options.seed)}
        if status := run_tests("given_to_kafka", **variables):
            return status
        verdicts = run(kafka.java(libs, str(PARSER), str(file))).splitlines()
        write_lines(file, verdicts)
        if options.sample:
            options.sample.write_bytes(gzip.compress("\n".join(sample(verdicts)).encode(), mtime=0))
        return run_tests("repair::tests::oracle", KAFKASCOPE_MISTAKES=str(file))


if __name__ == "__main__":
    run_main(main)
