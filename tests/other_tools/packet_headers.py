#!/usr/bin/env python3
"""Compares the values and byte ranges of the fields of packets with those of tshark 4.0 to 4.6.

tests/other_tools/packet_headers.py target/debug/kafkascope [CAPTURE...]

It compares the sample packets of the unit tests, and of each capture the first packets with each combination of
protocols, flags and options. It fails if a field differs, if only one program has it and no reason is listed here, or
if too few were compared.
"""

import json
import re
import struct
import subprocess
import sys
import tempfile
from collections import Counter, defaultdict
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple
from xml.etree import ElementTree

ROOT = Path(__file__).parents[2]
SAMPLES = ROOT / "crates/core/traffic/src/packet_tree/samples.txt"
CAPTURES = [
    "captures/44-any-nano.pcap",
    "captures/44-any-sll2.pcap",
    "captures/44-java-ipv6.pcap",
    "captures/44-java-tls13-nokeys.pcap",
    "captures/44-kafkapython-tls12-cbc.pcap",
    "captures/44-snaplen96-java.pcap",
    "tests/data/capture-files/nflog.pcap.gz",
]
# The samples alone have this many fields, and names of fields.
MIN_FIELDS, MIN_NAMES = 3000, 290
PACKETS_READ, PACKETS_PER_SHAPE = 3000, 2
SHAPE = ["frame.protocols", "tcp.flags", "tcp.option_kind", "tls.handshake.type", "icmp.code", "dns.flags"]

# Each packet is dissected by itself.
OFF = ["ip.defragment", "ipv6.defragment", "tcp.desegment_tcp_streams", "tcp.analyze_sequence_numbers"]
TSHARK = ["tshark", "-n", "-d", "udp.port==8472,vxlan", "--disable-protocol", "kafka"]
TSHARK += [word for setting in OFF for word in ("-o", f"{setting}:FALSE")]
PROTOCOLS = re.compile(
    r"(eth|sll|null|nflog|pktap|vlan|mpls|pppoes?|ppp|gre|erspan|vxlan|geneve|ip|ipv6|ah|tcp|udp|icmp|icmpv6|dns|tls)\b"
)

# tshark has several names for these.
ALIASES = {
    "ieee8021ad": "vlan",
    "ieee8021ad.priority": "vlan.priority",
    "ieee8021ad.dei": "vlan.dei",
    "ieee8021ad.id": "vlan.id",
    "ieee8021ah.etype": "vlan.etype",
    "dns.flags.ad": "dns.flags.authenticated",
    "tcp.seq": "tcp.seq_raw",
    "tcp.ack": "tcp.ack_raw",
    "tls.record.opaque_type": "tls.record.content_type",
}

# tshark 4.0 writes flags as numbers, and later versions as words.
FLAG_VALUES = {"True": "1", "False": "0"}

