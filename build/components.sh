#!/bin/sh
# components.sh PROCESSOR: lists the libraries that the last build linked into the program, one per line: name, version,
# package URL, license. LINKER is the C compiler. `make` runs it only when the program is linked with the current archives.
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

# system_library NAME VERSION ARCHIVE LICENSE: a distribution fixes a library without raising its version, so the URL
# names the Debian package of the linked archive, if there is one.
system_library() {
    if archive=$(echo "$linked" | grep "/$3\$") &&
        owner=$(dpkg-query --search "$archive" 2>/dev/null); then
        vendor=$(sed -n 's/^ID=//p' /etc/os-release | tr -d '"')
        url=pkg:deb/$vendor/$(dpkg-query --show -f '${source:Package}@${source:Version}' "${owner%%: *}" | sed 's/+/%2B/g')?arch=source
    else
        url=pkg:generic/$(echo "$1" | tr '[:upper:]' '[:lower:]')@$2
    fi
    echo "$1 $2 $url $4"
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
linked=$(sh build/linked-files.sh)
if echo "$linked" | grep -qx '/usr/[^/]*-linux-gnu/lib/libc\.a'; then
    echo "Warning: the cross compiler's C library gets no security updates. Install libc6-dev for the program's architecture." >&2
fi
system_library OpenSSL "$(macro '<openssl/opensslv.h>' OPENSSL_FULL_VERSION_STR)" libcrypto.a Apache-2.0
system_library libsodium "$(macro '<sodium/version.h>' SODIUM_VERSION_STRING)" libsodium.a ISC
system_library glibc "$(macro '<gnu/libc-version.h>' '__GLIBC__.__GLIBC_MINOR__')" libc.a LGPL-2.1-or-later
