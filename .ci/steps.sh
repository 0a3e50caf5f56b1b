# shellcheck shell=bash
# What .ci/run and .ci/release share. Sourcing it changes to a copy of the repository with nothing next to it, because tests
# must not need more. It sets `root` to the original, and `scratch` to a folder that is removed in the end.

root=$PWD
export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-$root/target} CARGO_TERM_COLOR=never
# Fail tests instead of skipping them if a program or the right to capture is missing.
export KAFKASCOPE_NO_SKIP=${KAFKASCOPE_NO_SKIP:-1}

# Tests have their path compiled in, so it stays the same from run to run.
scratch=${TMPDIR:-/tmp}/kafkascope-${0##*/}-$(printf '%s' "$root" | cksum | cut -d ' ' -f 1)
rm -rf "$scratch"
# Waits for what runs in the background, so that no broker is left running, and prints what `finish` hasn't.
trap 'wait; cat "$scratch"/*.log >&2 2>/dev/null || true; print_times; rm -rf "$scratch"' EXIT
mkdir -p "$scratch/kafkascope"
git ls-files -z --cached --others --exclude-standard |
    tar -c --null --ignore-failed-read --files-from - | tar -x -C "$scratch/kafkascope"
cd "$scratch/kafkascope" || exit

# Runs a command between a heading and its processor time.
step() {
    local TIMEFORMAT='-- %0R s; processor: %0U s user, %0S s system' began=$SECONDS status=0
    printf '\n== [%s] %.150s\n' "$(minutes $began)" "$*" >&2
    time "$@" || status=$?
    local name=${*##*/}
    [ $status = 0 ] || name="FAILED: $name"
    printf '%6s %6s  %.90s\n' "$(minutes $began)" "$(minutes $((SECONDS - began)))" "$name" >>"$scratch/times"
    return $status
}

minutes() { # seconds
    printf '%d:%02d' $(($1 / 60)) $(($1 % 60))
}

# Steps in the background overlap with the others, so the times add up to more than the whole.
print_times() {
    printf '\n%6s %6s  %s\n' began took step
    sort -s -t : -k 1,1n -k 2,2n "$scratch/times" 2>/dev/null || true
    printf '%6s %6s  %s\n' '' "$(minutes $SECONDS)" 'in all'
} >&2

install_packages() { # Debian's names
    if ! command -v apt-get >/dev/null || [ "$(id -u)" != 0 ]; then
        echo "SKIPPED: installing $*, which needs root and apt-get"
        return
    fi
    apt-get update -qq
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq "$@" >/dev/null
}

# Succeeds if a program is installed. Otherwise says what is skipped.
has() { # program check
    command -v "$1" >/dev/null || { echo "SKIPPED: $2: $1 is not installed" && false; }
}

# Starts a function in the background. `finish` prints its output, and fails if it did.
declare -A jobs
start() { # function
    "$1" >"$scratch/$1.log" 2>&1 &
    jobs[$1]=$!
}

finish() { # function
    local status=0
    wait "${jobs[$1]}" || status=$?
    cat "$scratch/$1.log" >&2
    rm "$scratch/$1.log"
    return $status
}
