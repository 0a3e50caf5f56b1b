"""The work area, other programs, and errors."""

import os
import shlex
import shutil
import signal
import subprocess
import sys
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import NoReturn

Command = Sequence[str | Path]

# Where the name of the program doesn't say what to install.
SOURCES = {
    "java": "a JDK, 25 or later",
    "javac": "a JDK, 25 or later",
    "keytool": "a JDK, 25 or later",
    "mvn": "Maven",
    "node": "Node.js",
    "ip": "iproute2",
    "setpriv": "util-linux",
}


class LabError(Exception):
    """A failure whose message says all that the user needs."""


def run_main(main: Callable[[], int]) -> NoReturn:
    """Exits with the result of `main`. Signals become exceptions, so that what was started is stopped."""
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda number, _: sys.exit(128 + number))
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(128 + signal.SIGINT)
    except (LabError, OSError, subprocess.TimeoutExpired) as error:
        sys.exit(f"{Path(sys.argv[0]).name}: {error}")


def work_area() -> Path:
    """Returns $LAB, or a folder in the user's cache."""
    if chosen := os.environ.get("LAB"):
        return Path(chosen).resolve()
    area = (Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "kafkascope-lab").resolve()
    # It holds code that we run. sudo may keep the caller's HOME.
    nearest = next(folder for folder in (area, *area.parents) if folder.exists())
    if nearest.stat().st_uid != os.geteuid():
        raise LabError(f"{nearest} belongs to another user; set LAB to the folder to work in")
    area.mkdir(mode=0o700, parents=True, exist_ok=True)
    return area


def require(*programs: str) -> None:
    """Names all missing programs at once."""
    missing = [f"{name} ({SOURCES[name]})" if name in SOURCES else name for name in programs if not shutil.which(name)]
    if missing:
        raise LabError(f"not installed, or not in PATH: {', '.join(missing)}")


def run(command: Command, cwd: Path | None = None, env: Mapping[str, str] | None = None, stdin: str = "") -> str:
    """Returns the output of a command that must succeed."""
    done = subprocess.run(
        command, cwd=cwd, env=env, input=stdin, capture_output=True, text=True, timeout=900, check=False
    )
    if done.returncode:
        raise LabError(f"{shlex.join(map(str, command))} failed:\n{done.stdout}{done.stderr}".rstrip())
    return done.stdout


def run_in_foreground(command: Command, env: Mapping[str, str] | None = None) -> int:
    """Runs the user's command, and returns its exit code as a shell would."""
    with subprocess.Popen(command, env=env) as process:
        # The terminal sends ctrl-c to the command too, which decides what it means.
        previous = signal.signal(signal.SIGINT, signal.SIG_IGN)
        try:
            code = process.wait()
        finally:
            signal.signal(signal.SIGINT, previous)
            process.terminate()
    return code if code >= 0 else 128 - code


def split_command(arguments: list[str]) -> tuple[list[str], list[str] | None]:
    """Splits at the first `--`. argparse would also remove later ones."""
    if "--" not in arguments:
        return arguments, None
    at = arguments.index("--")
    return arguments[:at], arguments[at + 1 :]


def arguments_of(pid: int) -> str:
    """Returns the command line of a process, or nothing if it has ended."""
    if sys.platform != "linux":
        listing = ["ps", "-ww", "-o", "command=", "-p", str(pid)]
        return subprocess.run(listing, capture_output=True, text=True, check=False).stdout.strip()
    try:
        return os.fsdecode(Path(f"/proc/{pid}/cmdline").read_bytes()).replace("\0", " ").strip()
    except OSError:
        return ""


def write_lines(path: Path, lines: Sequence[str]) -> None:
    path.write_text("".join(f"{line}\n" for line in lines))
