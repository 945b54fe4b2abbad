#!/bin/sh
# archive.sh FROM TO VERSION PROCESSOR: creates an archive in the directory TO. It contains the program and the
# generated files that `make` has put in the directory FROM, and an install script.
set -eu

from=$(realpath "$1")
to=$(realpath -m "$2")
name=serf-native-$3-linux-$4
cd "$(dirname "$0")/.."

tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT
mkdir -p "$tree/$name/dist" "$to"
cp -r "$from/serf" "$from/texts" LICENSE README.md SECURITY.md docs build/install.sh "$tree/$name"
# Keep the source layout, so that links between the pages work.
cp -r dist/serf.service dist/serf.json dist/serf-alerts.yml dist/prometheus.yml dist/Dockerfile dist/compose.yaml \
    dist/compose.sidecar.yaml dist/kubernetes "$tree/$name/dist"
cp "$tree/$name/texts/LICENSES" "$tree/$name/LICENSES"
chmod -R u=rwX,go=rX "$tree"
file=$to/$name.tar.gz
tar --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" -C "$tree" -c "$name" | gzip -9n >"$file"
echo "$file: $(wc -c <"$file") bytes"
