#!/usr/bin/env bash
# Performance regression test: counts the instructions that each command executes per byte of capture, and fails if a count
# is more than 5 % above its limit.
#
#   benches/instructions.sh          builds the optimized program, and compares it with benches/instructions.tsv
#   benches/instructions.sh PROGRAM  compares a few commands of a development build with benches/instructions-dev.tsv
#
# KAFKASCOPE_BLESS=1 lowers the limits to the counts. A limit only rises if its count fails, and KAFKASCOPE_FEATURE names
# what costs the instructions; the file keeps that name. So small increases can't add up unseen.
#
# Unlike times, instruction counts (by valgrind) don't depend on the load of the machine. They do depend on the compiler.
#
# Each command reads a recording of the lab's production traffic, in which most topics are only known by id. A development
# build also reads the tour, and the optimized program a small capture of each mix of benches/src/big_capture. The cost of
# starting is measured separately, with an empty capture, and subtracted. So is that of indexing for a search.
# Units: 1/1000 instruction per byte, 1000 instructions per start, 1 instruction per record.
set -euo pipefail
program=${1:+$(realpath "$1")}
cd "$(dirname "$0")/.."

readonly SIZE=3MB TOLERANCE=5
# `changing` is like `metadata`, without repeated messages. `binary` is like `produce`, without text values.
readonly MIXES=(produce binary fetch metadata changing small mixed)
# Each has a name in the file, and its arguments.
readonly COMMANDS=(export list check show tree fields exchanges packets)
readonly DEV_COMMANDS=(export list check show fields)
declare -rA ARGUMENTS=([export]=export [list]=list [check]=check [show]=show [tree]='export --format tree'
    [fields]='export --table fields' [exchanges]='export --exchanges' [packets]=packets)
# What the terminal UI's search looks for. No capture has these.
declare -rA PATTERNS=([text]=zzqqzzqq [bytes]='de ad be ef 01 02 03' [regex]='/zzq\d+qqz/')
# Size of record values and codec.
readonly RECORDS=(100-none 100-zstd 1024-none 1024-zstd)

command -v valgrind >/dev/null || { echo "$0: valgrind is not installed" >&2; exit 2; }
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

# Counts the instructions of a command, which must succeed.
instructions() {
    local log=$folder/$BASHPID.log
    valgrind --tool=cachegrind --cache-sim=no --cachegrind-out-file=/dev/null "$@" >/dev/null 2>"$log" ||
        { cat "$log" >&2; return 1; }
    sed -n 's/.*I *refs: *//p' "$log" | tr -d ,
}

# Prints a count beside its limit, and records the line that the file would get.
compare() { # command capture count
    local line limit feature change=new
    line=$(awk -F '\t' -v command="$1" -v capture="$2" '$1 == command && $2 == capture' "$limits")
    IFS=$'\t' read -r _ _ limit feature <<<"$line"
    [ -z "$limit" ] || change=$(awk -v now="$3" -v limit="$limit" 'BEGIN { printf "%+.1f %%", (now / limit - 1) * 100 }')
    printf '%-11s%-11s%10s%10s  %s\n' "$1" "$2" "${limit:--}" "$3" "$change"
    if [ -z "$limit" ]; then
        limit=$3
        has_new_count=1
    elif [ "$3" -lt "$limit" ]; then
        limit=$3
    elif [ $(($3 * 100)) -gt $((limit * (100 + TOLERANCE))) ]; then
        limit=$3 feature=${feature:+$feature; }${KAFKASCOPE_FEATURE:-}
        has_risen=1
    fi
    printf '%s\t%s\t%s%s\n' "$1" "$2" "$limit" "${feature:+$'\t'$feature}" >>"$folder/limits"
}

