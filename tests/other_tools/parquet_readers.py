#!/usr/bin/env python3
"""Reads the Parquet tables of `kafkascope export` with Polars and pyarrow, and compares the two.

pip install polars pyarrow
tests/other_tools/parquet_readers.py target/debug/kafkascope captures/tour.pcapng
"""

import subprocess
import sys
import tempfile
from pathlib import Path

import polars
import pyarrow.compute
import pyarrow.parquet


def check(path):
    """Returns the number of columns of doubles whose bounds were compared."""
    table, frame = pyarrow.parquet.read_table(path), polars.read_parquet(path)
    assert table.num_rows > 0, f"{path.name} is empty"
    assert frame.to_dicts() == table.to_pylist(), f"{path.name}: Polars and pyarrow read different rows"
    file = pyarrow.parquet.ParquetFile(path)
    compared = 0
    for number in range(file.num_row_groups):
        rows, group = file.read_row_group(number), file.metadata.row_group(number)
        for chunk in map(group.column, range(group.num_columns)):
            if chunk.physical_type == "DOUBLE" and chunk.statistics.null_count < group.num_rows:
                name = chunk.path_in_schema
                bounds = pyarrow.compute.min_max(rows[name]).as_py()
                assert chunk.statistics.has_min_max, f"{path.name}: pyarrow has no bounds for {name}"
                assert (chunk.statistics.min, chunk.statistics.max) == (bounds["min"], bounds["max"]), name
                # Polars uses the bounds to skip row groups.
                largest = polars.scan_parquet(path).filter(polars.col(name) >= bounds["max"]).collect()
                assert largest.height > 0, f"{path.name}: Polars doesn't find the maximum of {name}"
                compared += 1
    return compared


def main():
    program, capture = sys.argv[1:]
    with tempfile.TemporaryDirectory() as folder:
        compared = 0
        for table in ["messages", "exchanges", "batches", "records"]:
            path = Path(folder) / f"{table}.parquet"
            options = ["--quiet", "--table", table, "--format", "parquet", "-o", path]
            subprocess.run([program, "export", *options, capture], check=True)
            compared += check(path)
    assert compared > 0
    print(f"Polars {polars.__version__} and pyarrow {pyarrow.__version__} agree on all tables")


if __name__ == "__main__":
    main()
