#!/usr/bin/env python3
"""Splits a capture, decodes the parts with examples/spark/decode.py, and compares the result with a single run.

Only that comparison starts Spark. The other checks replace PySpark with a stub.

    pip install pyspark pyarrow
    tests/other_tools/spark.py target/debug/kafkascope captures/28-zk.pcap
"""

import base64
import gzip
import os
import shutil
import subprocess
import sys
import tempfile
import threading
from collections import Counter
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

from pyarrow.parquet import read_table

# Columns that depend on how a capture is split. `guessed` is true if nothing before a message shows what it is, and
# names of topics, the handshake of a connection and the backlog of a fetch can be in an earlier part.
DIFFERENT = ["source", "message", "request", "guessed", "topics", "rtt_ms", "waited_ms", "delay_ms"]

ROOT = Path(__file__).resolve().parents[2]
SCRIPT = ROOT / "examples/spark/decode.py"
VALUES = ROOT / "tests/data/values"
TOPICS = ROOT / "tests/data/topics"
PASSWORD = "hunter2"

# pyspark.sql. Like executors, it runs tasks in another working directory, and without the driver's variables.
STUB = """
import os

class Stub:
    builder = sparkContext = property(lambda self: self)
    appName = stop = lambda self, *_: self

    def getOrCreate(self):
        print("Spark started")
        os.chdir("/")
        for name in [name for name in os.environ if name.startswith(("KAFKASCOPE", "SSLKEYLOG"))]:
            del os.environ[name]
        return self

    def parallelize(self, tasks, _):
        self.tasks = tasks
        return self

    def map(self, function):
        return self.parallelize([function(task) for task in self.tasks], None)

    def collect(self):
        return self.tasks

SparkSession = Stub()
"""


