#!/usr/bin/env -S python3 -B
"""Compares kafkascope's figures with the truth of recordings by groups.py.

It judges the whole capture, each host and broker, and drawn periods. A figure must be the true value, a true bound, or
null. The exit status is 1 if one isn't, or if the whole capture leaves too much unknown.
"""

import argparse
import collections
import concurrent.futures
import gzip
import os
import random
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from kafkalab.groups import pcap
from kafkalab.groups.comparison import GRADES, Comparison
from kafkalab.groups.logs import Range
from kafkalab.groups.truth import Truth
from kafkalab.system import require, run_main

# A bound also counts if a timeout began the rebalance.
EXPLAINED_PERCENT = 95


@dataclass
class Part:
    name: str
    host: str | None
    packets: list[pcap.Packet]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", help="such as target/release/kafkascope")
    parser.add_argument("captures", type=Path, nargs="+", metavar="CAPTURE", help="NAME.pcap.gz, beside its truth")
    parser.add_argument("--periods", type=int, default=30, help="how many to draw (default: 30)")
    parser.add_argument("--seed", type=int, default=1, help="draws other periods")
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="write the parts there, to look at them")
    options = parser.parse_args()
    require(options.program)
    comparisons = []
    with tempfile.TemporaryDirectory() as scratch:
        folder = options.keep or Path(scratch)
        folder.mkdir(parents=True, exist_ok=True)
        for path in options.captures:
            comparisons += compare(options.program, path, folder, options.periods, options.seed)
    problems = [f"{done.capture.name}: {problem}" for done in comparisons for problem in done.problems]
    reached = sum(len(done.explained) for done in comparisons)
    unexplained = [name for done in comparisons for name, is_explained in done.explained.items() if not is_explained]
    if 100 * len(unexplained) > (100 - EXPLAINED_PERCENT) * reached:
        problems.append(f"fewer than {EXPLAINED_PERCENT} % of the rebalances have an exact duration and a cause")
    print(*problems, sep="\n")
    print_grades(comparisons)
    print(f"{len(unexplained)} of {reached} rebalances lack an exact duration or a cause", *unexplained, sep="\n  ")
    print(f"{len(problems)} problems")
    return 1 if problems else 0


def print_grades(comparisons: list[Comparison]) -> None:
    counts = collections.Counter((kind, done.is_whole, grade) for done in comparisons for kind, grade in done.grades)
    for title, is_whole in (("whole captures", True), ("parts", False)):
        print(f"\n{title:26}", *(f"{grade:>8}" for grade in GRADES))
        for kind in sorted({kind for kind, _, _ in counts}):
            print(f"{kind:26}", *(f"{counts[kind, is_whole, grade]:8}" for grade in GRADES))
    print()


def compare(program: str, path: Path, folder: Path, periods: int, seed: int) -> list[Comparison]:
    name = path.name.removesuffix(".pcap.gz")
    truth = Truth.read(path.with_name(f"{name}.truth.json"))
    capture = gzip.decompress(path.read_bytes())
    whole = Part("whole", None, list(pcap.packets(capture)))

    def judge(part: Part) -> Comparison:
        cut = folder / f"{name}-{part.name}.pcap"
        cut.write_bytes(capture[: pcap.FILE_HEADER] + b"".join(packet.record for packet in part.packets))
        times = [packet.time for packet in part.packets]
        comparison = Comparison(program, cut, truth, Range(min(times), max(times)), part.host, part is whole)
        comparison.run()
        return comparison

    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as threads:
        return list(threads.map(judge, [whole, *parts_of(whole, periods, random.Random(seed))]))


def parts_of(whole: Part, periods: int, chance: random.Random) -> Iterator[Part]:
    """Yields each host, and periods of the whole or of a host. Their names have the seconds since the first packet."""
    by_host = collections.defaultdict(list)
    for packet in whole.packets:
        for host in packet.hosts():
            by_host[host].append(packet)
    hosts = [Part(host, host, by_host[host]) for host in sorted(by_host)]
    yield from hosts
    origin = whole.packets[0].time
    for number in range(periods):
        source = chance.choice(hosts) if number % 2 else whole
        first, last = sorted(chance.sample(range(len(source.packets)), 2))
        packets = source.packets[first : last + 1]
        name = f"{source.name}-from-{packets[0].time - origin:.3f}-to-{packets[-1].time - origin:.3f}"
        yield Part(name, source.host, packets)


if __name__ == "__main__":
    run_main(main)
