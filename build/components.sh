#!/bin/sh
# components.sh PROCESSOR: lists the libraries that the last build linked into the program, one per line: name, version,
# package URL, license. LINKER is the C compiler.
set -eu

processor=$1
cd "$(dirname "$0")/.."

macro() {
    printf '#include %s\n%s\n' "$1" "$2" | "$LINKER" -E -P - | tail -n 1 | tr -d '" '
}

# license_of DIRECTORY: prints the license of a NuGet package. Some packages only specify a URL.
license_of() {
    license=$(sed -n 's:.*<license type="expression">\(.*\)</license>.*:\1:p' "$1"/*.nuspec)
    case ${license:-$1} in
    */k4os.compression.lz4/*) license=MIT ;;
    esac
    [ -n "$license" ] || {
        echo "The license of $1 is not known: add it to build/components.sh" >&2
        exit 1
    }
    echo "$license"
}

# The directory of each NuGet package whose libraries the compiler has read.
directories=$(sed -n 's:^-r\:\(.*/[^/]*/[0-9][^/]*\)/\(lib\|runtimes\)/.*:\1:p' \
    "artifacts/obj/Serf/release_linux-$processor/native/serf.ilc.rsp" | sort -u)
for directory in $directories; do
    name=$(sed -n 's:.*<id>\(.*\)</id>.*:\1:p' "$directory"/*.nuspec)
    version=$(basename "$directory")
    license=$(license_of "$directory")
    echo "$name $version pkg:nuget/$name@$version $license"
done
openssl=$(macro '<openssl/opensslv.h>' OPENSSL_FULL_VERSION_STR)
echo "OpenSSL $openssl pkg:generic/openssl@$openssl Apache-2.0"
sodium=$(macro '<sodium/version.h>' SODIUM_VERSION_STRING)
echo "libsodium $sodium pkg:generic/libsodium@$sodium ISC"
libc=$(macro '<gnu/libc-version.h>' '__GLIBC__.__GLIBC_MINOR__')
echo "glibc $libc pkg:generic/glibc@$libc LGPL-2.1-or-later"
