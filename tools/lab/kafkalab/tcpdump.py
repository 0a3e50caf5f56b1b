"""Captures, by default on loopback."""

import contextlib
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from .system import Command, LabError

LOOPBACK = "lo" if sys.platform == "linux" else "lo0"


@dataclass
class Capture:
    # tcpdump's counts of packets, once it has ended.
    report: str = ""

    def is_complete(self) -> bool:
        return "0 packets dropped by kernel" in self.report.splitlines()


@contextlib.contextmanager
def capturing(path: Path, expression: str, prefix: Command = (), interface: str = LOOPBACK) -> Iterator[Capture]:
    """Captures during the block. `prefix` enters a namespace. Packets of the last second may be missing."""
    command = [*prefix, "tcpdump", "-i", interface, "-U", "-B", "131072", "-w", "-", expression]
    # A trial, so that an existing file isn't emptied in vain.
    trial = subprocess.run([*prefix, "tcpdump", "-i", interface, "-L"], capture_output=True, text=True, check=False)
    if trial.returncode:
        raise LabError(f"cannot capture; run as root, or give tcpdump cap_net_raw:\n{trial.stderr.strip()}")
    capture = Capture()
    # We open the file because tcpdump may change to a user who can't. In its own session, it doesn't get ctrl-c.
    with (
        path.open("wb") as file,
        subprocess.Popen(command, stdout=file, stderr=subprocess.PIPE, text=True, start_new_session=True) as process,
    ):
        try:
            lines = []
            for line in process.stderr or ():
                if "listening on" in line:
                    break
                lines.append(line)
            else:
                raise LabError("".join(lines).strip() or "tcpdump has ended")
            yield capture
        finally:
            process.terminate()
            capture.report = process.communicate()[1].strip()
    if process.returncode:
        raise LabError(f"tcpdump failed: {capture.report}")
