#!/usr/bin/env python3
"""archive.py ARCHIVE FILE...: packs files into a .tar.gz that is safe to unpack as root.

tar gives what it unpacks for root the owner and mode in the archive, also a folder that exists. So the archive has no
folders, its files belong to root, and only their owner may write to them.
"""

import sys
import tarfile
from pathlib import Path


def owned_by_root(entry: tarfile.TarInfo) -> tarfile.TarInfo:
    entry.uid, entry.gid, entry.uname, entry.gname = 0, 0, "root", "root"
    entry.mode = 0o755 if entry.mode & 0o100 else 0o644
    return entry


def main() -> None:
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    files = [Path(name) for name in sys.argv[2:]]
    for file in files:
        if not file.is_file():
            sys.exit(f"{file} is not a file")
    with tarfile.open(sys.argv[1], "w:gz", dereference=True) as archive:
        for file in files:
            archive.add(file, arcname=file.name, filter=owned_by_root)


if __name__ == "__main__":
    main()
