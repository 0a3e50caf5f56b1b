#!/usr/bin/env python3
"""Adds the files in corpus/TARGET/ to corpus/TARGET.zip. The same inputs give the same archive.

fuzz/pack.py TARGET...
"""

import sys
import zipfile
from pathlib import Path

CORPUS = Path(__file__).parent / "corpus"
UNIX = 3


def pack(target: str) -> None:
    """Writes the archive with sorted names, and without the times and modes of the files."""
    path = CORPUS / f"{target}.zip"
    inputs: dict[str, bytes] = {}
    if path.exists():
        with zipfile.ZipFile(path) as archive:
            inputs = {name: archive.read(name) for name in archive.namelist()}
    inputs.update({file.name: file.read_bytes() for file in (CORPUS / target).iterdir()})
    with zipfile.ZipFile(path, "w") as archive:
        for name, data in sorted(inputs.items()):
            entry = zipfile.ZipInfo(name)
            entry.create_system = UNIX
            entry.external_attr = 0o100644 << 16
            archive.writestr(entry, data, zipfile.ZIP_DEFLATED, 9)


if __name__ == "__main__":
    for argument in sys.argv[1:]:
        pack(argument)
