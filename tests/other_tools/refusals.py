#!/usr/bin/env python3
"""Sends a broker each request of tests/data/refusals.tsv that it supports, and fails if the outcome is another one.

    refusals.py PROGRAM PORT

The broker must be a throwaway one on loopback, of the newest release, with an authorizer that allows everything.
"""

import json
import re
import socket
import subprocess
import sys
import time
from pathlib import Path

CASES = Path(__file__).parent.parent / "data" / "refusals.tsv"
# What the cases have in the place of the id of their topic.
TOPIC_ID = "AAAAAAAAAAAAAAAAAAAAAg"
# These blame the request itself.
REFUSAL = re.compile(r"closes|throws|INVALID_|DUPLICATE_|UNACCEPTABLE_|UNSUPPORTED_|UNKNOWN_SERVER_ERROR")
NOT_READY = {"COORDINATOR_NOT_AVAILABLE", "COORDINATOR_LOAD_IN_PROGRESS", "NOT_COORDINATOR", "NOT_LEADER_OR_FOLLOWER"}


def run(*arguments, given):
    return subprocess.run([program, *arguments], input=given, capture_output=True, check=True).stdout


def ask(stream, api, version, body):
    """The body of the response, or None if the broker closes the connection."""
    request = {"api": api, "apiVersion": version, "type": "request", "body": body}
    stream.write(run("encode", "-q", "--format", "raw", given=json.dumps(request).encode()))
    stream.flush()
    size = stream.read(4)
    if not size:
        return None
    response = (size + stream.read(int.from_bytes(size))).hex().encode()
    return json.loads(run("explain", "--response-of", f"{api}:{version}", "--format", "json", given=response))["body"]


def exchange(api, version, body):
    """Like `ask`, on a new connection and in the session that the request needs."""
    with socket.create_connection(("127.0.0.1", int(port)), timeout=2) as connection:
        stream = connection.makefile("rwb")
        if body.get("shareSessionEpoch") and body["groupId"] and body["memberId"]:
            # The broker ends the session of a connection that closes, so each one has another member.
            body = {**body, "memberId": f"{connection.getsockname()[1]:021}A"}
            ask(stream, "ShareFetch", version, {"groupId": body["groupId"], "memberId": body["memberId"]})
        if api == "PushTelemetry" and "clientInstanceId" in body:
            subscription = ask(stream, "GetTelemetrySubscriptions", 0, {"clientInstanceId": body["clientInstanceId"]})
            body = {**body, "subscriptionId": subscription["subscriptionId"]}
        return ask(stream, api, version, body)


def errors(value):
    if isinstance(value, list):
        for element in value:
            yield from errors(element)
    elif isinstance(value, dict):
        for key, member in value.items():
            if key.startswith("_") and key.endswith("rrorCode"):
                yield member
            yield from errors(member)


def outcomes(api, version, body):
    """The errors of the response, or the first word of another outcome. Waits while the broker prepares its partitions."""
    for _ in range(100):
        try:
            response = exchange(api, version, body)
        except TimeoutError:
            return {"throws"}
        found = {"closes"} if response is None else set(errors(response))
        if not found & NOT_READY:
            break
        time.sleep(0.1)
    return found


def is_among(version, versions):
    first, _, last = versions.replace("+", "-32767").partition("-")
    return int(first) <= version <= int(last or first)


program, port = sys.argv[1:]
offered = exchange("ApiVersions", 0, {})["apiKeys"]
examples = map(json.loads, run("layout", "--all", "--example", "--format", "ndjson", given=b"").splitlines())
names = {example["apiKey"]: example["api"] for example in examples}
supported = {names[api["apiKey"]]: range(api["minVersion"], api["maxVersion"] + 1) for api in offered}
# Since 4.0, brokers advertise Produce v0 to v2 for the sake of librdkafka, but refuse them (KAFKA-18659).
if supported["Fetch"].start > 0:
    supported["Produce"] = range(3, supported["Produce"].stop)
# Brokers only advertise these if they have a plugin for client metrics, but always answer them.
supported["PushTelemetry"] = range(1)
created = exchange("CreateTopics", 7, {"topics": [{"name": "t", "numPartitions": 1, "replicationFactor": 1}]})
for key_type in (0, 1):
    outcomes("FindCoordinator", 1, {"key": "g", "keyType": key_type})

sent = failed = 0
for line in CASES.read_text().replace(TOPIC_ID, created["topics"][0]["topicId"]).splitlines():
    if line.startswith("#"):
        continue
    api, versions, body, _, outcome = line.split("\t")
    for version in [version for version in supported.get(api, ()) if is_among(version, versions)]:
        found = outcomes(api, version, json.loads(body))
        is_right = not any(map(REFUSAL.match, found)) if outcome == "-" else outcome.split()[0] in found
        sent += 1
        if not is_right:
            print(f"FAILED: {api} v{version} {body}: expected {outcome}, got {sorted(found)}")
            failed += 1
print(f"{sent - failed} requests had the expected outcome, {failed} failed")
sys.exit(1 if failed or not sent else 0)