# The fields that only tshark has, by reason.
LACKING = {
    "they repeat a part of another field": r"""
        eth\.addr eth\.(src|dst)\.[li]g ip\.flags ipv6\.tclass ip\.opt\.type\.\w+ ipv6\.opt\.type\.\w+ tcp\.flags\.str
        icmp\.\w+_le dns\.qry\.name\.len dns\.count\.labels tls\.handshake\.random_\w+ ipv6\.\w+\.len
        tcp\.options\.wscale\.multiplier tcp\.options\.sack\.dsack_\w+ geneve\.option\.length
    """,
    "they depend on other packets": r"tcp\.window_size tcp\.window_size_scalefactor tcp\.pdu\.size",
    "they are looked up in IANA's registries": r"ipv6\.(src_|dst_)?addr_space ipv6\.(addr|src|dst)_special_purpose\w*",
    "reserved bytes have no name": r"sll\.reserved",
    "reserved bits are in the value of their field": r"""
        (geneve\.(option\.)?flags|erspan|dns\.resp\.z)\.reserved ipv6\.fraghdr\.reserved_bits vxlan\.flags_reserved
    """,
    "lists and their elements have no name": r"""
        geneve\.options tls tls\.handshake\.(ciphersuites|comp_methods|certificates|extension)
    """,
    "the bytes are there, but not decoded": r"""
        (eth|sll)\.(padding|trailer) ip\.empty_rt ipv6\.routing\.mipv6\.\w+ tcp\.options\.unknown
        tcp\.(reset_cause|segment_data) erspan\.(platid|pid\d\.\w+) nflog\.(tlv_value|timestamp) dns\.(txt|soa)[\w.]*
        tls\.(alert_message|continuation_data) tls\.extension\.\w+ tls\.handshake\.extensions\.session_ticket
        tls\.handshake\.(sig|server_|client_|session_ticket|cert_type|dname|epms)\w*
        tls\.handshake\.extension(\.data|s\.psk[\w.]+|s_(ec_|key_|status|reneg|padding|alpn_list|supported_groups)\w*)
    """,
    "checksums aren't judged": r"\w+\.checksum\.status",
    "payloads aren't headers": r"(tcp|udp)\.payload",
}
IS_LACKING = re.compile("|".join(name for names in LACKING.values() for name in names.split()))
# tshark looks into these nodes: first fragments, neighbor discovery, the data of rare options.
OPAQUE = {"Data", "Fragment", "Quoted payload", "Padding", "Encrypted or partial message"}
# In tshark, these include what they carry, or its trailer.
LONGER = {"ipv6", "erspan", "nflog", "nflog.tlv"}
# tshark leaves these bits out of a query, and has another name for the payload of a reset.
ONLY_OURS = {"tcp.payload", *(f"dns.flags.{bit}" for bit in ("authoritative", "recavail", "rcode", "authenticated"))}


class Field(NamedTuple):
    name: str
    start: int
    end: int
    value: str
    # Ours only: group, field, bits, derived, fault, payload or opaque.
    kind: str = ""


def run(*command: str) -> str:
    done = subprocess.run(command, capture_output=True, check=False)
    if done.returncode:
        sys.exit(f"{str(command)[:400]}: {done.stderr.decode()[:400]}")
    return done.stdout.decode(errors="replace")


def write_samples(path: Path) -> list[int]:
    """Writes a pcapng file with an interface for each packet, and returns their numbers."""

    def block(kind: int, body: bytes) -> bytes:
        length = struct.pack("<I", 12 + len(body) + -len(body) % 4)
        return struct.pack("<I", kind) + length + body + bytes(-len(body) % 4) + length

    rows = [line.split() for line in SAMPLES.read_text().splitlines() if not line.startswith("#")]
    blocks = [block(0x0A0D0D0A, struct.pack("<IHHq", 0x1A2B3C4D, 1, 0, -1))]
    blocks += [block(1, struct.pack("<HHI", int(link), 0, 0)) for link, _, _ in rows]
    for index, (_, _, digits) in enumerate(rows):
        data = bytes.fromhex(digits)
        blocks.append(block(6, struct.pack("<5I", index, 0, index, len(data), len(data)) + data))
    path.write_bytes(b"".join(blocks))
    return list(range(1, len(rows) + 1))


def choose(capture: str) -> list[int]:
    fields = [word for field in SHAPE for word in ("-e", field)]
    lines = run(*TSHARK, "-r", capture, "-c", str(PACKETS_READ), "-T", "fields", *fields).splitlines()
    shapes = defaultdict(list)
    for number, line in enumerate(lines, 1):
        # The custom blocks of pcapng have numbers, but aren't packets.
        if not line.startswith("data\t"):
            shapes[line].append(number)
    return sorted(number for numbers in shapes.values() for number in numbers[:PACKETS_PER_SHAPE])


def theirs(element: ElementTree.Element) -> Iterator[Field]:
    for child in element:
        name, size = child.get("name", ""), int(child.get("size", 0))
        name = ALIASES.get(name, name)
        if PROTOCOLS.match(name) and child.get("hide") != "yes" and (size or name == "tcp.len"):
            start = int(child.get("pos", 0))
            value = child.get("show", "")
            yield Field(name, start, start + size, FLAG_VALUES.get(value, value))
        yield from theirs(child)


def ours(node: dict) -> Iterator[Field]:
    start, kind = node["offset"], node["kind"].split()[0].lower()
    kind = "opaque" if node["name"] in OPAQUE else kind
    yield Field(node["field"] or "", start, start + node["length"], node["value"] or "", kind)
    for child in node["children"]:
        yield from ours(child)


