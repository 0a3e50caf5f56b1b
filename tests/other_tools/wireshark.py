#!/usr/bin/env python3
"""Compares every field of Wireshark that filters accept, and its operators, with tshark 4.0 to 4.6.

tests/other_tools/wireshark.py target/debug/kafkascope [CAPTURE...]

The captures are merged into one. A packet is compared if it completes one message for both programs. For the fields of
the body, tshark also has to know the version, and to decode it without complaint.
"""

import json
import os
import random
import re
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

Packets = dict[int, dict[str, list[str]]]

# These repeat the packets of others, or have them twice.
COPIES = re.compile(r"txn-|mss-librdkafka-|any-nat")
ENVELOPE = re.compile(r"frame|ip|tcp|kafka\.len")
BYTES = {"kafka.message_key", "kafka.message_value", "kafka.header_value"}
# The fields that have no values to list. They are in FILTERS.
UNLISTED = {"frame", "frame.time", "ip", "ipv6", "tcp", "tcp.payload", "kafka"}
# Since 4.4 at the latest, tshark decodes OffsetFetch from v8 on and AllocateProducerIds, but gives these fields a second
# name there. Ours have one name in all messages.
SECOND_NAMES = {"kafka.group_id": "kafka.consumer_group", "kafka.producer_id_start": "kafka.producer_id"}
FILTERS = r"""
ip && !ipv6 && ip.src == 127.0.0.0/8 && tcp.dstport in {9000 .. 9092}
frame contains "sarama"
tcp contains ff:ff:ff:ff:00 and tcp.payload contains "\x00\001"
kafka matches "T-\\d" or frame matches r"\xff{12}"
frame.time >= "{time}"
frame.time > "{time}"
frame.time_relative in {0.5..100} or frame.number le 20
kafka.client_id matches "^RD|SARAMA"
kafka.topic_name contains "a" and not kafka.topic_name == "*"
kafka.api_key in {0..2, 010, 0xb} or kafka.api_key == "Metadata" and kafka.len gt 100
kafka.api_key > 8 and kafka.request_key not in {12}
any kafka.error > 0 or kafka.throttle_time ne 0
kafka.partition_id > 1 and kafka.partition_id < 1
kafka.message_value contains "1" and kafka.message_key ~ "^K"
"""


def run(*command: str) -> str:
    # A zone other than UTC shows whether times are local.
    done = subprocess.run(command, capture_output=True, check=False, env={**os.environ, "TZ": "EST5"})
    if done.returncode:
        sys.exit(f"{str(command)[:400]}: {done.stderr.decode()[:400]}")
    return done.stdout.decode(errors="replace")


def literal(field: str, value: str) -> str:
    if field in BYTES:
        return bytes.fromhex(value).hex(":")
    is_text = re.search(r"name|software|group|(client|member|transactional)_id|header_key", field)
    return json.dumps(value, ensure_ascii=False) if is_text else value


def conditions(field: str, packets: Packets) -> Iterator[tuple[str, set[int]]]:
    """Filters on the values that tshark has found, with the packets that they select."""
    found = {number: set(packet[field]) for number, packet in packets.items() if field in packet}
    counts = Counter(value for values in found.values() for value in sorted(values))
    # Null and empty values are printed as placeholders.
    values = [value for value, _ in counts.most_common() if 0 < len(value) < 200 and value[0] not in "<["]
    yield field, set(found)
    for value in values[:1]:
        yield f"{field} != {literal(field, value)}", {number for number, own in found.items() if value not in own}
    random.Random(1).shuffle(values)
    for some in filter(None, (values[0:200:2], values[1:200:2])):
        listed = ", ".join(literal(field, value) for value in some)
        yield f"{field} in {{{listed}}}", {number for number, own in found.items() if own.intersection(some)}


def decode(tshark: list[str], fields: list[str]) -> list[dict[str, list[str]]]:
    """The values of some fields in each packet of Kafka, with those of their second names."""
    known = {line.split("\t")[2] for line in run("tshark", "-G", "fields").splitlines()}
    second_names = {second: first for second, first in SECOND_NAMES.items() if second in known}
    columns = [f"-e{field}" for field in [*fields, *second_names]]
    packets = [it["_source"]["layers"] for it in json.loads(run(*tshark, "-Ykafka", "-Tjson", *columns))]
    for packet in packets:
        for second in second_names.keys() & packet.keys():
            packet.setdefault(second_names[second], []).extend(packet[second])
    return packets


