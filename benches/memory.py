#!/usr/bin/env python3
"""Measures memory on generated traffic in which nothing repeats. Needs Linux.

Each client has a new id, connection, topic, topic id and group. It looks up its topic, writes a batch, joins its group,
fetches and commits.

recorder  Clients come and go. A stand-in for tcpdump passes their packets to `live --keep-on`, so no interface is used.
          Prints the peak of each ten minutes of capture time, and fails if it still grows in the last three.
          Some growth remains until the tables that are limited by size instead of time are full: closed connections
          and topic ids (131,072 each), and 16 MiB of Metadata responses for each thread.
live      The same for `live --check`.
check     All clients stay connected. Prints the peak of `check` on a pipe.
"""

import argparse
import os
import re
import resource
import shlex
import shutil
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from enum import Enum, auto
from pathlib import Path

WINDOW_SECONDS = 600
SAMPLE_SECONDS = 10
# Growth from the third last window to the last one that still counts as level.
TOLERANCE = 1.1
START_SECONDS = 1_800_000_000
BROKER_HOST, BROKER_PORT = bytes([10, 0, 0, 9]), 9092
RAW_IP_HEADER = struct.pack("<IHHiIII", 0xA1B2C3D4, 2, 4, 0, 0, 262144, 101)
FIN, SYN, PUSH, ACK = 1, 2, 8, 16
RECORDER = ["-w", "ring.pcap", "--ring-size", "100k", "--ring-files", "5", "--keep-on", "warning"]

PRODUCE, FETCH, METADATA, OFFSET_COMMIT, JOIN_GROUP, LEAVE_GROUP, SYNC_GROUP = 0, 1, 3, 8, 11, 13, 14
TOPIC_AUTHORIZATION_FAILED = 29


class Fate(Enum):
    LEAVES = auto()
    STAYS = auto()
    DENIED = auto()


def int16(*values: int) -> bytes:
    return struct.pack(f">{len(values)}h", *values)


def int32(*values: int) -> bytes:
    return struct.pack(f">{len(values)}i", *values)


def int64(*values: int) -> bytes:
    return struct.pack(f">{len(values)}q", *values)


def string(text: bytes) -> bytes:
    return int16(len(text)) + text


def compact(text: bytes) -> bytes:
    return bytes([len(text) + 1]) + text


def sized(data: bytes) -> bytes:
    return int32(len(data)) + data


def crc32c_of_byte(value: int) -> int:
    for _ in range(8):
        value = value >> 1 ^ (0x82F63B78 if value & 1 else 0)
    return value


CRC32C_TABLE = [crc32c_of_byte(value) for value in range(256)]


def batch(milliseconds: int) -> bytes:
    """A batch with one record, without a key or a producer id."""
    record = b"\x16\0\0\0\x01\x0avalue\0"
    checked = int16(0) + int32(0) + int64(milliseconds, milliseconds, -1) + int16(-1) + int32(-1, 1) + record
    crc = 0xFFFFFFFF
    for byte in checked:
        crc = CRC32C_TABLE[(crc ^ byte) & 0xFF] ^ crc >> 8
    return int64(0) + sized(int32(0) + b"\2" + struct.pack(">I", crc ^ 0xFFFFFFFF) + checked)


