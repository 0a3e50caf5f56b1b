"""Decodes a folder of rotated captures into one Parquet dataset.

    spark-submit decode.py CAPTURES OUTPUT [messages|batches|records] [OPTIONS]

OPTIONS are those of `kafkascope export`. All hosts need PySpark, kafkascope in their PATH, and all files under the same
paths. Each file is read together with its predecessor, because messages can continue in the next file, and responses
can be there. Of both files, a task takes the messages from the middle of the first to the middle of the second.
"""

import argparse
import json
import os
import re
import shutil
import struct
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from datetime import datetime
from itertools import pairwise
from pathlib import Path

from pyspark.sql import SparkSession

# Options that are passed on. The job sets the others itself, or they would apply to each task instead of the dataset.
FLAGS = ["--show-secrets", "--check-checksums", "--names", "--quiet -q"]
FILES = ["--keylog", "--schemas", "--config", "--registry-ca", "--topics"]
VALUES = ["--registry", "--decode", "--filter -f -Y", "--columns", "--port", "--decode-as", "--max-frame"]
VALUES += ["--max-inflate", "--time-zone", "--summary", "--jobs -j"]
# Conditions of filters that count from the start of a task.
RELATIVE = r"(?<![\w.])((index|packet|connection|frame\.number|tcp\.stream)\s*([<>=!≤≥≠]|(in|eq|ne|[gl][te])\b)"
RELATIVE += r"|(frame\.)?time\s*([<>=!≤≥≠]+|eq|ne|[gl][te])\s*\+)"
# Part of a note that all tasks may have, and that is printed once.
UNNAMED = " only known by id"

# Executors don't inherit the environment of the driver, so these variables are sent with the tasks.
ENVIRONMENT = {name: value for name, value in os.environ.items() if name.startswith("KAFKASCOPE_REGISTRY_")}
for variable in filter(os.getenv, ["KAFKASCOPE_CONFIG", "SSLKEYLOGFILE"]):
    ENVIRONMENT[variable] = str(Path(os.environ[variable]).absolute())


class JobError(Exception):
    """A problem that is reported without a traceback."""


def kafkascope(*arguments: str) -> str:
    """Runs kafkascope and returns its messages."""
    command = ["kafkascope", *arguments]
    done = subprocess.run(command, env=os.environ | ENVIRONMENT, capture_output=True, text=True, check=False)
    if done.returncode not in (0, 3):  # 3: everything readable of a damaged capture
        raise JobError(done.stderr.strip() or f"kafkascope ended with code {done.returncode}")
    return done.stderr


def local(path: str) -> Path:
    """Returns an absolute path, because executors have another working directory."""
    if url := re.match(r"[a-zA-Z][\w+.-]+:/+", path):
        raise JobError(f"{url[0]} URLs aren't supported; mount the storage on all hosts and use its path")
    return Path(path).absolute()


def option(name: str, value: str) -> str:
    """Returns an option in a form that means the same in every task."""
    if name in FILES:
        value = str(local(value))
        if not os.path.exists(value):
            raise JobError(f"{name}: {value} does not exist")
    elif name == "--registry" and value not in ("", "none") and "://" not in value:
        value = str(local(value))
    elif name == "--decode" and (rule := re.fullmatch(r"((?:[^=]*=)?(?:avro|protobuf):)(.+)", value)):
        value = f"{rule[1]}{local(rule[2])}"
    elif name == "--filter" and re.search(RELATIVE, re.sub(r"\"[^\"]*\"|'[^']*'", "", value), re.IGNORECASE):
        raise JobError("filters can't use index, packet, connection or times such as +5s: they start anew in each task")
    return f"{name}={value}"


def parse() -> tuple[Path, Path, list[str]]:
    """Returns the folder of captures, the output, and the command that all tasks share."""
    if any(re.match(r"(-\S+=)?\s*https?://.*@", argument, re.IGNORECASE) for argument in sys.argv):
        raise JobError("Spark logs credentials in URLs; set KAFKASCOPE_REGISTRY_USER and KAFKASCOPE_REGISTRY_PASSWORD")
    parser = argparse.ArgumentParser(description="See `kafkascope export --help` for the options.", allow_abbrev=False)
    parser.add_argument("captures")
    parser.add_argument("output")
    parser.add_argument("table", nargs="?", default="messages", help="messages (default), batches or records")
    for names in FLAGS:
        parser.add_argument(*names.split(), action="append_const", dest="flags", const=names.split()[0], default=[])
    for names in FILES + VALUES:
        parser.add_argument(*names.split(), action="append", dest=names.split()[0], metavar="VALUE", default=[])
    given, unknown = parser.parse_known_intermixed_args()
    if unknown:
        name = re.match(r"--[\w-]+|-\w", unknown[0])  # without its value, which may be a secret
        raise JobError(f"the job doesn't take {name[0] if name else 'more than three arguments'}; see --help")
    if given.table == "exchanges":
        raise JobError("an exchange can be in two tasks; decode messages and join them")
    if given.table not in ("messages", "batches", "records"):
        raise JobError(f"unknown table {given.table}; use messages, batches or records")
    options = [option(name, value) for name, values in vars(given).items() if name[0] == "-" for value in values]
    export = ["export", "--table", given.table, "--format", "parquet", *given.flags, *options]
    return local(given.captures).resolve(), local(given.output).resolve(), export


