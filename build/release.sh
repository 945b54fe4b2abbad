#!/bin/sh
# release.sh COMMIT VERSION PROGRAM: builds the program of an earlier release from the Git history.
set -eu

cd "$(dirname "$0")/.."
commit=$1 version=$2 program=$3

# Root may be building a clone that belongs to another user.
repository() {
    git -c safe.directory='*' "$@"
}

if [ ! -e .git ] || ! repository cat-file -e "$commit^{commit}" 2>/dev/null; then
    echo "Cannot build release $version: this copy of the source has no Git history with commit $commit." >&2
    echo "Use a full clone, or run \`git fetch --unshallow\` in a shallow one." >&2
    exit 1
fi

# Outside of this tree, whose build settings would otherwise apply.
tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT
trap 'exit 1' INT TERM
repository archive -o "$tree/source.tar" "$commit"
tar -xf "$tree/source.tar" -C "$tree"
echo "Building release $version. This takes a few minutes, once."
# The number of release 1.12.33 came from the history, which an archive does not have.
MAKEFLAGS='' make -s -C "$tree" out/serf VERSION="$version"
mkdir -p "$(dirname "$program")"
cp "$tree/out/serf" "$program.new"
mv "$program.new" "$program"
