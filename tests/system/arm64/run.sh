#!/bin/sh
# run.sh PROGRAM: runs the demo's cluster, encrypted, with the arm64 program. Other processors run it under qemu-user.
set -eu

if ! readelf -h "$1" | grep -q AArch64; then
    echo "$1 is not a program for arm64. Run 'make dist', or name one with SERF_BINARY=." >&2
    exit 1
fi
program=$(realpath "$1")
cd "$(dirname "$0")/../../.."
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
trap 'exit 1' INT TERM

sh build/check-binary.sh "$program"
if [ "$(uname -m)" != aarch64 ]; then
    qemu=$(command -v qemu-aarch64-static || command -v qemu-aarch64)
    printf '#!/bin/sh\nexec "%s" "%s" "$@"\n' "$qemu" "$program" >"$folder/serf"
    chmod +x "$folder/serf"
    program=$folder/serf
fi
key=$("$program" keygen)
SERF_ENCRYPT_KEY=$key sh build/isolated.sh sh build/demo.sh "$program"
echo "arm64: the cluster has passed"
