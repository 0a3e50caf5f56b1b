#!/usr/bin/env python3
"""Sends a broker each example request that it supports, and fails if it calls one invalid.

    examples.py PROGRAM PORT

The broker must be a throwaway one on loopback: the examples create and delete topics, and unregister the broker.
"""

import json
import re
import socket
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from itertools import groupby

# These blame the request itself. Other errors are about what the cluster lacks, such as the example's topic id or group.
REFUSAL = re.compile(r"INVALID_|CORRUPT_MESSAGE|DUPLICATE_|MISMATCHED_|UNACCEPTABLE_|UNSUPPORTED_FOR|UNKNOWN_SERVER_ERROR")
# Despite their names, these are about the state of the cluster: a producer that it doesn't know, partitions that another
# version of the example has just added, and a feature of a later release.
STATE = re.compile(r"INVALID_PRODUCER_ID_MAPPING|INVALID_PARTITIONS: Topic already has|.* does not support this feature")


def run(*arguments, given=""):
    return subprocess.run([program, *arguments], input=given, capture_output=True, text=True, check=True).stdout


def exchange(frame):
    """The response, or None if the broker closes the connection, as it does if it can't parse a request."""
    with socket.create_connection(("127.0.0.1", int(port)), timeout=60) as connection:
        connection.sendall(frame)
        stream = connection.makefile("rb")
        size = stream.read(4)
        return size + stream.read(int.from_bytes(size)) if size else None


def ask(vector):
    """The body of the response to a vector, or None."""
    response = exchange(bytes.fromhex(vector["_hex"]))
    if response is None:
        return None
    name = f"{vector['api']}:{vector['apiVersion']}"
    return json.loads(run("explain", "--response-of", name, "--format", "json", given=response.hex()))["body"]


def refusals(value):
    """The errors in a response that blame the request, with the broker's messages."""
    if isinstance(value, list):
        for element in value:
            yield from refusals(element)
    elif isinstance(value, dict):
        for key, member in value.items():
            if key.startswith("_") and isinstance(member, str) and REFUSAL.match(member):
                yield f"{member}: {value.get('errorMessage')}"
            yield from refusals(member)


program, port = sys.argv[1:]
vectors = map(json.loads, run("layout", "--all", "--example", "--format", "ndjson").splitlines())
requests = [vector for vector in vectors if vector["type"] == "request"]
first = next(vector for vector in requests if vector["api"] == "ApiVersions")
supported = {api["apiKey"]: range(api["minVersion"], api["maxVersion"] + 1) for api in ask(first)["apiKeys"]}
# Since 4.0, brokers advertise Produce v0 to v2 for the sake of librdkafka, but refuse them (KAFKA-18659).
PRODUCE, FETCH = 0, 1
if supported[FETCH].start > 0:
    supported[PRODUCE] = range(3, supported[PRODUCE].stop)
requests = [vector for vector in requests if vector["apiVersion"] in supported.get(vector["apiKey"], ())]
# The topic has to exist, or the broker wouldn't look at the rest of a request.
ORDER = {"CreateTopics": -1, "DeleteTopics": 1, "UnregisterBroker": 2}
requests.sort(key=lambda vector: ORDER.get(vector["api"], 0))

failed = 0
for _, versions in groupby(requests, key=lambda vector: vector["api"]):
    versions = list(versions)
    # One after the other, each JoinGroup would wait for the members of the earlier ones.
    with ThreadPoolExecutor(len(versions)) as pool:
        bodies = list(pool.map(ask, versions))
    for vector, body in zip(versions, bodies, strict=True):
        problems = ["the connection was closed"] if body is None else refusals(body)
        for problem in [problem for problem in problems if not STATE.match(problem)][:1]:
            print(f"FAILED: {vector['api']} v{vector['apiVersion']}: {problem}")
            failed += 1
print(f"{len(requests) - failed} example requests were accepted, {failed} failed")
sys.exit(1 if failed or not requests else 0)
