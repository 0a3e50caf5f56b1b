#!/usr/bin/env python3
"""Finds the highest rates at which `kafkascope live` and tcpdump, writing a file, lose nothing.

With `--check`, and in the terminal UI once it has caught up, every message must be decoded. With `-w`, every packet must
be in the file, while the list of messages is printed too.

tcpreplay sends the capture in a loop through a veth pair, in a network namespace that ends with this script. The first
trial runs at top speed, and the others bisect. The sender competes with the receiver for cores. Both programs write
some gigabytes to TMPDIR. Needs Linux, root, tmux, and a pcap file of TCP over IPv4 and Ethernet or loopback.
"""

import argparse
import ctypes
import json
import math
import mmap
import os
import re
import shutil
import signal
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

CLONE_NEWNET = 0x40000000
# The system holds packets back from tcpdump for up to a second.
DRAIN_SECONDS = 1.2
CHECK, UI, RECORDING, TCPDUMP = "`live --check`", "terminal UI", "`live -w`", "`tcpdump -w`"
RECEIVERS = {"check": CHECK, "ui": UI, "recording": RECORDING, "tcpdump": TCPDUMP}
ENHANCED_PACKET_BLOCK = 6
BEHIND = re.compile(r"  [\d.]+ \w+ behind")


@dataclass
class Trial:
    packets: int
    size: int
    seconds: float
    seen: int
    clean: bool
    sender_limited: bool

    @property
    def rate(self) -> float:
        return self.packets / self.seconds


def run(*command: str) -> str:
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if done.returncode:
        sys.exit(f"{' '.join(command)} failed:\n{done.stdout}")
    return done.stdout


def find(pattern: str, text: str) -> re.Match[str]:
    return re.search(pattern, text) or sys.exit(f"expected {pattern} in:\n{text}")


def count(status: str, what: str) -> int:
    found = re.search(rf"(\d+) {what}", status)
    return int(found[1]) if found else 0


def header(tmux: list[str]) -> str:
    return find(r"(?m)^ receive0 (.*)", run(*tmux, "capture-pane", "-p"))[1]


def separate_hosts(capture: Path) -> bytearray:
    """Gives the ends of loopback connections different addresses. Otherwise --unique-ip tears the directions apart."""
    data = bytearray(capture.read_bytes())
    if bytes(data[:4]) not in (b"\xd4\xc3\xb2\xa1", b"\x4d\x3c\xb2\xa1") or data[20:24] != b"\1\0\0\0":
        sys.exit(f"{capture} is not a little-endian pcap file with Ethernet headers")
    low, high, at = bytes([10, 64, 0, 0]), bytes([10, 192, 0, 0]), 24
    while at < len(data):
        ip = at + 16 + 14
        if data[ip - 2 : ip] != b"\x08\0" or data[ip + 9] != 6:
            sys.exit(f"{capture} has packets other than TCP over IPv4")
        if data[ip + 12 : ip + 16] == data[ip + 16 : ip + 20]:
            source, destination = struct.unpack_from(">HH", data, ip + 4 * (data[ip] & 15))
            data[ip + 12 : ip + 20] = low + high if source < destination else high + low
        at += 16 + struct.unpack_from("<I", data, at + 8)[0]
    return data


def saved_packets(recording: Path) -> int:
    """Counts the packets of a little-endian pcapng file."""
    packets, at = 0, 0
    with recording.open("rb") as file, mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as data:
        while at < len(data):
            kind, length = struct.unpack_from("<II", data, at)
            packets += kind == ENHANCED_PACKET_BLOCK
            at += length
    return packets


def enter_namespace() -> None:
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET):
        sys.exit(f"can't create a network namespace, which needs root: {os.strerror(ctypes.get_errno())}")
    run("ip", "link", "add", "name", "send0", "type", "veth", "peer", "name", "receive0")
    for device in ("send0", "receive0"):
        run("ip", "link", "set", "dev", device, "mtu", "65535", "up")


