#!/usr/bin/env python3
"""Writes LICENSE-THIRD-PARTY, with the license files of all crates that the released programs are built from.

The files are copied as they are, also those of bundled code, such as zstd's C library. A crate without any is an error.
After `cargo fetch`, this needs no network.
"""

import json
import re
import subprocess
import sys
from collections import defaultdict
from pathlib import Path

PROJECT = Path(__file__).resolve().parent.parent
# Those of release.yml. One file serves all of them, so that a missing notice shows before the release.
TARGETS = ["x86_64-unknown-linux-gnu", "aarch64-unknown-linux-gnu", "aarch64-apple-darwin", "x86_64-pc-windows-msvc"]
NOTICE_NAME = re.compile(r"(licen[cs]e|unlicense|copying|copyright|notice)\b(?!.*\.(rs|py|c|h)$)", re.IGNORECASE)
UNCOMPILED_FOLDERS = {"benches", "examples", "tests"}
# zstd's C library offers the GPL or a BSD license, and we take the latter.
DECLINED = {("zstd-sys", "zstd/COPYING")}
# These are published without license files. They offer Apache-2.0, whose text names no copyright holder.
APACHE_WITHOUT_FILES = {"etherparse", "windows_x86_64_msvc"}
HEADING = """\
kafkascope is built from the Rust crates below, some of them only on some systems, and from Rust's standard library
(Copyright The Rust Project Developers, MIT OR Apache-2.0). Each text follows the names of the files that have it.
"""
RULE = "=" * 80


def cargo(*arguments: str) -> str:
    return subprocess.run(["cargo", *arguments, "--locked"], cwd=PROJECT, stdout=subprocess.PIPE, check=True).stdout.decode()


def notices_of(name: str, license_expression: str, folder: Path) -> dict[str, Path]:
    """Returns the license files of a crate by their paths in it."""
    notices = {}
    for file in sorted(folder.rglob("*")):
        path = file.relative_to(folder)
        is_declined = (name, path.as_posix()) in DECLINED
        if NOTICE_NAME.match(file.name) and file.is_file() and path.parts[0] not in UNCOMPILED_FOLDERS and not is_declined:
            notices[path.as_posix()] = file
    if not notices and name in APACHE_WITHOUT_FILES and license_expression == "MIT OR Apache-2.0":
        notices["no file; used under Apache-2.0"] = PROJECT / "LICENSE-APACHE"
    return notices


def main() -> None:
    # `cargo metadata` has the folders, but it also lists what only the tests and unused features need.
    targets = [f"--target={target}" for target in TARGETS]
    tree = cargo("tree", "--package=kafkascope", "--edges=normal", "--prefix=none", *targets)
    used = set(re.findall(r"^(\S+) v(\S+)", tree, re.MULTILINE))
    packages = json.loads(cargo("metadata", "--format-version=1"))["packages"]

    files_by_text = defaultdict(list)
    for package in packages:
        name, version, license_expression = package["name"], package["version"], package["license"]
        is_ours = package["source"] is None
        if is_ours or (name, version) not in used:
            continue
        folder = Path(package["manifest_path"]).parent
        notices = notices_of(name, license_expression, folder)
        if not notices:
            sys.exit(f"{name} {version} has no license file in {folder}")
        for path, file in notices.items():
            text = file.read_text(encoding="utf-8").strip("\n")
            files_by_text[text].append(f"{name} {version} ({license_expression}): {path}")

    sections = ["\n".join([RULE, *files, RULE, "", text, ""]) for text, files in files_by_text.items()]
    (PROJECT / "LICENSE-THIRD-PARTY").write_bytes("\n".join([HEADING, *sections]).encode())


if __name__ == "__main__":
    main()
