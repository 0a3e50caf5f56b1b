"""Compares each figure in the default text of `describe`, `stats` and `list --fold` with its query.

Usage: compare.py PROGRAM CAPTURE...

Fails if a figure differs from its query, if the text has a figure without a query, or if nothing was compared.
"""

import json
import re
import sys
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from pathlib import Path

import describe
import fold
import stats
import tables
from oracle import Oracle
from score import Score


def compare(program: Path, capture: Path) -> Score:
    score = Score()
    try:
        report = json.loads(tables.run(program, "describe", "--format", "json", capture))
        with tables.database(program, capture) as database:
            oracle = Oracle(database, report)
            describe.check(program, capture, report, oracle, score)
            stats.check(program, capture, oracle, score)
            fold.check(program, capture, database, score)
    except Exception as error:  # noqa: BLE001 - The other captures are still worth comparing.
        score.note("the comparison runs", False, repr(error))
    return score


def is_excepted(capture: Path, figure: str) -> bool:
    lines = Path(__file__).with_name("exceptions.tsv").read_text(encoding="utf-8").splitlines()
    rows = (line.split("\t") for line in lines if not line.startswith("#"))
    return any(capture.name.startswith(name) and re.search(pattern, figure) for name, pattern, _ in rows)


def main(program: Path, captures: list[Path]) -> int:
    comparisons: Counter[str] = Counter()
    failures = excepted = 0
    with ProcessPoolExecutor() as pool:
        for capture, score in zip(captures, pool.map(partial(compare, program), captures), strict=True):
            comparisons += score.comparisons
            for figure, details in score.disagreements:
                if is_excepted(capture, figure):
                    excepted += 1
                else:
                    failures += 1
                    print(f"{capture}: {figure}: {details}", flush=True)
    for figure, count in sorted(comparisons.items()):
        print(f"{count:7} {figure}")
    print(f"{comparisons.total()} comparisons in {len(captures)} captures: {failures} disagree, {excepted} more are known")
    return 1 if failures or not comparisons else 0


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    sys.exit(main(Path(sys.argv[1]), [Path(argument) for argument in sys.argv[2:]]))
