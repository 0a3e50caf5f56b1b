"""The exported tables and packets of a capture, as a DuckDB database for the queries that confirm printed figures."""

import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import duckdb

TABLES = ("messages", "exchanges", "batches", "records")
PACKET_COLUMNS = dict.fromkeys(("time", "source", "destination", "protocol", "contents"), "TEXT") | {
    "packet": "BIGINT",
    "notes": "TEXT[]",
    "messages": "BIGINT[]",
    "tcp": "STRUCT(stream INT, flags TEXT[], sequence BIGINT, acknowledgment BIGINT, length BIGINT, rawWindow INT)",
}


def run(program: Path, *arguments: str | Path) -> str:
    """Returns what the program prints."""
    result = subprocess.run([program, *arguments, "--quiet"], capture_output=True, text=True, check=False)
    if result.returncode != 0:
        raise RuntimeError(f"{' '.join(map(str, arguments))} failed: {result.stderr}")
    return result.stdout


@contextmanager
def database(program: Path, capture: Path) -> Iterator[duckdb.DuckDBPyConnection]:
    """Has the tables of `export --table`, and `packets` with the objects of `packets --format ndjson`."""
    with tempfile.TemporaryDirectory() as folder, duckdb.connect(config={"threads": 1}) as connection:
        for table in TABLES:
            path = Path(folder, f"{table}.parquet")
            run(program, "export", "--table", table, "--format", "parquet", "-o", path, capture)
            connection.execute(f"CREATE TABLE {table} AS FROM read_parquet(?)", [str(path)])
        path = Path(folder, "packets.ndjson")
        run(program, "packets", "--format", "ndjson", "-o", path, capture)
        connection.execute("CREATE TABLE packets AS FROM read_ndjson(?, columns = ?)", [str(path), PACKET_COLUMNS])
        yield connection