class Bench:
    def __init__(self, options: argparse.Namespace, capture: str) -> None:
        self.options, self.capture = options, capture
        self.loop = json.loads(find(r"(?m)^\{.*", run(options.program, "check", "--summary", "json", capture))[0])
        if not self.loop["messages"]:
            sys.exit(f"{options.capture} has no Kafka messages")

    def send(self, rate: float | None) -> tuple[int, int, float]:
        # Sleeping between bursts of a millisecond leaves the core to the receiver; the default timer spins.
        pace = [f"--pps={rate:.0f}", f"--pps-multi={rate // 1000 + 1:.0f}", "--timer=nano"] if rate else ["--topspeed"]
        loop = ["--preload-pcap", "--loop=0", "--unique-ip", f"--duration={self.options.seconds}"]
        report = run("tcpreplay", "--intf1=send0", "--no-flow-stats", *loop, *pace, self.capture)
        find(r"Failed packets:\s+0\n", report)
        sent = find(r"Actual: (\d+) packets \((\d+) bytes\) sent in ([\d.]+) seconds", report)
        return int(sent[1]), int(sent[2]), float(sent[3])

    def replay(self, rate: float | None, is_running: Callable[[], bool]) -> tuple[int, int, float]:
        # libpcap binds its socket to all protocols (0003) once the buffer is ready.
        while is_running() and " 0003 " not in Path("/proc/self/net/packet").read_text():
            time.sleep(0.02)
        time.sleep(0.2)
        sent = self.send(rate)
        time.sleep(DRAIN_SECONDS)
        return sent

    def printing(self, command: list[str], rate: float | None) -> tuple[tuple[int, int, float], str]:
        """Returns what was sent, and the receiver's standard error."""
        with tempfile.TemporaryFile() as output, tempfile.TemporaryFile("w+") as log:
            receiver = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=log)
            try:
                sent = self.replay(rate, lambda: receiver.poll() is None)
                receiver.send_signal(signal.SIGINT)
                receiver.wait(30)
            finally:
                receiver.kill()
            log.seek(0)
            report = log.read()
        if receiver.returncode:
            sys.exit(f"{' '.join(command)} failed:\n{report}")
        return sent, report

    def drawing(self, command: list[str], rate: float | None) -> tuple[tuple[int, int, float], str]:
        """Returns what was sent, and the status line of the terminal UI once it has caught up."""
        with tempfile.TemporaryDirectory() as folder:
            tmux = ["tmux", "-f", os.devnull, "-S", f"{folder}/socket"]
            run(*tmux, "new-session", "-d", "-x", "300", "-y", "50", *command)
            try:
                sent = self.replay(rate, lambda: bool(run(*tmux, "list-sessions")))
                # The header leaves out a short backlog, so the number of messages has to stand still too.
                before, status = "", header(tmux)
                while BEHIND.search(status) or count(status, "messages") != count(before, "messages"):
                    time.sleep(1)
                    before, status = status, header(tmux)
                return sent, status
            finally:
                run(*tmux, "kill-server")

    def trial(self, name: str, rate: float | None) -> Trial:
        buffer = self.options.buffer
        live = [self.options.program, "live", "receive0", "tcp", "-B", str(buffer)]
        if name == TCPDUMP:
            # It gets an open file because it may change to a user who can't create one.
            command = ["tcpdump", "-i", "receive0", "-p", "-B", str(buffer * 1024), "-w", "-", "tcp"]
            (packets, size, seconds), report = self.printing(command, rate)
            lost = packets - int(find(r"(\d+) packets? captured", report)[1])
            given_up = 0
        elif name == RECORDING:
            with tempfile.TemporaryDirectory() as folder:
                recording = Path(folder, "saved.pcapng")
                (packets, size, seconds), report = self.printing([*live, "--list", "-w", str(recording)], rate)
                lost = packets - saved_packets(recording)
            given_up = 0
        elif name == UI:
            (packets, size, seconds), report = self.drawing(live, rate)
            lost = count(report, "dropped") + count(report, "packets? not shown")
            given_up = 0
            is_decoded = count(report, "messages") >= packets // self.loop["packets"] * self.loop["messages"]
        else:
            (packets, size, seconds), report = self.printing([*live, "--check", "--summary", "json"], rate)
            summary = json.loads(find(r"(?m)^\{.*", report)[0])
            lost, given_up = packets - summary["packets"], summary.get("given_up_connections", 0)
            is_decoded = summary["messages"] >= packets // self.loop["packets"] * self.loop["messages"]
            is_decoded &= not summary["one_direction"] or bool(self.loop["one_direction"])
        # Loops that were taken for retransmissions or single directions would be too cheap.
        if name in (CHECK, UI) and not (lost or given_up or is_decoded):
            sys.exit(f"the loops weren't decoded like the capture:\n{report}")
        sender_limited = not rate or packets < 0.95 * rate * seconds
        trial = Trial(packets, size, seconds, packets - lost, not lost and not given_up, sender_limited)
        asked = f"{rate:.0f}" if rate else "top speed"
        outcome = f"lost {lost} of {packets}, gave up {given_up} connections"
        print(f"{name}: asked for {asked}, sent {trial.rate:.0f} packets/s; {outcome}", file=sys.stderr)
        return trial

    def search(self, name: str) -> Trial:
        trials = [self.trial(name, None)]
        # The limit can be orders of magnitude below top speed, so the ratio is halved and not the difference.
        low, high = max(1, trials[0].seen / trials[0].seconds / 8), trials[0].rate
        for _ in range(0 if trials[0].clean else self.options.steps):
            rate = math.sqrt(low * high)
            trials.append(self.trial(name, rate))
            low, high = (rate, high) if trials[-1].clean else (low, rate)
        clean = [trial for trial in trials if trial.clean] or sys.exit(f"{name} lost packets in every trial")
        best = max(clean, key=lambda trial: trial.rate)
        if best.sender_limited:
            print(f"{name}: the sender was the limit, so the rate is a lower bound", file=sys.stderr)
        if best.size < 10 * (self.options.buffer << 20):
            share = (self.options.buffer << 20) / best.size
            print(f"{name}: the buffer can hide {share:.0%} of the best trial; raise --seconds", file=sys.stderr)
        return best


