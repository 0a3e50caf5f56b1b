"""What really happened during a recording, according to the Admin API and the logs of brokers and applications."""

import collections
import os
import re
import struct
from pathlib import Path
from typing import Any

from ..system import LabError
from .deployment import Deployment
from .recording import Recording, View

# Clients in a steady state don't send these.
STARTING_APIS = ("API_VERSIONS", "METADATA", "JOIN_GROUP")
ACKNOWLEDGED = re.compile(r"^acked (\d+) (\d+) (\S+) (\d+)\n", re.MULTILINE)


def disturbances(deployment: Deployment, recording: Recording) -> list[str]:
    """Lists what shouldn't be in the captures, or would make the truth uncertain."""
    requests = recording.requests
    found = {f"{r.api} of {r.client}" + " failed" * r.failed for r in requests if r.failed or r.api in STARTING_APIS}
    times = [request.milliseconds for request in requests if request.api != "FETCH"]
    slow = sum(time >= 200 for time in times)
    if slow * 10 > len(times) or max(times, default=0) >= 1000:
        found.add(f"{slow} of {len(times)} requests took from 200 to {max(times):.0f} ms")
    for view in recording.views.values():
        seen = [request for request in requests if view.sees(request.broker, request.host)]
        uncertain = {(r.client, r.host) for r in seen} - {(r.client, r.host) for r in seen if r.certain}
        found |= {f"{client} at {host} is only seen at an end" for client, host in uncertain}
    moved = ["leaders moved"] * (recording.before["topics"] != recording.after["topics"])
    return sorted(found) + moved + [f"the application at {host} ended" for host in deployment.ended()]


def truth(deployment: Deployment, recording: Recording) -> dict[str, Any]:
    plan = deployment.plan
    producers = [producer for application in plan.applications.values() for producer in application["producers"]]
    return {
        "broker": recording.views["broker"].broker,
        "client": recording.views["client"].host,
        "lagging": plan.lagging_group,
        "applications": plan.applications,
        "topics": {
            name: {**topic, "producers": sorted({p["client"] for p in producers if name in p["topics"]})}
            for name, topic in recording.after["topics"].items()
        },
        "groups": {
            name: {**group, "lag": {"before": recording.before["groups"][name]["lag"], "after": group["lag"]}}
            for name, group in recording.after["groups"].items()
        },
        "captures": {name: capture_truth(deployment, recording, view) for name, view in recording.views.items()},
    }


def capture_truth(deployment: Deployment, recording: Recording, view: View) -> dict[str, Any]:
    """Of the capture itself, this uses only the times of packets."""
    times = packet_milliseconds(view.path)
    begin, end = times[0], times[-1]
    # At least and at most: a record that was under way at an end of the capture may or may not be in it.
    produced: dict[str, list[int]] = collections.defaultdict(lambda: [0, 0])
    for host in deployment.plan.applications:
        for sent, acknowledged, topic, partition in ACKNOWLEDGED.findall(deployment.log_of(host)):
            leader = recording.after["topics"][topic]["leaders"][int(partition)]
            # The log's times are rounded down.
            earliest, latest = int(sent), int(acknowledged) + 1
            if view.sees(leader, host) and latest >= begin and earliest <= end:
                produced[topic][0] += earliest > begin and latest < end
                produced[topic][1] += 1
    hosts = collections.defaultdict(set)
    for request in recording.requests:
        if request.certain and view.sees(request.broker, request.host):
            hosts[request.client].add(request.host)
    clients = {client: sorted(addresses) for client, addresses in hosts.items()}
    return {"begin": begin / 1000, "end": end / 1000, "packets": len(times), "clients": clients, "produced": produced}


def packet_milliseconds(pcap: Path) -> list[float]:
    file_header_size, packet_header = 24, struct.Struct("=4I")
    times = []
    with pcap.open("rb") as file:
        file.seek(file_header_size)
        while header := file.read(packet_header.size):
            seconds, microseconds, size, _ = packet_header.unpack(header)
            times.append(seconds * 1000 + microseconds / 1000)
            file.seek(size, os.SEEK_CUR)
    if not times:
        raise LabError(f"{pcap} has no packets")
    return times
