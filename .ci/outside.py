#!/usr/bin/env python3
"""Runs the suites of outside.tsv on a corpus that is too large for the repository, and fails if one of them does."""

import argparse
import os
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

PROJECT = Path(__file__).resolve().parent.parent
# How many suites of each group run at once. Those with screens wait fixed times, so nothing runs beside them.
WORKERS = {"cases": os.cpu_count(), "screens": 1, "sweeps": os.cpu_count(), "slow-screens": 1}


def read_suites() -> dict[str, list[str]]:
    """Returns the commands of each group."""
    suites: dict[str, list[str]] = {group: [] for group in WORKERS}
    for line in (PROJECT / ".ci/outside.tsv").read_text().splitlines():
        if line and not line.startswith("#"):
            group, command = line.split("\t")
            suites[group].append(command)
    return suites


def passes(command: str, program: Path, corpus: Path) -> bool:
    start = time.monotonic()
    variables = {"KS": str(program), "PROJECT": str(PROJECT), "PYTHONDONTWRITEBYTECODE": "1"}
    result = subprocess.run(
        ["bash", "-euo", "pipefail", "-c", command],
        cwd=corpus,
        env=os.environ | variables,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        check=False,
    )
    verdict = "ok" if result.returncode == 0 else "FAILED"
    output = result.stdout.decode(errors="replace")
    print(f"{verdict} in {time.monotonic() - start:.0f} s: {command}\n{output}", flush=True)
    return result.returncode == 0


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path)
    parser.add_argument("corpus", type=Path, help="the folder of the corpus; without it, all suites are skipped")
    parser.add_argument("groups", nargs="+", choices=WORKERS)
    options = parser.parse_args()
    if not options.corpus.is_dir():
        print(f"SKIPPED: the outside corpus: {options.corpus} doesn't exist")
        return
    suites = read_suites()
    failed: list[str] = []
    for group in options.groups:
        with ThreadPoolExecutor(WORKERS[group]) as pool:
            runs = {command: pool.submit(passes, command, options.program.resolve(), options.corpus) for command in suites[group]}
        failed += [command for command, run in runs.items() if not run.result()]
    if failed:
        sys.exit("These suites failed:\n" + "\n".join(failed))


if __name__ == "__main__":
    main()