count_command() { # command capture...
    local command=$1 arguments start count capture runs=() run
    shift
    read -ra arguments <<<"${ARGUMENTS[$command]}"
    # Translating the program takes valgrind seconds for each run, so they share the cores.
    for capture in empty "$@"; do
        instructions "$program" -q "${arguments[@]}" --jobs 1 "$folder/$capture" >"$folder/$capture.count" &
        runs+=($!)
    done
    for run in "${runs[@]}"; do wait "$run"; done
    start=$(<"$folder/empty.count")
    compare "$command" start $((start / 1000))
    for capture in "$@"; do
        count=$(<"$folder/$capture.count")
        compare "$command" "$capture" $(((count - start) * 1000 / $(wc -c <"$folder/$capture")))
    done
}

count_searches() { # capture
    local indexing count kind
    indexing=$(instructions "$target/search" "$folder/$1")
    for kind in text bytes regex; do
        count=$(instructions "$target/search" "$folder/$1" "${PATTERNS[$kind]}")
        compare "/$kind" "$1" $(((count - indexing) * 1000 / $(wc -c <"$folder/$1")))
    done
}

count_records() {
    local start count total records
    start=$(instructions "$program" -q export --jobs 1 "$folder/empty")
    for records in "${RECORDS[@]}"; do
        "$target/big_capture" --size 2MB --connections 1 --seed 1 --mix produce --record-size "${records%-*}" \
            --codec "${records#*-}" "$folder/records" 2>/dev/null
        count=$(instructions "$program" -q export --jobs 1 "$folder/records")
        total=$("$program" -q export --jobs 1 "$folder/records" | grep -o '"offset":' | wc -l)
        compare record "$records" $(((count - start) / total))
    done
}

generate() { # mix
    local options=(--mix "$1")
    [ "$1" != changing ] || options=(--mix metadata --changing-metadata)
    [ "$1" != binary ] || options=(--mix produce --binary)
    "$target/big_capture" --size "$SIZE" --seed 1 "${options[@]}" "$folder/$1" 2>/dev/null
}

# A pcap file without packets.
printf '\xd4\xc3\xb2\xa1\2\0\4\0\0\0\0\0\0\0\0\0\0\0\4\0\1\0\0\0' >"$folder/empty"
gzip -dc captures/topic-ids.pcap.gz >"$folder/production"
has_risen=0 has_new_count=0
printf '%-11s%-11s%10s%10s\n' command capture limit now
if [ -n "$program" ]; then
    limits=benches/instructions-dev.tsv
    cp captures/tour.pcapng "$folder/tour"
    for command in "${DEV_COMMANDS[@]}"; do count_command "$command" tour production; done
else
    limits=benches/instructions.tsv
    # With `-p`, the dependencies would have other features than in `cargo build --release`, and be built again.
    cargo build --quiet --release --workspace --bin kafkascope --bin big_capture --bin search
    target=${CARGO_TARGET_DIR:-target}/release
    program=$target/kafkascope
    for mix in "${MIXES[@]}"; do generate "$mix"; done
    for command in "${COMMANDS[@]}"; do count_command "$command" "${MIXES[@]}" production; done
    for capture in produce fetch metadata small production; do count_searches "$capture"; done
    count_records
fi

if [ $has_risen = 1 ] && [[ ${KAFKASCOPE_BLESS:-} != 1 || -z ${KAFKASCOPE_FEATURE:-} ]]; then
    echo "$0: more than $TOLERANCE % above $limits, written with $(sed -n 's/^# \(rustc .*\)/\1/p' "$limits")" >&2
    echo "Make it faster, or name what costs the instructions: KAFKASCOPE_BLESS=1 KAFKASCOPE_FEATURE='...' $0 $*" >&2
    exit 1
elif [ "${KAFKASCOPE_BLESS:-}" = 1 ]; then
    {
        echo '# Written by benches/instructions.sh: command, capture, limit, and the features that have raised it.'
        echo '# Units: 1/1000 instruction per byte, 1000 per start, 1 per record.'
        printf '# %s\n' "$(rustc --version)"
        cat "$folder/limits"
    } >"$limits"
    echo "written to $limits"
elif [ $has_new_count = 1 ]; then
    echo "$0: some counts have no limit; add them with KAFKASCOPE_BLESS=1 $0 $*" >&2
    exit 1
fi
