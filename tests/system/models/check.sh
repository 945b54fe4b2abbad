#!/bin/sh
# Checks the models with spin: each keeps its promise, and breaks it when one of its rules is taken out.
set -eu

models=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

# check MODEL ERRORS [OPTION]
check() {
    spin ${3:+"$3"} -a "$models/$1" >/dev/null
    gcc -O1 -w -DSAFETY -DCOLLAPSE -o pan pan.c
    ./pan -E -m1000000 >result || :
    echo "$1 ${3:-as built}: $(grep -o 'errors: .*' result), $(grep -o '[0-9][0-9.e+]* states, stored' result)"
    if [ "$2" = 0 ]; then
        grep -q 'errors: 0' result && ! grep -q 'Search not completed\|depth too small' result
    else
        grep -q 'assertion violated' result
    fi
}

check stops.pml 0
check stops.pml 1 -DSHRINK_AT_STOP
check stops.pml 1 -DNO_WAIT
check stops.pml 1 -DNO_ABSENT_ADD
check voters.pml 0
check voters.pml 0 -DREPLACE
check voters.pml 0 -DRETURN
check voters.pml 1 -DNO_HANDOVER
check voters.pml 1 -DNO_SEAL
