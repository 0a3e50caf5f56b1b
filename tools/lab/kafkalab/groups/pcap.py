"""Just enough of pcap, TCP and Kafka's framing to cut a capture, and to say when a request was on the wire."""

import socket
import struct
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field

FILE_HEADER = 24
RECORD_HEADER = 16
ETHERNET_HEADER = 14
BROKER_PORT = 9092
SYN = 2


@dataclass
class Packet:
    time: float
    # Address and port, as in the request log.
    source: str
    destination: str
    sequence: int
    is_syn: bool
    payload: bytes
    record: bytes

    def hosts(self) -> set[str]:
        return {end.partition(":")[0] for end in (self.source, self.destination)}


def packets(capture: bytes) -> Iterator[Packet]:
    """Reads what tcpdump writes for TCP over IPv4 and Ethernet."""
    at = FILE_HEADER
    while at < len(capture):
        seconds, microseconds, size = struct.unpack_from("<III", capture, at)
        record = capture[at : at + RECORD_HEADER + size]
        at += len(record)
        ip = record[RECORD_HEADER + ETHERNET_HEADER :]
        tcp = ip[(ip[0] & 15) * 4 : int.from_bytes(ip[2:4], "big")]
        source_port, destination_port, sequence = struct.unpack_from(">HHI", tcp)
        source = f"{socket.inet_ntoa(ip[12:16])}:{source_port}"
        destination = f"{socket.inet_ntoa(ip[16:20])}:{destination_port}"
        payload = tcp[(tcp[12] >> 4) * 4 :]
        yield Packet(seconds + microseconds / 1e6, source, destination, sequence, bool(tcp[13] & SYN), payload, record)


@dataclass
class Stream:
    next_sequence: int
    unread: bytearray = field(default_factory=bytearray)


def message_times(capture: Iterable[Packet]) -> dict[tuple[str, str, int], float]:
    """Maps source, destination and correlation id to the time of a message's last byte."""
    streams: dict[tuple[str, str], Stream] = {}
    times = {}
    for packet in capture:
        direction = (packet.source, packet.destination)
        if packet.is_syn:
            streams[direction] = Stream(packet.sequence + 1)
        if not packet.payload:
            continue
        # Connections from before the capture are idle when it begins.
        stream = streams.setdefault(direction, Stream(packet.sequence))
        new = packet.payload[(stream.next_sequence - packet.sequence) % 2**32 :]
        stream.next_sequence += len(new)
        stream.unread += new
        id_at = 8 if packet.destination.endswith(f":{BROKER_PORT}") else 4
        while len(stream.unread) >= (size := 4 + int.from_bytes(stream.unread[:4], "big")):
            times[(*direction, int.from_bytes(stream.unread[id_at : id_at + 4], "big"))] = packet.time
            del stream.unread[:size]
    return times
