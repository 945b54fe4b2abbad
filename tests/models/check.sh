#!/bin/sh
# Checks voters.pml with spin: it has no double start, and has one when a rule of the handover is taken out.
set -eu

model=$(cd "$(dirname "$0")" && pwd)/voters.pml
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

# check ERRORS [OPTION]
check() {
    spin ${2:+"$2"} -a "$model" >/dev/null
    gcc -O2 -w -DSAFETY -DCOLLAPSE -o pan pan.c
    ./pan -E -m100000 >result || :
    echo "voters.pml ${2:-as built}: $(grep -o 'errors: .*' result), $(grep -o '[0-9][0-9.e+]* states, stored' result)"
    if [ "$1" = 0 ]; then
        grep -q 'errors: 0' result && ! grep -q 'Search not completed\|depth too small' result
    else
        grep -q 'assertion violated (starts<=1)' result
    fi
}

check 0
check 1 -DNO_HANDOVER
check 1 -DNO_SEAL
