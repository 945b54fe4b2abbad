#!/bin/sh
# Fails if a NuGet package of the solution has a known vulnerability, or if NuGet has no advisories.
set -eu

cd "$(dirname "$0")/.."

# NuGet says nothing if its sources have no advisories, so a package with a known one is restored first. It is not run.
mkdir -p artifacts
probe=$(mktemp -d artifacts/audit.XXXXXX)
trap 'rm -rf "$probe"' EXIT
trap 'exit 1' INT TERM
cat >"$probe/Probe.csproj" <<'END'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup><TargetFramework>net10.0</TargetFramework></PropertyGroup>
  <ItemGroup><PackageReference Include="Newtonsoft.Json" Version="12.0.3" /></ItemGroup>
</Project>
END
dotnet restore "$probe" --nologo -p:NuGetAudit=true -p:ImportDirectoryBuildProps=false \
    -p:ImportDirectoryBuildTargets=false -p:ImportDirectoryPackagesProps=false >"$probe/log" 2>&1 || :
if ! grep -q GHSA-5crp-9r3c-p9vr "$probe/log"; then
    cat "$probe/log" >&2
    echo "Cannot audit: NuGet does not report a package that is known to be vulnerable." >&2
    echo "Add a source with advisories to <auditSources> in your NuGet.Config." >&2
    exit 1
fi

dotnet restore Serf.Native.sln --force -p:NuGetAudit=true -p:NuGetAuditMode=all -p:WarningsNotAsErrors=