def check(export: list[str]) -> None:
    """Lets kafkascope check the options, with a capture that has no packets."""
    if not shutil.which("kafkascope"):
        raise JobError("kafkascope is not in the PATH")
    with tempfile.TemporaryDirectory() as folder:
        capture, table = Path(folder, "empty.pcap"), Path(folder, "empty.parquet")
        capture.write_bytes(struct.pack("<IHHiIII", 0xA1B2C3D4, 2, 4, 0, 0, 65535, 1))
        kafkascope(*export, "-o", str(table), str(capture))
        if not table.read_bytes().startswith(b"PAR1"):  # as with `-f help`
            raise JobError("kafkascope writes no table with these options")


def start(capture: Path) -> datetime | None:
    """Returns the time of the first packet, if there is one."""
    if not capture.is_file():
        raise JobError(f"{capture} is not a file")
    try:
        # Unlike `list`, this doesn't search the file for the names of topics.
        summary = kafkascope("stats", "--by", "api", "--quiet", "--count", "1", "--summary", "json", str(capture))
    except JobError as error:
        if str(error).endswith(": empty file"):  # also after decompression
            return None
        raise
    time = json.loads(summary.splitlines()[-1])["start"]
    return datetime.fromisoformat(time[:26]) if time else None


def captures(folder: Path) -> Iterator[tuple[datetime, str]]:
    """Returns the start and the path of each capture, and says what is skipped."""
    for path in sorted(folder.iterdir()):
        if path.name.startswith(".") or path.is_dir():
            print(f"skipping {path}: {'a folder' if path.is_dir() else 'hidden'}", file=sys.stderr)
        elif time := start(path):
            yield time, str(path)
        else:
            print(f"skipping {path}: no packets", file=sys.stderr)


def tasks(folder: Path) -> Iterator[list[str]]:
    """Returns the arguments of kafkascope for each task."""
    starts = sorted(captures(folder))
    if not starts:
        raise JobError(f"{folder} has no captures with packets")
    files = [path for _, path in starts]
    middles = [(time + (after - time) / 2).isoformat() + "Z" for (time, _), (after, _) in pairwise(starts)]
    for number, file in enumerate(files):
        begin = ["--from", middles[number - 1], files[number - 1]] if number > 0 else []
        end = ["--to", middles[number]] if number < len(middles) else []
        yield begin + end + [file]


def main() -> None:
    folder, output, export = parse()
    parts = Path(f"{output}.incomplete")
    for path in (folder, output.parent):
        if not path.is_dir():
            raise JobError(f"{path} {'is not a folder' if path.exists() else 'does not exist'}")
    if output.exists():
        raise JobError(f"{output} exists")
    if parts.exists():
        raise JobError(f"{parts} exists; delete it unless another job is still writing it")
    check(export)
    inputs = [[*export, "-o", f"{parts}/{number:05}.parquet", *task] for number, task in enumerate(tasks(folder))]
    parts.mkdir()
    spark = SparkSession.builder.appName("kafkascope").getOrCreate()
    notes = spark.sparkContext.parallelize(inputs, len(inputs)).map(lambda task: kafkascope(*task)).collect()
    spark.stop()
    parts.rename(output)
    for task, note in zip(inputs, notes):
        for line in note.splitlines():
            if UNNAMED not in line:
                print(f"{Path(task[-1]).name}: {line.removeprefix('kafkascope: ')}", file=sys.stderr)
    if advice := [line.split(UNNAMED)[1] for note in notes for line in note.splitlines() if UNNAMED in line]:
        print(f"some topics are{UNNAMED}{advice[0]}", file=sys.stderr)


if __name__ == "__main__":
    try:
        main()
    except (JobError, OSError) as error:
        sys.exit(str(error))