def for_tshark(text: str) -> str:
    """In tshark 4.0, `not in` is also true without the field. We follow 4.4 and 4.6, where it is like `!=`."""
    if not re.match(r"\D*4\.[02]\.", run("tshark", "--version")):
        return text
    return re.sub(r"(\S+) not in (\{.*?\})", r"(\1 and \1 not in \2)", text)


def compare(program: str, capture: str, needs_all: bool) -> int:
    fields = run(program, "list", "-f", "help").split("As in Wireshark:")[1].split("\n\n")[0].split()
    listed = [field for field in fields if field not in UNLISTED]
    messages = [json.loads(line) for line in run(program, "export", capture).split("\n") if line]
    ports = {message["broker"].rsplit(":", 1)[1] for message in messages}
    tshark = ["tshark", "-n", "-r", capture, *(f"-dtcp.port=={port},kafka" for port in ports)]
    layers = decode(tshark, [*listed, "frame.time", "kafka.message_magic", "_ws.expert"])
    shared = Counter(packet for message in messages for packet in message["packets"])
    ours = {max(it["packets"]): it for it in messages if shared[max(it["packets"])] == 1 and not it.get("gap")}
    packet_of = {message["index"]: packet for packet, message in ours.items()}
    framed: Packets = {int(it["frame.number"][0]): it for it in layers if len(it.get("kafka.len", [])) == 1}
    framed = {number: packet for number, packet in framed.items() if number in ours}
    decoded = {number: packet for number, packet in framed.items() if "_ws.expert" not in packet}
    # Of a message set in the formats before Kafka 0.11, tshark reads only the first message.
    decoded = {number: it for number, it in decoded.items() if set(it.get("kafka.message_magic", [])) <= {"2"}}
    # tshark searches the bytes of a packet, and we those of a message.
    whole = {number: packet for number, packet in decoded.items() if len(ours[number]["packets"]) == 1}

    cases = []
    for field in listed:
        packets = framed if ENVELOPE.match(field) else decoded
        if needs_all and not any(field in packet for packet in packets.values()):
            sys.exit(f"no capture has {field}")
        cases += [(text, expected, packets) for text, expected in conditions(field, packets)]
    time = list(whole.values())[len(whole) // 2]["frame.time"][0].split(".")[0]
    for text in FILTERS.replace("{time}", time).strip().split("\n"):
        numbers = run(*tshark, "-Y", for_tshark(text), "-Tfields", "-eframe.number")
        expected = set(map(int, numbers.split())) & set(whole)
        if needs_all and len(expected) in (0, len(whole)):
            sys.exit(f"{text} selects everything or nothing")
        cases.append((text, expected, whole))

    failed = 0
    for text, expected, packets in cases:
        lines = run(program, "list", "--show-secrets", "-Y", text, capture)
        selected = {packet_of.get(int(it), 0) for it in re.findall(r"^[ !]*(\d+)", lines, re.MULTILINE)} & set(packets)
        failed += selected != expected
        for who, only in ("tshark", expected - selected), ("kafkascope", selected - expected):
            if only:
                kinds = {"{api} v{apiVersion} {type}".format(**ours[number]): number for number in sorted(only)}
                print(f"{text[:60]}: only {who} selects {len(only)} packets, such as {kinds}")
    print(f"{len(fields)} fields, {len(framed)} messages ({len(decoded)} decoded): {failed} of {len(cases)} differ")
    return failed


def main() -> None:
    program, *given = sys.argv[1:]
    own = sorted(str(it) for it in (Path(__file__).parents[2] / "captures").glob("*.pcap"))
    with tempfile.TemporaryDirectory() as folder:
        merged = f"{folder}/merged.pcapng"
        run("mergecap", "-w", merged, *(given or [it for it in own if not COPIES.search(Path(it).name)]))
        sys.exit(compare(program, merged, needs_all=not given) > 0)


if __name__ == "__main__":
    main()
