#!/usr/bin/env bash
# Records the traffic of kcat and a real broker, for benches/compare.py and benches/live.py.
#
#   benches/record.sh BOOTSTRAP FOLDER [SCALE]    SCALE multiplies the number of records: 0.01, 10; default: 1
#
#   small.pcap  100,000 JSON orders, one per request
#   bulk.pcap   400,000 in full batches
#   lz4.pcap    the same with lz4
#
# Each capture has its own topic, which is written and then read. The topics are called ks-RANDOM-small and so on, have
# six partitions and one replica, and are created with CreateTopics and deleted at the end, also after an error.
# The brokers must accept plaintext. Other traffic between this host and the brokers ends up in the captures, too.
# Needs Linux.
set -euo pipefail
export LC_ALL=C

fail() {
    echo "$0: $*" >&2
    exit 1
}

[ $# = 2 ] || [ $# = 3 ] || fail 'expected BOOTSTRAP FOLDER [SCALE]'
readonly BOOTSTRAP=$1 FOLDER=$2 SCALE=${3:-1}
[[ $SCALE =~ ^[0-9]*\.?[0-9]+$ ]] || fail "SCALE must be a number, not $SCALE"
count=$(awk "BEGIN { printf \"%.0f\", 100000 * $SCALE }")
[ "$count" -gt 0 ] || fail "SCALE $SCALE leaves no records"
for program in kcat tcpdump jq ip python3; do
    command -v "$program" >/dev/null || fail "$program is not installed"
done

# kcat can only have topics created implicitly, with the broker's number of partitions, and can't delete them.
administer() { # create|delete topic
    python3 - "$controller" "$@" <<'PYTHON'
import socket, struct, sys

address, action, topic = sys.argv[1:]
host, port = address.rsplit(":", 1)
string = lambda text: struct.pack(">h", len(text)) + text.encode()
key, version, settings, end = 20, 1, b"", b""
if action == "create":
    key, version, end = 19, 2, b"\0"
    settings = struct.pack(">ihii", 6, 1, 0, 1) + string("min.insync.replicas") + string("1")
request = struct.pack(">hhihi", key, version, 0, -1, 1) + string(topic) + settings + struct.pack(">i", 30_000) + end
with socket.create_connection((host.strip("[]"), int(port)), 40) as connection:
    connection.sendall(struct.pack(">i", len(request)) + request)
    # The error code follows the size, correlation id, throttle time, number of topics and name.
    (error,) = struct.unpack(">h", connection.makefile("rb").read(20 + len(topic))[18 + len(topic):])
if error:
    sys.exit(f"can't {action} the topic {topic}: Kafka error code {error}")
PYTHON
}

metadata=$(kcat -b "$BOOTSTRAP" -L -J) || fail "no plaintext broker answers at $BOOTSTRAP"
brokers=$(jq -r '[.brokers[].name] | join(",")' <<<"$metadata")
controller=$(jq -r '.controllerid as $id | (.brokers[] | select(.id == $id)) // .brokers[0] | .name' <<<"$metadata")
filter='' interface=''
for broker in ${brokers//,/ }; do
    for address in $(getent ahosts "$(tr -d '[]' <<<"${broker%:*}")" | awk '$2 == "STREAM" { print $1 }'); do
        device=$(ip -j route get "$address" 2>/dev/null | jq -r '.[0].dev') || continue
        if [ "${interface:-$device}" = "$device" ]; then interface=$device; else interface=any; fi
        filter+="${filter:+ or }(host $address and tcp port ${broker##*:})"
    done
done
[ -n "$interface" ] || fail "no route to the advertised brokers: $brokers"
refusal=$(tcpdump -i "$interface" -L 2>&1) || fail "can't capture; run as root, or give tcpdump cap_net_raw: $refusal"

mkdir -p "$FOLDER"
work=$(mktemp -d -p "$FOLDER")
prefix=ks-$(od -An -N4 -tx4 /dev/urandom | tr -d ' ')
topics=() recorder=''
clean_up() {
    [ -z "$recorder" ] || kill "$recorder" 2>/dev/null || true
    rm -rf "$work"
    for topic in "${topics[@]}"; do
        administer delete "$topic" || echo "$0: the topic $topic is left" >&2
    done
}
trap clean_up EXIT

# Written in advance, so that the producer never waits for input and fills its batches.
awk -v orders=$((4 * count)) 'function below(limit) { return int(rand() * limit) }
BEGIN {
    srand(1)
    for (id = 0; id < orders; id++) {
        printf "user-%d\t{\"id\": %d, \"total\": %.16g, \"items\": [", below(10000), id, 500 * rand()
        for (left = below(6); left >= 0; left--)
            printf "{\"sku\": \"S%d\", \"count\": %d}%s", below(1000000), below(9), left ? ", " : "]}\n"
    }
}' >"$work/orders"

record() { # name count producer-option...
    local name=$1 wanted=$2 topic=$prefix-$1 consumed
    shift 2
    administer create "$topic"
    topics+=("$topic")
    : >"$work/log"
    # The shell opens the file because tcpdump may change to a user who can't.
    tcpdump -i "$interface" -p -B 131072 -w - "$filter" >"$work/capture" 2>"$work/log" &
    recorder=$!
    until grep -q 'listening on' "$work/log"; do
        kill -0 "$recorder" 2>/dev/null || fail "$(cat "$work/log")"
        sleep 0.1
    done
    head -n "$wanted" "$work/orders" | kcat -P -b "$brokers" -t "$topic" -K '\t' "$@"
    consumed=$(kcat -C -b "$brokers" -t "$topic" -o beginning -e -q | wc -l)
    # The system holds packets back for up to a second.
    sleep 2
    kill "$recorder"
    wait "$recorder" || fail "$(cat "$work/log")"
    recorder=''
    [ "$consumed" = "$wanted" ] || fail "$name: produced $wanted records, but consumed $consumed"
    if ! grep -qx '0 packets dropped by kernel' "$work/log" ||
        grep -qE '^0 packets captured|^[1-9].* dropped' "$work/log"; then
        fail "$name: packets are missing: $(cat "$work/log")"
    fi
    mv "$work/capture" "$FOLDER/$name.pcap"
    echo "$FOLDER/$name.pcap: $wanted records, $(grep captured "$work/log") on $interface"
}

record small "$count" -X linger.ms=0 -X batch.num.messages=1 -X max.in.flight=1
record bulk $((4 * count))
record lz4 $((4 * count)) -z lz4
