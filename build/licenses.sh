#!/bin/sh
# licenses.sh COMPONENTS ASSETS: prints the complete licenses and notices of the program and its libraries. The file
# COMPONENTS has the format of build/components.sh, and ASSETS is the project.assets.json of the build.
set -eu

components=$1
packages=$(sed -n 's/^ *"packagesPath": "\(.*\)",$/\1/p' "$2")
root=$(dirname "$0")/..
printed=

# section TITLE FILE: prints the file, unless another library has brought the same text.
section() {
    text=$(tr -d '\r' <"$2")
    sum=$(printf %s "$text" | cksum)
    case $printed in
    *"[$sum]"*) return ;;
    esac
    printed="${printed}[$sum]"
    printf '\n%s\n%s\n\n%s\n' "$1" "$(echo "$1" | sed 's/./=/g')" "$text"
}

# nuget_notices NAME VERSION
nuget_notices() {
    directory=$packages/$(echo "$1/$2" | tr '[:upper:]' '[:lower:]')
    if [ ! -f "$directory/.nupkg.metadata" ]; then
        echo "Cannot read the notices of $1: there is no package in $directory." >&2
        exit 1
    fi
    for file in "$directory"/LICENSE* "$directory"/*NOTICE*; do
        [ ! -f "$file" ] || section "$1: ${file##*/}" "$file"
    done
}

awk -v components="$components" '
    $0 == "@COMPONENTS@" {
        while ((getline line <components) > 0) {
            split(line, part, " ")
            printf "  %s %s (%s)\n    %s\n", part[1], part[2], part[4], part[3]
        }
        next
    }
    { print }' "$root/dist/licenses"
section 'Serf.Native: MPL-2.0' "$root/LICENSE"

while read -r name version url _; do
    case $name in
    OpenSSL) notices='OpenSSL.copyright Apache-2.0' ;;
    libsodium) notices='libsodium.copyright CC0-1.0' ;;
    glibc) notices='relinking glibc.copyright LGPL-2.1' ;;
    *) notices= ;;
    esac
    for notice in $notices; do
        section "$name: $notice" "$root/dist/notices/$notice"
    done
    case $url in
    pkg:nuget/*) nuget_notices "$name" "$version" ;;
    esac
done <"$components"
