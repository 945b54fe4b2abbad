#!/bin/sh
# run.sh SERF PACKAGES VERSION JOBS: builds Program.cs as a new project outside the repository, from the library's
# packages, and runs scenario.py with it. See tests/README.md.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
repository=$here/../../..
serf=$(realpath "$1")
packages=$(realpath "$2")
discovery=$(sed -n 's/.*"Microsoft.Extensions.ServiceDiscovery" Version="\([^"]*\)".*/\1/p' "$repository/Directory.Packages.props")
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
trap 'exit 1' INT TERM

# An empty cache cannot supply an earlier build of our packages. The user's cache still supplies all others.
mkdir "$folder/others" "$folder/web"
for cached in "${NUGET_PACKAGES:-$HOME/.nuget/packages}"/*; do
    case ${cached##*/} in
    serf.native* | '*') ;;
    *) ln -s "$cached" "$folder/others/" ;;
    esac
done
export NUGET_PACKAGES="$folder/cache" NUGET_FALLBACK_PACKAGES="$folder/others"

cp "$here/Program.cs" "$folder/web/"
cat >"$folder/web/nuget.config" <<END
<configuration><packageSources><add key="serf" value="$packages" /></packageSources></configuration>
END
cat >"$folder/web/web.csproj" <<END
<Project Sdk="Microsoft.NET.Sdk.Web">
  <PropertyGroup>
    <TargetFramework>net10.0</TargetFramework>
    <Nullable>enable</Nullable>
    <ImplicitUsings>enable</ImplicitUsings>
    <InvariantGlobalization>true</InvariantGlobalization>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Serf.Native.Hosting" Version="$3" />
    <PackageReference Include="Microsoft.Extensions.ServiceDiscovery" Version="$discovery" />
  </ItemGroup>
</Project>
END
(cd "$folder/web" && dotnet build -o ../bin --nologo -v quiet -warnaserror -p:NuGetAudit=false)
export PYTHONPATH="$here/.."
sh "$repository/build/isolated.sh" python3 -B "$here/scenario.py" "$serf" "$folder/bin/web.dll" "$4"
