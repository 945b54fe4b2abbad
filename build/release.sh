#!/bin/sh
# release.sh COMMIT VERSION PROGRAM: builds the program of an earlier release from the Git history.
set -eu

cd "$(dirname "$0")/.."
commit=$1 version=$2 program=$3

# Outside of this tree, whose build settings would otherwise apply.
tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT
trap 'exit 1' INT TERM
sh build/checkout.sh "$commit" "$tree"
echo "Building release $version. This takes a few minutes, once."
MAKEFLAGS='' make -s -C "$tree" out/serf VERSION="$version"
mkdir -p "$(dirname "$program")"
cp "$tree/out/serf" "$program.new"
mv "$program.new" "$program"
