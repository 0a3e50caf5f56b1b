#!/usr/bin/env python3
"""Measures how fast the terminal UI responds to keys.

    benches/keys.py target/release/kafkascope CAPTURE

Each key is pressed while the program is idle. "first" is the time until it draws, "last" until it stops drawing.
Keys that move or open a view should respond within 16 ms, also on a million messages (`big_capture --mix small`).
Sorting and searching take much longer, and run in the background.
"""
import fcntl
import os
import pty
import select
import statistics
import struct
import sys
import termios
import time

QUIET = 1.0
ESC = "\x1b"
TASKS = {
    "move": ["j", "j", "\x06", "G", "k", "p", "[", "E", "gg", "e"],
    "go to a message or time": [":500000\r", ":+3s\r"],
    "tree, viewer, side by side": ["\r", "*", "v", ESC, ESC, "r", ESC],
    "bytes": [":0x10\r", ":+4\r", "i", "V", "l", "o", ESC, "i", ESC],
    "sort by latency": ["S", "j", "p", ESC],
    "exchanges": ["2", "j", "S", "j", ESC, "1"],
    "overview": ["3", "j", "\r", ESC, "l", "\r", ESC, "S", ESC, "/orders\r", "1"],
    "findings, connections, events": ["4", "6", "S", "9", "1"],
    "folded": ["u", "j", "\r", ESC, "1"],
    "names and help": [":", "t", "o", ESC, "?", "j", ESC],
    "ladder": ["5", "j", "1"],
    "traffic": ["7", "j", "+", "+", "V", "j", "\r", ESC],
    "records": ["8", "j", "\x06", "G", "\r", ESC, ESC, "1", "8", "fproduce\r", ESC, ESC],
    "packets": ["z", "j", "G", "\r", ESC, ESC, "Z", "gg", "\x06", ":500000\r", "1"],
    "sort or search records and packets": ["8", "S", "G", ESC, "/nonesuch\r", "Z", "S", "j", ESC, "/nonesuch\r", "1"],
    "filter by API": ["fHeartbeat\r", "j", ESC],
    "filter by topic": ["ftopic=*orders*\r", "j", ESC],
    "search without a match": ["/nonesuch\r"],
}


def press(terminal, keys):
    """Returns the seconds until the first and the last output, or None if nothing changes."""
    start, times = time.perf_counter(), []
    os.write(terminal, keys.encode())
    while select.select([terminal], [], [], QUIET)[0]:
        times.append(time.perf_counter() - start)
        os.read(terminal, 1 << 20)
    return (times[0], times[-1]) if times else None


process, terminal = pty.fork()
if process == 0:
    fcntl.ioctl(0, termios.TIOCSWINSZ, struct.pack("4H", 40, 120, 0, 0))
    os.execve(sys.argv[1], sys.argv[1:], {"TERM": "xterm-256color", "LANG": "C.UTF-8"})
press(terminal, "")
print("| task | first, median ms | first, max ms | last, max s |\n| --- | ---: | ---: | ---: |")
for task, keys in TASKS.items():
    first, last = zip(*filter(None, (press(terminal, key) for key in keys)))
    print(f"| {task} | {statistics.median(first) * 1000:.1f} | {max(first) * 1000:.1f} | {max(last):.2f} |", flush=True)
os.write(terminal, b"q")
