#!/bin/sh
# samples.sh DIRECTORY VERSION COMMIT: builds the samples and the manual's examples of a release from Git, unchanged,
# against the library's packages, and runs them.
set -eu

version=$2 commit=$3
root=$(cd "$(dirname "$0")/../../.." && pwd)
# shellcheck source=tests/system/packages/environment.sh
. "$root/tests/system/packages/environment.sh"

sh "$root/build/checkout.sh" "$commit" old
# The samples must take the library from the packages.
rm -r old/src
cat >old/Directory.Build.targets <<END
<Project><ItemGroup>
  <PackageReference Include="@(ProjectReference->'%(Filename)')" VersionOverride="[$version]" />
  <ProjectReference Remove="@(ProjectReference)" />
</ItemGroup></Project>
END
for project in docs/samples/Cache docs/samples/Proxy tests/Serf.Library.Examples; do
    dotnet build "old/$project" -o "${project##*/}" --nologo -v quiet -p:NuGetAudit=false
done

output=$(timeout 60 dotnet Serf.Library.Examples/Serf.Library.Examples.dll)
expected=$(sed -n '/^```text$/{n;p;q;}' old/docs/library.md)
[ "$output" = "$expected" ] || { echo "The first example prints '$output', and its page shows '$expected'" >&2; exit 1; }
echo 'The examples build, and the first prints what its page shows'

# start SAMPLE N: runs an instance at 127.12.0.N
pids=
trap 'kill $pids || true; wait; rm -rf "$folder"' EXIT
start() {
    dotnet "$1/$1.dll" --Database="$folder/items" --urls="http://127.12.0.$2:18080" --Logging:LogLevel:Default=Error \
        --Serf:Name="n$2" --Serf:Bind="127.12.0.$2:17946" --Serf:Join:0=127.12.0.1:17946 &
    pids="$pids $!"
}

# await N PATH TEXT: waits until an instance answers with the text
await() {
    deadline=$(($(date +%s) + 60))
    until [ "$(curl -s -m 5 --noproxy '*' "http://127.12.0.$1:18080$2")" = "$3" ]; do
        [ "$(date +%s)" -lt "$deadline" ] || { echo "n$1 does not answer $2 with $3" >&2; exit 1; }
        sleep 0.2
    done
}

mkdir items
start Cache 1
start Cache 2
start Proxy 3
await 1 /ready Healthy
await 2 /ready Healthy
for color in red green; do
    curl -sf --noproxy '*' -X PUT -d "$color" http://127.12.0.1:18080/items/color
    await 2 /items/color "$color"
done
echo 'Cache: a write through one instance reaches the other'
await 3 /name n1
await 3 /name n2
echo 'Proxy: it finds both backends'
