#!/usr/bin/env bash
# Compares the speed of kafkascope with that of tshark, Wireshark's command line. Prints the table in
# docs/performance.md.
#
#   benches/compare.sh [SIZE [RUNS]]    default: 50MB, 3 runs
#
# Both programs read the same capture, whose API versions tshark can decode. They take turns, and the fastest run of
# each counts, so that other load on the machine matters less. With small captures, tshark spends most of its time on
# starting.
set -euo pipefail
cd "$(dirname "$0")/.."

readonly SIZE=${1:-50MB} RUNS=${2:-3}
# Decimal points.
export LC_ALL=C

command -v tshark >/dev/null || { echo "$0: tshark is not installed (Debian package: tshark)" >&2; exit 2; }
cargo build --quiet --release --bin kafkascope --example big_capture
target=$(realpath "${CARGO_TARGET_DIR:-target}")/release
PATH=$target:$PATH
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

# Prints the wall time of a command in seconds.
seconds() {
    local TIMEFORMAT=%3R
    { time "$@" >/dev/null 2>"$folder/log"; } 2>&1 || { cat "$folder/log" >&2; return 1; }
}

# Runs two commands in turn, each with the capture as its last argument, and prints a line of the table.
compare() { # task kafkascope-command tshark-command
    local kafkascope tshark ours theirs
    read -ra kafkascope <<<"$2"
    read -ra tshark <<<"$3"
    for _ in $(seq "$RUNS"); do
        ours=$(seconds "${kafkascope[@]}" "$folder/capture.pcap")
        theirs=$(seconds "${tshark[@]}" "$folder/capture.pcap")
        echo "$ours $theirs"
    done >"$folder/runs"
    ours=$(cut -d ' ' -f 1 "$folder/runs" | sort -n | head -1)
    theirs=$(cut -d ' ' -f 2 "$folder/runs" | sort -n | head -1)
    printf '| %s | %s | `%s` | %.3f | `%s` | %.1f | %.0f |\n' "$mix" "$1" "$2" "$ours" "$3" "$theirs" \
        "$(awk "BEGIN { print $theirs / $ours }")"
}

sed -n 's/^model name[^:]*: /CPU: /p' /proc/cpuinfo | head -1
tshark --version 2>/dev/null | head -1
echo
echo '| messages | task | kafkascope | seconds | tshark | seconds | ratio |'
echo '| --- | --- | --- | ---: | --- | ---: | ---: |'
for mix in small mixed; do
    "$target/examples/big_capture" --size "$SIZE" --mix "$mix" --old-versions "$folder/capture.pcap" 2>/dev/null
    # The comparison is only fair if tshark understands everything.
    warnings=$(tshark -q -z expert,warn -r "$folder/capture.pcap" 2>/dev/null)
    [ -z "$warnings" ] || echo "$0: tshark has warnings about the capture: $warnings" >&2
    compare 'list of messages' 'kafkascope list' 'tshark -Y kafka -r'
    compare 'filter' 'kafkascope list -f api=Produce' 'tshark -Y kafka.api_key==0 -r'
    compare 'statistics' 'kafkascope stats' 'tshark -q -z io,stat,1,kafka -r'
    compare 'everything as JSON' 'kafkascope export' 'tshark -T json -J kafka -Y kafka -r'
done
