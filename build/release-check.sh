#!/bin/sh
# release-check.sh TARGET...: runs .ci/run and then each target, also after a failure, and prints what has failed.
# The logs stay in artifacts/release-check.
set -eu

cd "$(dirname "$0")/.."
if [ -n "$(git status --porcelain)" ]; then
    echo 'Commit your changes first, so that the checks hold for one commit.' >&2
    exit 1
fi
commit=$(git rev-parse --short HEAD)
logs=artifacts/release-check
rm -rf "$logs"
mkdir -p "$logs"
failed=

# check NAME COMMAND...
check() {
    name=$1
    shift
    printf '%s: ' "$name"
    if "$@" </dev/null >"$logs/$name.log" 2>&1; then
        echo passed
    else
        echo "FAILED; see $logs/$name.log"
        failed="$failed $name"
    fi
}

# `make dist` may ask a question, which nobody would see hours later.
sh build/prerequisites.sh dist
check ci bash .ci/run
for target; do
    check "$target" make "$target"
done

if [ -n "$failed" ]; then
    echo "These checks of $commit have failed:$failed"
    exit 1
fi
echo "All checks of $commit have passed."
