#!/bin/sh
# run.sh DIRECTORY VERSION: installs the library's packages into a new project outside the repository, and runs
# the first example of docs/library.md and Signing.cs, under the JIT and with native AOT. Any warning is a failure.
# The agent that checks the signatures is SERF_BINARY, or else a build for the JIT.
set -eu

version=$2
root=$(cd "$(dirname "$0")/../../.." && pwd)
page=$root/docs/library.md

# This reuses the core that the packages contain, and so can run beside the build of out/serf.
[ -n "${SERF_BINARY:-}" ] || dotnet build "$root/src/Serf" -c Release --artifacts-path "$root/artifacts/library" \
    --nologo -v quiet -p:LibraryVersion="$version"
serf=$(realpath "${SERF_BINARY:-$root/artifacts/library/bin/Serf/release/serf}")

# shellcheck source=tests/system/packages/environment.sh
. "$root/tests/system/packages/environment.sh"

# block LANGUAGE: prints the page's first block in that language
block() {
    awk -v start="\`\`\`$1" 'inside && $0 == "```" { exit } inside { print } $0 == start { inside = 1 }' "$page"
}

# check NAME COMMAND...: compares the command's output with the page
check() {
    name=$1
    shift
    timeout 60 "$@" >"$folder/actual"
    block text | diff - "$folder/actual"
    echo "$name: the example prints what the page shows"
    timeout 60 "$@" "$rpc" "$gossip" "$folder/key" >"$folder/actual"
    printf 'job: app\nquery: app\n' | diff - "$folder/actual"
    echo "$name: the agent accepts the signatures of a client and of a node"
}

rpc=unix://$folder/socket
echo "{\"signers\": {\"*\": [\"app:$("$serf" keygen -sign=key)\"]}}" >signers.json
# shellcheck disable=SC2016
"$serf" agent -bind=127.0.0.1:0 -rpc-addr="$rpc" -event-store=events -config-file=signers.json \
    -event-handler='query:signer=echo $SERF_SIGNER' >agent.log 2>&1 &
agent=$!
trap 'kill $agent || true; wait; rm -rf "$folder"' EXIT
"$serf" wait -rpc-addr="$rpc" >/dev/null
gossip=$("$serf" members -rpc-addr="$rpc" | awk '{ print $2 }')

dotnet new console -o example --no-restore --no-update-check >/dev/null
cd example
for package in Cluster Hosting Testing; do
    dotnet add package "Serf.Native.$package" --version "$version" --no-restore >/dev/null
done

# One program has both, because each native build takes minutes. With arguments, it signs.
{
    sed 1q "$root/tests/system/packages/Signing.cs"
    printf 'if (args.Length > 0)\n{\n%s\n}\n' "$(sed 1d "$root/tests/system/packages/Signing.cs")"
    printf 'else\n{\n%s\n}\n' "$(block csharp | sed 1d)"
} >Program.cs

# The list of vulnerabilities needs the network, and is not the subject here.
options='--nologo -v quiet -warnaserror -p:NuGetAudit=false -p:InvariantGlobalization=true'
# shellcheck disable=SC2086
dotnet build -o ../jit $options
check JIT dotnet ../jit/example.dll

# The compiler checks only code that it keeps, so it must also keep what the example does not call.
cat >Directory.Build.targets <<'END'
<Project><ItemGroup>
  <TrimmerRootAssembly Include="Serf.Native.Cluster;Serf.Native.Hosting;Serf.Native.Testing" />
</ItemGroup></Project>
END
# shellcheck disable=SC2086
dotnet publish -o ../aot $options -p:PublishAot=true -p:TrimmerSingleWarn=false -p:CppCompilerAndLinker="${LINKER:-gcc}"
check 'Native AOT' ../aot/example