def exchanges(number: int, milliseconds: int, fate: Fate) -> Iterator[tuple[int, int, bytes, bytes]]:
    """API key, version, request and response of all that a client does. Tags of flexible headers are included."""
    topic, group, member = b"topic-%d" % number, string(b"group-%d" % number), string(b"member-%d" % number)
    topic_id = int64(0x4B53, number + 1)
    brokers = b"\2" + int32(1) + compact(b"10.0.0.9") + int32(BROKER_PORT) + b"\0\0"
    partitions = b"\2" + int16(0) + int32(0, 1, 0) + (b"\2" + int32(1)) * 2 + b"\1\0"
    topics = b"\2" + int16(0) + compact(topic) + topic_id + b"\0" + partitions + int32(0) + b"\0"
    metadata = b"\0" + int32(0) + brokers + compact(b"cluster") + int32(1) + topics + b"\0"
    yield METADATA, 12, b"\0\2" + bytes(16) + compact(topic) + b"\0\0\0\0", metadata

    partition = int32(1) + string(topic) + int32(1, 0)
    records = sized(batch(milliseconds))
    produce = int16(-1, -1) + int32(30000) + partition + records
    if fate == Fate.DENIED:
        yield PRODUCE, 3, produce, partition + int16(TOPIC_AUTHORIZATION_FAILED) + int64(-1, -1) + int32(0)
        return
    yield PRODUCE, 3, produce, partition + int16(0) + int64(0, -1) + int32(0)

    subscription = sized(int16(0) + int32(1) + string(topic) + int32(-1))
    join = group + int32(45000, 300000) + string(b"") + string(b"consumer") + int32(1) + string(b"range") + subscription
    joined = int32(0) + int16(0) + int32(1) + string(b"range") + member * 2 + int32(1) + member + subscription
    yield JOIN_GROUP, 2, join, joined
    assignment = sized(int16(0) + partition + int32(-1))
    yield SYNC_GROUP, 1, group + int32(1) + member + int32(1) + member + assignment, int32(0) + int16(0) + assignment
    fetch = int32(-1, 500, 1, 1 << 20) + b"\0" + partition + int64(0) + int32(1 << 20)
    yield FETCH, 4, fetch, int32(0) + partition + int16(0) + int64(1, 1) + int32(0) + records
    commit = group + int32(1) + member + int64(-1) + partition + int64(1) + string(b"")
    yield OFFSET_COMMIT, 2, commit, partition + int16(0)
    if fate == Fate.LEAVES:
        yield LEAVE_GROUP, 1, group + member, int32(0) + int16(0)


