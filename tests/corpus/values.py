#!/usr/bin/env python3
"""Checks that the leaves of `export --format tree` cover every key and value with a schema exactly once.

    tests/corpus/values.py target/debug/kafkascope FOLDER

FOLDER is like tests/data/values.
"""

import gzip
import json
import subprocess
import sys
from pathlib import Path


def decoded_parts(node):
    """The keys and values that were read with a schema."""
    if node["name"] in ("key", "value") and node["note"].startswith(("Avro", "Protobuf", "JSON")):
        yield node
    else:
        for child in node["children"]:
            yield from decoded_parts(child)


def is_tiled(node):
    end = node["offset"]
    for child in node["children"]:
        if child["name"].startswith("!!"):
            continue
        if child["offset"] != end or (child["children"] and not is_tiled(child)):
            return False
        end += child["length"]
    return end == node["offset"] + node["length"]


def main(program, folder):
    [capture] = Path(folder).glob("values.pcap*")
    with gzip.open(Path(folder, "expected.jsonl.gz")) as lines:
        formats = [line[part]["format"] for line in map(json.loads, lines) for part in ("key", "value")]
    expected = sum(name in ("avro", "protobuf", "json", "broken") for name in formats)
    command = [program, "export", "--quiet", "--format=tree", f"--registry={folder}/registry.json", capture]
    found, wrong = {}, 0
    for message in map(json.loads, subprocess.run(command, check=True, capture_output=True).stdout.splitlines()):
        for part in decoded_parts(message["tree"]):
            found[message["api"]] = found.get(message["api"], 0) + 1
            if not is_tiled(part):
                wrong += 1
                print(f"message {message['index']}: gap or overlap in the {part['name']} at {part['offset']}")
    print(f"{sum(found.values()) - wrong} keys and values are tiled, {wrong} are not")
    if set(found.values()) != {expected}:
        sys.exit(f"expected {expected} for each API, found {found}")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if len(sys.argv) == 3 else __doc__)
