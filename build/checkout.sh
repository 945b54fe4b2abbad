#!/bin/sh
# checkout.sh COMMIT DIRECTORY: copies the source of an earlier release from the Git history into a directory.
set -eu

root=$(dirname "$0")/..
commit=$1 directory=$2

# Root may be building a clone that belongs to another user.
repository() {
    git -C "$root" -c safe.directory='*' "$@"
}

if [ ! -e "$root/.git" ] || ! repository cat-file -e "$commit^{commit}" 2>/dev/null; then
    echo "Cannot build an earlier release: this copy of the source has no Git history with commit $commit." >&2
    echo "Use a full clone, or run \`git fetch --unshallow\` in a shallow one." >&2
    exit 1
fi

mkdir -p "$directory"
repository archive "$commit" >"$directory/source.tar"
tar -xf "$directory/source.tar" -C "$directory"
rm "$directory/source.tar"
