#!/bin/sh
# client.sh VERSION TO [RUNTIME...]: builds the portable client into the directory TO: an archive for each runtime, which
# needs no .NET. The runtime `any` stands for the .NET tool: its portable package, and the one that selects among all.
set -eu

version=$1
mkdir -p "$2"
to=$(realpath "$2")
shift 2
[ $# -gt 0 ] || set -- any osx-arm64 osx-x64 win-x64
cd "$(dirname "$0")/.."
tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT
options="-c Release --artifacts-path artifacts/client --nologo -v quiet -p:ProgramVersion=$version"

# component NAME VERSION LICENSE
component() {
    echo "$1 $2 pkg:nuget/$1@$2 $3"
}

# licenses RUNTIME: prints those of the packages that were last restored. Only an archive contains the runtime.
licenses() {
    assets=artifacts/client/obj/Serf.Portable/project.assets.json
    {
        for package in K4os.Compression.LZ4:MIT Microsoft.Extensions.ObjectPool:MIT System.IO.Hashing:MIT libsodium:ISC; do
            component "${package%:*}" "$(sed -n "s:^ *\"${package%:*}/\([^\"]*\)\".*:\1:p" $assets | head -n 1)" "${package#*:}"
        done
        if [ "$1" != any ]; then
            package=Microsoft.NETCore.App.Runtime.$1
            component "$package" "$(sed -n "/\"name\": \"$package\"/ { n; s/.*\[\([^,]*\),.*/\1/p; }" $assets)" MIT
        fi
    } >"$tree/components"
    sh build/licenses.sh "$tree/components" $assets
}

# archive RUNTIME
archive() {
    name=serf-native-$version-$1
    # shellcheck disable=SC2086
    dotnet publish src/Serf.Portable $options -r "$1" -o "$tree/$name" --self-contained \
        -p:PublishTrimmed=true -p:PublishSingleFile=true
    cp -r LICENSE README.md SECURITY.md docs "$tree/$name"
    licenses "$1" >"$tree/$name/LICENSES"
    chmod -R u=rwX,go=rX "$tree/$name"
    case $1 in
    win-*)
        file=$to/$name.zip
        rm -f "$file"
        find "$tree/$name" -exec touch -d "@$SOURCE_DATE_EPOCH" {} +
        (cd "$tree" && find "$name" | LC_ALL=C sort | TZ=UTC zip -qX "$file" -@)
        ;;
    *)
        file=$to/$name.tar.gz
        tar --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" -C "$tree" -c "$name" |
            gzip -9n >"$file"
        ;;
    esac
    echo "$file: $(wc -c <"$file") bytes"
}

for runtime; do
    if [ "$runtime" = any ]; then
        dotnet restore src/Serf.Portable --artifacts-path artifacts/client --nologo -v quiet
        licenses any >"$tree/LICENSES"
        # shellcheck disable=SC2086
        dotnet pack src/Serf.Portable $options -r any -p:ToolVersion="$version" -p:ToolLicenses="$tree/LICENSES" -o "$to"
        # shellcheck disable=SC2086
        dotnet pack src/Serf $options -p:ToolVersion="$version" -o "$to"
    else
        archive "$runtime"
    fi
done
