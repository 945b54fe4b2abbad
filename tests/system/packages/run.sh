#!/bin/sh
# run.sh DIRECTORY VERSION: installs the library's packages into a new project outside the repository, and runs
# the first example of docs/library.md under the JIT and with native AOT. Any warning is a failure.
set -eu

version=$2
root=$(cd "$(dirname "$0")/../../.." && pwd)
page=$root/docs/library.md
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
}

dotnet new console -o example --no-restore --no-update-check >/dev/null
cd example
for package in Cluster Hosting Testing; do
    dotnet add package "Serf.Native.$package" --version "$version" --no-restore >/dev/null
done
block csharp >Program.cs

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
