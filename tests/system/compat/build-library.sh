#!/bin/sh
# build-library.sh DIRECTORY: builds the library's tests in the checkout of a release that build.sh has made. They are
# compiled against the libraries of that release, like an application. Each run replaces those with today's.
set -eu

cd "$1"

# The tests start today's program, so the release's own need not be compiled.
cat >artifacts/without-program.targets <<'END'
<Project><ItemGroup><ProjectReference Remove="../../src/Serf/Serf.csproj" /></ItemGroup></Project>
END

# Some tests use internal types of the core as tools, and today's core may have moved those. Under another name, the
# release's core stays beside today's, and only the tests use it.
cat >artifacts/own-core.props <<'END'
<Project><PropertyGroup Condition="'$(MSBuildProjectName)' == 'Serf.Core'">
  <AssemblyName>Serf.Core.Released</AssemblyName>
</PropertyGroup></Project>
END
dotnet build tests/Serf.Library.Tests --nologo -v quiet -p:NuGetAudit=false \
    -p:CustomBeforeDirectoryBuildProps="$PWD/artifacts/own-core.props" \
    -p:CustomAfterDirectoryBuildTargets="$PWD/artifacts/without-program.targets"
