#!/bin/sh
# archive.sh FROM TO VERSION PROCESSOR: packs the program and the texts that `make` has put into the folder FROM into an
# archive in the folder TO, with a script that installs them.
set -eu

from=$(realpath "$1")
to=$(realpath -m "$2")
name=serf-native-$3-linux-$4
cd "$(dirname "$0")/.."

tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT
mkdir -p "$tree/$name/dist" "$to"
cp -r "$from/serf" "$from/texts" LICENSE README.md SECURITY.md docs build/install.sh "$tree/$name"
# Links between the pages lead where they lead in the source.
cp dist/serf.service dist/serf.json "$tree/$name/dist"
sh build/licenses.sh "$from/texts/components" >"$tree/$name/LICENSES"
chmod -R u=rwX,go=rX "$tree"
file=$to/$name.tar.gz
tar --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" -C "$tree" -c "$name" | gzip -9n >"$file"
echo "$file: $(wc -c <"$file") bytes"
