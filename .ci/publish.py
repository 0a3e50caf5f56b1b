#!/usr/bin/env python3
"""Publishes the crates of the workspace in the current folder. Arguments are passed on to `cargo publish`.

Cargo's public registry takes five new crates at once, and then one every ten minutes. Cargo gives up at that limit, and
refuses to start again while some of the crates are published. So this script waits for as long as the registry asks, and
leaves out what is already there. If it is interrupted, run it again.
"""

import json
import re
import subprocess
import sys
import time
from email.utils import parsedate_to_datetime

ALREADY_PUBLISHED = re.compile(r"error: crate (?P<name>[\w-]+)@\S+ already exists")
RATE_LIMIT = re.compile(r"status 429.*try again after (?P<time>\w+, \d+ \w+ \d+ [\d:]+ GMT)", re.DOTALL)
# The registry's time is rounded down to a second, and our clock may be ahead of its clock.
EXTRA_WAIT_SECONDS = 2


def publishable_crates() -> set[str]:
    metadata = subprocess.run(["cargo", "metadata", "--no-deps", "--format-version=1"], stdout=subprocess.PIPE, check=True)
    return {package["name"] for package in json.loads(metadata.stdout)["packages"] if package["publish"] != []}


def main() -> None:
    remaining = publishable_crates()
    while remaining:
        # `cargo package` has built the packages before. Here, it would build them again after each wait.
        command = ["cargo", "publish", "--locked", "--no-verify", "--color=never", *sys.argv[1:]]
        command += [f"--package={name}" for name in sorted(remaining)]
        attempt = subprocess.run(command, stderr=subprocess.PIPE, text=True, check=False)
        if attempt.returncode == 0:
            break
        if published := ALREADY_PUBLISHED.search(attempt.stderr):
            print(f"{published['name']} is published", flush=True)
            remaining.remove(published["name"])
        elif limit := RATE_LIMIT.search(attempt.stderr):
            print(f"The registry's rate limit lasts until {limit['time']}", flush=True)
            time.sleep(max(parsedate_to_datetime(limit["time"]).timestamp() - time.time(), 0) + EXTRA_WAIT_SECONDS)
        else:
            sys.exit(attempt.stderr)
    print("All crates are published")


if __name__ == "__main__":
    main()
