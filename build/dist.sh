#!/bin/sh
# dist.sh VERSION: builds all packages for both architectures into out/dist: archive, Debian package and .NET tool, plus
# each bare executable with its licenses and SBOM, the client for macOS and Windows, the library's packages and SHA256SUMS.
set -eu

version=$1
cd "$(dirname "$0")/.."
dist=out/dist
host=$PROCESSOR
other=arm64
[ "$host" = x64 ] || other=x64
tool="-p:ToolVersion=$version --nologo -v quiet -o $dist"
# Use each architecture's default linker.
unset LINKER

rm -rf "$dist"
mkdir -p "$dist"
for processor in $other $host; do
    make --no-print-directory ARCH="$processor" aot texts
    # Named as `uname -m` prints it, so that one command can serve both.
    case $processor in
    x64) executable=$dist/serf-x86_64 ;;
    arm64) executable=$dist/serf-aarch64 ;;
    esac
    cp out/serf "$executable"
    cp out/texts/LICENSES "$executable.LICENSES.txt"
    sh build/archive.sh out "$dist" "$version" "$processor"
    sh build/deb.sh out "$dist" "$version" "$processor"
    sh build/sbom.sh "$version" out/texts/components >"$dist/serf-native-$version-linux-$processor.cdx.json"
    # shellcheck disable=SC2086
    make --no-print-directory ARCH="$processor" PACK="$tool" tool-package
done
sh build/client.sh "$version" "$dist"
make --no-print-directory packages
cp out/packages/*.nupkg "$dist"
(cd "$dist" && sha256sum ./* | sed 's: \./: :' >SHA256SUMS)
ls -l "$dist"