def is_at(our: Field, their: Field) -> bool:
    if our.kind in ("bits", "derived"):
        # Ours have all bytes of their parent, and tshark's sometimes only those of the mask.
        return our.start <= their.start and their.end <= our.end
    return our.start == their.start and (our.end == their.end or our.name in LONGER)


def has_value(our: Field, their: Field) -> bool:
    if our.kind in ("group", "payload", "opaque") or not their.value:
        return True
    if our.value.startswith("0 (not set"):
        # tshark makes up a length.
        return True
    if our.value.startswith('"'):
        return our.value == '"' + their.value.replace("<Root>", ".") + '"'
    word = our.value.split()[0]
    digits = their.value.replace(":", "")
    if word == "zeros":
        return int(digits, 16) == 0
    if re.fullmatch(r"\d+|0x[0-9a-f]+", their.value) and re.fullmatch(r"0|[1-9]\d*|0x[0-9a-f]+", word):
        return int(word, 0) == int(their.value, 16 if "x" in their.value else 10)
    return their.value == word or digits == word.removeprefix("0x")


def compare(our_fields: list[Field], their_fields: list[Field], compared: Counter[str]) -> Iterator[str]:
    matched = set()
    opaque = [our for our in our_fields if our.kind == "opaque"]
    for their in their_fields:
        our = next((our for our in our_fields if our.name == their.name and is_at(our, their)), None)
        if our and has_value(our, their):
            compared[our.name] += 1
        elif our:
            yield f"{their.name} is {our.value}, but in tshark {their.value}"
        elif not IS_LACKING.fullmatch(their.name) and not any(it.start <= their.start < it.end for it in opaque):
            yield f"{their.name} is missing at {their.start}..{their.end}"
        matched.add(our)
    for our in our_fields:
        if our not in matched and PROTOCOLS.match(our.name) and our.kind != "derived" and our.name not in ONLY_OURS:
            yield f"{our.name} at {our.start}..{our.end} is not in tshark"


def check(program: str, capture: str, numbers: list[int] | None) -> tuple[Counter[str], list[str]]:
    numbers = numbers or choose(capture)
    listed = ",".join(map(str, numbers))
    with tempfile.NamedTemporaryFile() as start:
        # With secrets, tshark would add the fields of decrypted records.
        run("editcap", "--discard-all-secrets", "-r", capture, start.name, f"1-{numbers[-1]}")
        pdml = run(*TSHARK, "-r", start.name, "-Y", f"frame.number in {{{listed}}}", "-T", "pdml")
    # The checksums of withheld bytes are withheld too.
    trees = run(program, "show", "--packet", listed, "--format", "json", "--show-secrets", capture).splitlines()
    packets = ElementTree.fromstring(pdml).findall("packet")
    compared: Counter[str] = Counter()
    if not len(numbers) == len(packets) == len(trees):
        return compared, [f"{capture}: of {len(numbers)} packets, tshark has {len(packets)} and we have {len(trees)}"]
    problems = []
    for number, packet, tree in zip(numbers, packets, trees, strict=True):
        found = compare(list(ours(json.loads(tree)["tree"])), list(theirs(packet)), compared)
        problems += [f"{capture}, packet {number}: {problem}" for problem in found]
    return compared, problems


def main() -> None:
    program, *captures = sys.argv[1:] or sys.exit(__doc__)
    with tempfile.TemporaryDirectory() as folder, ThreadPoolExecutor(2) as pool:
        samples = Path(folder, "samples.pcapng")
        jobs = [pool.submit(check, program, str(samples), write_samples(samples))]
        jobs += [pool.submit(check, program, str(it), None) for it in captures or [ROOT / it for it in CAPTURES]]
        results = [job.result() for job in jobs]
    compared = sum((counts for counts, _ in results), Counter())
    problems = [problem for _, found in results for problem in found]
    if compared.total() < MIN_FIELDS or len(compared) < MIN_NAMES or not all(counts for counts, _ in results):
        problems.append("too few fields were compared")
    print(*problems, f"{compared.total()} fields with {len(compared)} names are equal", sep="\n")
    sys.exit(bool(problems))


if __name__ == "__main__":
    main()
