#!/bin/sh
# texts.sh FROM VERSION PROCESSOR TO: writes the man page, the completions, the components and their licenses to the directory
# TO. The first two are generated from the program's help output. The directory FROM contains the managed build of the program,
# which `dotnet` can run on any architecture.
set -eu

from=$1
version=$2
processor=$3
to=$4
directory=$(mktemp -d)
trap 'rm -rf "$directory"' EXIT
cp "$from"/*.dll "$directory"
cat >"$directory/serf.runtimeconfig.json" <<'JSON'
{ "runtimeOptions": {
    "framework": { "name": "Microsoft.NETCore.App", "version": "10.0.0" },
    "configProperties": { "System.Globalization.Invariant": true } } }
JSON
printf '#!/bin/sh\nexec dotnet "%s/serf.dll" "$@"\n' "$directory" >"$directory/serf"
chmod +x "$directory/serf"

mkdir -p "$to"
for shell in bash zsh fish; do
    "$directory/serf" completion "$shell" >"$to/serf.$shell"
done
sh "$(dirname "$0")/components.sh" "$processor" >"$to/components"
sh "$(dirname "$0")/licenses.sh" "$to/components" "$(dirname "$0")/../artifacts/obj/Serf/project.assets.json" >"$to/LICENSES"
sh "$(dirname "$0")/man.sh" "$directory/serf" "$version" >"$directory/serf.1"
cp "$directory/serf.1" "$to/serf.1"