class Connection:
    """Collects the pcap records of a connection."""

    def __init__(self, number: int, microseconds: int) -> None:
        host = struct.pack(">I", 0x0A010000 + number % 1000)
        self.hosts = [host, BROKER_HOST]
        self.ports = [10000 + number // 1000 % 50000, BROKER_PORT]
        self.sequences = [number * 7919 % (1 << 31), number * 104729 % (1 << 31)]
        self.microseconds = microseconds
        self.records = bytearray()

    def send(self, side: int, flags: int, payload: bytes = b"") -> None:
        """Side 0 is the client, and 1 the broker."""
        peer = 1 - side
        acknowledged = self.sequences[peer] if flags & ACK else 0
        tcp = struct.pack(">HHII", self.ports[side], self.ports[peer], self.sequences[side], acknowledged)
        tcp += struct.pack(">BBHI", 0x50, flags, 65535, 0) + payload
        ip = struct.pack(">BBHHHBBH", 0x45, 0, 20 + len(tcp), 0, 0x4000, 64, 6, 0) + self.hosts[side] + self.hosts[peer]
        length = len(ip) + len(tcp)
        self.records += struct.pack("<4I", *divmod(self.microseconds, 10**6), length, length) + ip + tcp
        self.sequences[side] += len(payload) + bool(flags & (SYN | FIN))
        self.microseconds += 20


def client(number: int, microseconds: int, fate: Fate) -> bytearray:
    connection = Connection(number, microseconds)
    connection.send(0, SYN)
    connection.send(1, SYN | ACK)
    client_id = string(b"client-%d" % number)
    for correlation, (key, version, request, response) in enumerate(exchanges(number, microseconds // 1000, fate)):
        connection.send(0, PUSH | ACK, sized(int16(key, version) + int32(correlation) + client_id + request))
        connection.send(1, PUSH | ACK, sized(int32(correlation) + response))
    if fate != Fate.STAYS:
        connection.send(0, FIN | ACK)
        connection.send(1, FIN | ACK)
        connection.send(0, ACK)
    return connection.records


def traffic_of_second(second: int, rate: int) -> Iterator[bytearray]:
    for position in range(rate):
        # One client in each window is denied, so that the recorder has incidents to keep.
        fate = Fate.DENIED if (second % WINDOW_SECONDS, position) == (120, 0) else Fate.LEAVES
        yield client(second * rate + position, (START_SECONDS + second) * 10**6 + position * 10**6 // rate, fate)


def is_busy(pid: int) -> bool:
    try:
        return any("State:\tR" in status.read_text() for status in Path(f"/proc/{pid}/task").glob("*/status"))
    except (FileNotFoundError, ProcessLookupError):
        # A thread has just ended.
        return True


def wait_until_idle(pid: int) -> None:
    """Otherwise, minutes of traffic would wait in pipes and queues, and samples would count for the wrong window."""
    idle_polls = 0
    while idle_polls < 3:
        time.sleep(0.005)
        idle_polls = 0 if is_busy(pid) else idle_polls + 1


def resident_megabytes(pid: int) -> float:
    """Leaves out the pages of the program's own file."""
    found = re.search(r"RssAnon:\s+(\d+) kB", Path(f"/proc/{pid}/status").read_text())
    return int(found[1]) * 1024 / 1e6 if found else sys.exit("the program has ended early")


def replay(program: Path, options: list[str], windows: int, rate: int, folder: Path) -> list[float]:
    """Returns the highest sample of each window."""
    # Without kafkascope-capture beside it, the program runs the tcpdump on its PATH.
    shutil.copy(program, folder / "kafkascope")
    os.mkfifo(folder / "input")
    (folder / "tcpdump").write_text(f"#!/bin/sh\nexec {shlex.quote(shutil.which('cat') or 'cat')} <input\n")
    (folder / "tcpdump").chmod(0o755)
    command = ["./kafkascope", "live", "eth0", *options]
    peaks = [0.0] * windows
    with (
        subprocess.Popen(command, cwd=folder, env={"PATH": str(folder)}, stdout=subprocess.DEVNULL) as process,
        (folder / "input").open("wb") as pipe,
    ):
        pipe.write(RAW_IP_HEADER)
        for window in range(windows):
            for second in range(window * WINDOW_SECONDS, (window + 1) * WINDOW_SECONDS):
                pipe.writelines(traffic_of_second(second, rate))
                if (second + 1) % SAMPLE_SECONDS == 0:
                    pipe.flush()
                    wait_until_idle(process.pid)
                    peaks[window] = max(peaks[window], resident_megabytes(process.pid))
            print(f"up to minute {(window + 1) * WINDOW_SECONDS // 60}: {peaks[window]:.0f} MB", flush=True)
    require_success(process.returncode)
    return peaks


def check(program: Path, clients: int) -> None:
    with subprocess.Popen([program.resolve(), "check", "-"], stdin=subprocess.PIPE) as process:
        assert process.stdin
        process.stdin.write(RAW_IP_HEADER)
        for number in range(clients):
            process.stdin.write(client(number, START_SECONDS * 10**6 + 500 * number, Fate.STAYS))
    require_success(process.returncode)
    print(f"peak: {resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss * 1024 / 1e6:.0f} MB")


def require_success(status: int) -> None:
    """Status 1 only says that there are findings."""
    if status not in (0, 1):
        sys.exit(f"the program has ended with status {status}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=Path)
    parser.add_argument("task", choices=["recorder", "live", "check"])
    parser.add_argument("--windows", type=int, default=5, help="windows of ten minutes, at least 3 (default 5)")
    parser.add_argument("--rate", type=int, default=1, help="new clients per second, at most 2000 (default 1)")
    parser.add_argument("--clients", type=int, default=140_000, help="clients for `check` (default 140000)")
    arguments = parser.parse_args()
    if arguments.windows < 3 or not 1 <= arguments.rate <= 2000:
        parser.error("--windows or --rate is out of range")
    if arguments.task == "check":
        check(arguments.program, arguments.clients)
        return
    options = RECORDER if arguments.task == "recorder" else ["--check"]
    with tempfile.TemporaryDirectory() as folder:
        peaks = replay(arguments.program, options, arguments.windows, arguments.rate, Path(folder))
    if peaks[-1] > TOLERANCE * peaks[-3]:
        sys.exit("memory still grows")


if __name__ == "__main__":
    main()
