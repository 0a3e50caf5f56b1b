#!/usr/bin/env python3
"""Runs the manual's lines for Polars and pandas, on a table that their defaults refuse or change.

pip install pandas polars pyarrow
tests/other_tools/data_frames.py target/debug/kafkascope
"""

import json
import re
import runpy
import subprocess
import sys
import tempfile
from contextlib import chdir
from pathlib import Path

program = Path(sys.argv[1]).resolve()
manual = (Path(__file__).parents[2] / "docs/export.md").read_text()
(recipe,) = re.findall(r"```python\n(.*?)```", manual, re.DOTALL)

# A double can't hold this offset. Produced records have none, so the first rows have nulls, also as their keys.
OFFSET = 2**53 + 1
produced = {"topicData": [{"name": "t", "partitionData": [{"records": [{"value": "v"}] * 200}]}]}
fetched = {"responses": [{"topic": "t", "partitions": [{"records": [{"offset": str(OFFSET), "key": "k"}]}]}]}
messages = [
    {"api": "Produce", "apiVersion": 9, "type": "request", "correlationId": 1, "body": produced},
    {"api": "Fetch", "apiVersion": 11, "type": "request", "correlationId": 2},
    {"api": "Fetch", "apiVersion": 11, "type": "response", "correlationId": 2, "body": fetched},
]

with tempfile.TemporaryDirectory() as folder, chdir(folder):
    encode = [program, "encode", "-q", "--format", "pcapng", "-o", "a.pcapng"]
    subprocess.run(encode, input=json.dumps(messages), text=True, check=True)
    for table in ["records.ndjson", "records.parquet"]:
        subprocess.run([program, "export", "-q", "--table", "records", "-o", table, "a.pcapng"], check=True)
    Path("recipe.py").write_text(recipe)
    names = runpy.run_path("recipe.py")

for name in ["with_polars", "with_pandas"]:
    offsets, keys = list(names[name]["offset"]), list(names[name]["key"])
    assert (len(offsets), int(offsets[-1]), keys[-1]) == (201, OFFSET, "k"), name
print("The manual's lines for Polars and pandas keep all rows and offsets")
