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


@dataclass
class Part:
    name: str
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
    grades: collections.Counter[tuple[str, bool, str]] = collections.Counter()
    problems = 0
    with tempfile.TemporaryDirectory() as scratch:
        folder = options.keep or Path(scratch)
        folder.mkdir(parents=True, exist_ok=True)
        for path in options.captures:
            for comparison in compare(options.program, path, folder, options.periods, options.seed):
                for problem in comparison.problems:
                    print(f"{comparison.capture.name}: {problem}")
                problems += len(comparison.problems)
                grades.update((kind, comparison.is_whole, grade) for kind, grade in comparison.grades)
    print(f"\n{'':24}{'whole':>8}{'parts':>40}\n{'':24}" + "".join(f"{grade:>8}" for grade in (*GRADES, "", *GRADES)))
    for kind in sorted({kind for kind, _, _ in grades}):
        halves = ("".join(f"{grades[kind, is_whole, grade]:8}" for grade in GRADES) for is_whole in (True, False))
        print(f"{kind:24}" + f"{'':8}".join(halves))
    print(f"\n{problems} problems")
    return 1 if problems else 0


def compare(program: str, path: Path, folder: Path, periods: int, seed: int) -> list[Comparison]:
    name = path.name.removesuffix(".pcap.gz")
    truth = Truth.read(path.with_name(f"{name}.truth.json"))
    capture = gzip.decompress(path.read_bytes())
    whole = Part("whole", list(pcap.packets(capture)))

    def judge(part: Part) -> Comparison:
        cut = folder / f"{name}-{part.name}.pcap"
        cut.write_bytes(capture[: pcap.FILE_HEADER] + b"".join(packet.record for packet in part.packets))
        times = [packet.time for packet in part.packets]
        host = next((host for host in part.packets[0].hosts() if host in part.name.split("-")), None)
        comparison = Comparison(program, cut, truth, Range(min(times), max(times)), host, part is whole)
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
    hosts = [Part(host, by_host[host]) for host in sorted(by_host)]
    yield from hosts
    origin = whole.packets[0].time
    for number in range(periods):
        source = chance.choice(hosts) if number % 2 else whole
        first, last = sorted(chance.sample(range(len(source.packets)), 2))
        packets = source.packets[first : last + 1]
        yield Part(f"{source.name}-from-{packets[0].time - origin:.3f}-to-{packets[-1].time - origin:.3f}", packets)


if __name__ == "__main__":
    run_main(main)
