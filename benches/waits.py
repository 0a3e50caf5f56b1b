#!/usr/bin/env -S python3 -B
"""Times the waits of the terminal UI, each beside a command that prints the same. Exits with 1 if a goal is missed.

A wait may take twice as long as its command. A search without a match has a goal as a multiple of tcpdump's copy, on
production.pcap and small.pcap. Each wait gets a new UI that has read the whole capture, and it is over when that UI no
longer uses the processor. Needs Linux.
"""

import argparse
import fcntl
import os
import pty
import select
import shlex
import signal
import struct
import sys
import tempfile
import termios
import time
from pathlib import Path
from typing import NamedTuple

from compare import measure, tshark_for


class Wait(NamedTuple):
    name: str
    keys: str
    command: str
    # Keys that lead to the view first, and aren't timed.
    setup: str = ""


ABSENT = "zzqqzzqq"
SEARCHES = {"text": ABSENT, "bytes": "de ad be ef 01 02 03", "a regular expression": r"/zzq\d+qqz/"}
FILTER = f'records.value contains "{ABSENT}"'
SEARCH_GOALS = {"production": 8, "small": 12}
GOAL = 2
# The file that is saved, and the key that removes the proposed name.
SAVED, CLEAR = "saved", "\x15"
WAITS = (
    # The overview, the findings and the events are prepared while the capture is read.
    Wait("open", "", "check"),
    Wait("next problem", "e", "list --filter fault"),
    Wait("go to a time", ":+86400s\r", "list"),
    Wait("filter by value", f"f{FILTER}\r", f"list --filter '{FILTER}'"),
    Wait("sort messages", "S", "list"),
    Wait("exchanges", "2", "list --exchanges"),
    Wait("overview", "3", "stats"),
    Wait("findings", "4", "check"),
    Wait("ladder", "5", "list --exchanges"),
    Wait("connections", "6", "stats --by connection"),
    Wait("traffic", "7", "stats --interval 1s"),
    Wait("records", "8", "records"),
    Wait("events", "9", "describe"),
    Wait("packets", "Z", "packets"),
    Wait("folded", "u", "list --fold"),
    Wait("sort records", "S", "records", setup="8"),
    Wait("search records", f"/{ABSENT}\r", "records", setup="8"),
    Wait("sort packets", "S", "packets", setup="Z"),
    Wait("search packets", f"/{ABSENT}\r", "packets", setup="Z"),
    Wait("save as NDJSON", f"sam{CLEAR}{SAVED}\r", f"export -o {SAVED}"),
    Wait("save as pcapng", f"sap{CLEAR}{SAVED}\r", f"slice -o {SAVED}"),
)
IDLE_SECONDS = 0.5


class Ui:
    """The terminal UI on a pseudoterminal."""

    def __init__(self, program: str, capture: Path) -> None:
        self.process, self.terminal = pty.fork()
        if self.process == 0:
            fcntl.ioctl(0, termios.TIOCSWINSZ, struct.pack("4H", 40, 120, 0, 0))
            os.execve(program, [program, str(capture)], {"TERM": "xterm-256color", "LANG": "C.UTF-8"})

    def press(self, keys: str) -> float:
        """Returns the seconds until it is idle."""
        start = busy = time.perf_counter()
        os.write(self.terminal, keys.encode())
        ticks = self.ticks()
        while time.perf_counter() - busy < IDLE_SECONDS:
            if select.select([self.terminal], [], [], 0.01)[0]:
                os.read(self.terminal, 1 << 20)
            before, ticks = ticks, self.ticks()
            if ticks != before:
                busy = time.perf_counter()
        return busy - start

    def ticks(self) -> list[str]:
        """Its user and system time."""
        return Path(f"/proc/{self.process}/stat").read_text().split()[13:15]

    def close(self) -> None:
        os.kill(self.process, signal.SIGKILL)
        os.waitpid(self.process, 0)
        os.close(self.terminal)


def time_keys(program: str, capture: Path, keys: str, setup: str = "") -> float:
    ui = Ui(program, capture)
    seconds = ui.press("")
    if setup:
        ui.press(setup)
    if keys:
        seconds = ui.press(keys)
    if SAVED in keys:
        # The disk may still be busy. Without the file, the keys haven't done what they should.
        deadline = time.perf_counter() + 60
        while not Path(SAVED).exists():
            if time.perf_counter() > deadline:
                sys.exit("the UI has saved no file")
            seconds += IDLE_SECONDS + ui.press("")
        Path(SAVED).unlink()
    ui.close()
    return seconds


def judge(name: str, seconds: float, baseline: str, baseline_seconds: float, goal: float | None) -> bool:
    ratio = seconds / baseline_seconds
    is_met = goal is None or ratio <= goal
    verdict = ("" if goal is None else f" (goal {goal})") + ("" if is_met else " MISSED")
    comparison = f"{ratio:.1f} times the {baseline_seconds:.2f} s of {baseline}"
    print(f"  {name}: {seconds:.2f} s, {comparison}{verdict}", flush=True)
    return is_met


def check_searches(program: str, capture: Path, runs: int) -> list[bool]:
    copy = min(measure(["tcpdump", "-w", "-", "-r", str(capture)])[0] for _ in range(runs))
    met = []
    for kind, pattern in SEARCHES.items():
        seconds = min(time_keys(program, capture, f"/{pattern}\r") for _ in range(runs))
        met.append(judge(f"search for {kind}", seconds, "tcpdump's copy", copy, SEARCH_GOALS.get(capture.stem)))
    return met


def check_wait(program: str, capture: Path, wait: Wait, runs: int) -> bool:
    commands, waits = [], []
    for _ in range(runs):
        commands.append(measure([program, *shlex.split(wait.command), str(capture)])[0])
        Path(SAVED).unlink(missing_ok=True)
        waits.append(time_keys(program, capture, wait.keys, wait.setup))
    return judge(wait.name, min(waits), f"`{wait.command}`", min(commands), GOAL)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("captures", type=Path, nargs="+")
    parser.add_argument("--program", type=Path, default="target/release/kafkascope", help="default: %(default)s")
    parser.add_argument("--runs", type=int, default=1, help="the fastest counts; default: %(default)s")
    parser.add_argument("--only", nargs="+", choices=["search", *(wait.name for wait in WAITS)], metavar="WAIT")
    parser.add_argument("--tshark", action="store_true", help="also time tshark's `frame contains`")
    options = parser.parse_args()
    if options.runs < 1:
        parser.error("--runs must be at least 1")
    program = str(options.program.resolve())
    captures = [capture.resolve() for capture in options.captures]
    met = []
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        for capture in captures:
            print(f"{capture.stem}: {capture.stat().st_size / 1e6:.0f} MB")
            if not options.only or "search" in options.only:
                met += check_searches(program, capture, options.runs)
            if options.tshark:
                seconds, _ = measure([*tshark_for(program, capture), "-Y", f'frame contains "{ABSENT}"'])
                print(f"  tshark's `frame contains`: {seconds:.2f} s", flush=True)
            waits = [wait for wait in WAITS if not options.only or wait.name in options.only]
            met += [check_wait(program, capture, wait, options.runs) for wait in waits]
    print(f"{sum(met)} of {len(met)} goals met")
    sys.exit(0 if all(met) else 1)


if __name__ == "__main__":
    main()