def cells(trial: Trial) -> str:
    bound = "≥ " if trial.sender_limited else ""
    return f"{bound}{trial.rate:,.0f} | {bound}{trial.size / trial.seconds / 1e6:,.0f}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("capture", type=Path)
    parser.add_argument("--program", default="target/release/kafkascope", help="default: %(default)s")
    parser.add_argument("--buffer", type=int, default=32, help="MiB of kernel buffer for both (default: %(default)s)")
    parser.add_argument("--seconds", type=int, default=3, help="length of a trial (default: %(default)s)")
    parser.add_argument("--steps", type=int, default=6, help="steps of the bisection (default: %(default)s)")
    parser.add_argument("--only", nargs="+", choices=RECEIVERS, default=list(RECEIVERS), help="default: all")
    options = parser.parse_args()
    if min(options.buffer, options.seconds) < 1:
        parser.error("--buffer and --seconds must be at least 1")
    for program in (options.program, "tcpreplay", "tcpdump", "ip", "tmux"):
        if not shutil.which(program):
            sys.exit(f"can't find {program}")
    enter_namespace()
    with tempfile.NamedTemporaryFile(suffix=".pcap") as capture:
        capture.write(separate_hosts(options.capture))
        capture.flush()
        bench = Bench(options, capture.name)
        best = {RECEIVERS[key]: bench.search(RECEIVERS[key]) for key in options.only}
    print("| capture |", *(f"{name}, packets/s | MB/s |" for name in best))
    print("| --- |" + " ---: | ---: |" * len(best))
    print(f"| `{options.capture.stem}` |", *(f"{cells(trial)} |" for trial in best.values()))


if __name__ == "__main__":
    main()