def split(capture: Path, folder: Path, parts: int) -> None:
    """Writes the packets of a pcap file to several files."""
    data = capture.read_bytes()
    order = "little" if data[0] in (0xD4, 0x4D) else "big"
    packets, position = [], 24
    while position < len(data):
        end = position + 16 + int.from_bytes(data[position + 8 : position + 12], order)
        packets.append(data[position:end])
        position = end
    size = -(-len(packets) // parts)
    for part in range(parts):
        path = folder / f"part{part}.pcap"
        path.write_bytes(data[:24] + b"".join(packets[part * size : (part + 1) * size]))


def rows(path: Path) -> tuple[Counter, int]:
    """Returns the rows of a table, and how many of them are responses with a request."""
    table = read_table(path)
    pairs = len(table) - table["request"].null_count
    return Counter(tuple(row.values()) for row in table.drop_columns(DIFFERENT).to_pylist()), pairs


def run(*command: str | Path, **variables: str) -> subprocess.CompletedProcess[str]:
    """Runs a command, which must not print the password."""
    done = subprocess.run(command, env=os.environ | variables, capture_output=True, text=True, check=False)
    assert PASSWORD not in done.stdout + done.stderr, done
    return done


def without_spark(*arguments: str, **variables: str) -> subprocess.CompletedProcess[str]:
    return run(sys.executable, "-B", SCRIPT, *arguments, PYTHONPATH=os.path.abspath("stub"), **variables)


def refuses(message: str, *arguments: str, **variables: str) -> None:
    """Checks that the job fails with a message before Spark starts, and leaves nothing behind."""
    before = set(Path().rglob("*"))
    done = without_spark(*arguments, **variables)
    assert done.returncode != 0 and message in done.stderr and "Traceback" not in done.stderr, done
    assert "Spark started" not in done.stdout and set(Path().rglob("*")) == before, done


def decodes(*arguments: str, **variables: str) -> tuple[list[dict], str]:
    """Returns the rows and the notes of a job for the capture with schemas."""
    done = without_spark("values", "out", *arguments, **variables)
    assert done.returncode == 0 and "Spark started" in done.stdout, done
    table = read_table("out").to_pylist()
    shutil.rmtree("out")
    assert table, done
    return table, done.stderr


def check_paths() -> None:
    for url in ("s3://", "s3a://", "hdfs://", "dbfs:/", "file:///"):
        refuses(f"{url} URLs aren't supported", f"{url}key:{PASSWORD}@bucket/in", "out")
        refuses(f"{url} URLs aren't supported", "values", f"{url}bucket/out")
    refuses("required: output", "values")
    refuses("missing does not exist", "missing", "out")
    refuses("missing does not exist", "values", "missing/out")
    refuses("registry.json is not a folder", "registry.json", "out")
    refuses("parts exists", "values", "parts")
    Path("failed.incomplete").mkdir()
    refuses("failed.incomplete exists; delete it", "values", "failed")
    refuses("kafkascope is not in the PATH", "values", "out", PATH="")

    Path("other").mkdir()
    refuses("other has no captures", "other", "out")
    Path("other/new.pcap").touch()
    refuses("other has no captures", "other", "out")
    shutil.copy(VALUES / "values.pcapng.gz", "other")
    Path("other/notes.txt").write_text("These captures are from the broker in the lab.\n")
    refuses("notes.txt: not a capture file", "other", "out")
    Path("other/link.pcap").symlink_to("missing")
    refuses("link.pcap is not a file", "other", "out")


def check_refused_options() -> None:
    for option in ("-o x", "--format csv", "--table records", "--from 18:00", "--to 18:00", "--count 1", "-c 1",
                   "--message 1", "-m 1", "--follow", "--read x", "--unknown"):
        refuses(f"doesn't take {option.split()[0]};", "values", "out", *option.split())
    for condition in ("index<5", "Produce packet in {1,2}", "(connection = 1)", "time >= +5s"):
        refuses("start anew in each task", "values", "out", "-f", condition)
    for message, arguments in [
        ("unknown table record;", "record"),
        ("an exchange can be in two tasks", "exchanges"),
        ("more than three arguments", "records more.pcap"),
        ("unknown field", "-f nothing=1"),
        ("writes no table", "-f help"),
        ("--columns nothing", "--columns nothing"),
        ("--port", "--port kafka"),
        ("missing.json", "--registry missing.json"),
        ("missing.avsc", "--decode avro:missing.avsc"),
        ("missing.toml does not exist", "--config missing.toml"),
        ("s3:// URLs aren't supported", "--keylog s3://bucket/keys"),
        ("KAFKASCOPE_REGISTRY_PASSWORD", f"--registry http://key:{PASSWORD}@127.0.0.1:1"),
        ("KAFKASCOPE_REGISTRY_PASSWORD", f"--registry=http://key:{PASSWORD}@127.0.0.1:1"),
        ("cannot read the registry", f"--registry key:{PASSWORD}@127.0.0.1:1"),
        ("doesn't take --registy;", f"--registy=key:{PASSWORD}@127.0.0.1:1"),
    ]:
        refuses(message, "values", "out", *arguments.split())


def check_passed_options() -> None:
    for table, column in [([], "body"), (["messages"], "body"), (["batches"], "crc_valid"), (["records"], "headers")]:
        assert column in decodes(*table)[0][0], table
    # Only look like conditions that are refused.
    decodes("-f", 'partitionData.index >= 0 or client_id = "index=1" or time > 2020-01-01T00:00+01:00')

    Path("text.avsc").write_text('"string"')
    Path("empty.proto").write_text('syntax = "proto3"; package shop; message Empty {}')
    Path("keys.log").touch()
    Path("config.toml").write_text('[registry]\nurl = "registry.json"\n')
    for topic, options, variables in [
        ("orders", "--registry registry.json --keylog keys.log --show-secrets -q -j1", {}),
        ("orders", "--config config.toml", {}),
        ("orders", "", {"KAFKASCOPE_CONFIG": "config.toml", "SSLKEYLOGFILE": "keys.log"}),
        ("avro-string", "--registry none --decode avro:text.avsc", {}),
        ("payments", "--decode x=json --decode payments:value=protobuf:empty.proto#shop.Empty", {}),
    ]:
        table, _ = decodes("-f", f"topic={topic}", "records", *options.split(), **variables)
        assert {row["topic"] for row in table} == {topic} and any(row["value_decoded"] for row in table), options


def check_topics() -> None:
    """Tasks take names from --topics, and the job says once that some are missing."""
    Path("running").mkdir()
    shutil.copy(ROOT / "captures/topic-ids.pcap.gz", "running")
    shutil.copy(TOPICS / "described.txt.gz", ".")
    unnamed = []
    for options in ([], ["--topics", "described.txt.gz"]):
        done = without_spark("running", "out", "records", *options)
        topics = set(read_table("out")["topic"].to_pylist())
        shutil.rmtree("out")
        described = gzip.decompress(Path("described.txt.gz").read_bytes()).decode()
        ids = [topic for topic in topics if f"TopicId: {topic}" in described]
        unnamed.append((bool(ids), done.stderr.count("some topics are only known by id; for names")))
    assert unnamed == [(True, 1), (False, 0)], unnamed


def check_credentials() -> None:
    """Tasks use the credentials of the driver, and the job says if the registry refuses them."""
    received = set()

    class Registry(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            received.add(self.headers["Authorization"])
            self.send_error(401)

        def log_message(self, *_: object) -> None:
            pass

    with HTTPServer(("127.0.0.1", 0), Registry) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        url = f"http://127.0.0.1:{server.server_port}"
        _, notes = decodes("--registry", url, KAFKASCOPE_REGISTRY_USER="key", KAFKASCOPE_REGISTRY_PASSWORD=PASSWORD)
        server.shutdown()
    assert received == {"Basic " + base64.b64encode(f"key:{PASSWORD}".encode()).decode()}, received
    assert "values.pcapng.gz: " in notes and "not decoded" in notes, notes


def check_with_spark(capture: Path, parts: int) -> None:
    split(capture, Path("parts"), parts)
    shutil.copy(VALUES / "values.pcapng.gz", "parts")
    skipped = {
        "new.pcap": (b"", "no packets"),
        "new.pcap.gz": (gzip.compress(b""), "no packets"),
        "header.pcap": (capture.read_bytes()[:24], "no packets"),
        "cut.pcap": (capture.read_bytes()[:50], "no packets"),
        ".part0.pcap.tmp": (capture.read_bytes(), "hidden"),
    }
    for name, (data, _) in skipped.items():
        Path("parts", name).write_bytes(data)
    shutil.copytree("values", "parts/old")

    options = ["--registry", "registry.json", "--columns", "body.acks", "-f", "not api=ApiVersions"]
    single = ["--format", "parquet", "-o", "single.parquet", capture, VALUES / "values.pcapng.gz"]
    subprocess.run(["kafkascope", "export", "--quiet", *options, *single], check=True)
    done = run("spark-submit", "--master", "local-cluster[2,1,1024]", SCRIPT, "parts", "table", *options)
    log = done.stdout + done.stderr
    assert done.returncode == 0, log
    for name, (_, reason) in skipped.items():
        assert f"parts/{name}: {reason}" in log, log
    assert "parts/old: a folder" in log and not Path("table.incomplete").exists(), log

    (expected, expected_pairs), (actual, pairs) = rows(Path("single.parquet")), rows(Path("table"))
    missing, added = expected - actual, actual - expected
    examples = [*missing][:3], [*added][:3]
    assert expected and not missing and not added, f"{missing.total()} missing, {added.total()} added: {examples}"
    assert pairs == expected_pairs, f"{pairs} responses have a request, not {expected_pairs}"
    assert any('"_decoded"' in str(row) for row in actual), "the registry wasn't used"
    print(f"{actual.total()} messages and {pairs} pairs from {parts + 1} files")


def main(program: str, capture: str, parts: str = "4") -> None:
    source = Path(capture).resolve()
    os.environ["PATH"] = f"{Path(program).resolve().parent}:{Path(sys.executable).parent}:{os.environ['PATH']}"
    os.environ.update(PYSPARK_PYTHON=sys.executable, SPARK_LOCAL_IP="127.0.0.1", SPARK_LOCAL_HOSTNAME="localhost")
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        for name in ("parts", "values", "stub/pyspark"):
            Path(name).mkdir(parents=True)
        Path("stub/pyspark/__init__.py").touch()
        Path("stub/pyspark/sql.py").write_text(STUB)
        shutil.copy(VALUES / "values.pcapng.gz", "values")
        shutil.copy(VALUES / "registry.json", ".")
        check_paths()
        check_refused_options()
        check_passed_options()
        check_topics()
        check_credentials()
        check_with_spark(source, int(parts))


if __name__ == "__main__":
    main(*sys.argv[1:])
