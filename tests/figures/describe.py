"""Compares the figures that `describe` prints with the queries of describe.sql."""

import re
from pathlib import Path

import describe_json
import describe_text
from oracle import Oracle
from score import Score
from tables import run


def numbers(output: str) -> set[str]:
    """Returns the numbers of the text or the Markdown, except in the suggested command and in shortened names."""
    return set(re.findall(r"\d+", re.sub(r"^Next: .*|\S*\.pcap\S*|\S*…\S*", "", output, flags=re.MULTILINE)))


def check(program: Path, capture: Path, report: describe_json.Json, oracle: Oracle, score: Score) -> None:
    markdown = run(program, "describe", "--format", "markdown", capture)
    only_in_text = numbers(run(program, "describe", capture)) - numbers(markdown)
    score.note("numbers of the text", not only_in_text, f"the Markdown lacks {sorted(only_in_text)}")
    for line in describe_text.lines(markdown, report):
        score.note("has a query", not line.unclaimed(), f"not {', '.join(line.unclaimed())} in {line}")
        oracle.judge(line.claims, score)
    oracle.judge(describe_json.claims(report, oracle.origin()), score)
