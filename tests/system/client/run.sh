#!/bin/sh
# Tests the portable client; tests/README.md describes the parts. PROGRAM is the native program, which runs the agents.
#   run.sh short PROGRAM BUILD        BUILD is the directory of the client's serf.dll
#   run.sh blackbox PROGRAM BUILD COMMAND...    runs the command with a SERF_BINARY that is the client wherever it can be
#   run.sh wine PROGRAM DIST          DIST is the directory of the release files
#   run.sh tool PROGRAM DIST RUNTIME  installs the tool as on that runtime, such as osx-arm64
set -eu

part=$1
program=$(realpath "$2")
from=$(realpath "$3")
shift 3
cd "$(dirname "$0")/../../.."
repository=$PWD
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
trap 'exit 1' INT TERM
export PYTHONPATH="$repository/tests/system" PYTHONUTF8=1 DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1
dotnet=$(realpath "$(command -v dotnet)")

scenario() {
    sh build/isolated.sh python3 -B tests/system/client/scenario.py "$program" "$@"
}

# imports LIBRARY ASSEMBLY...: the name of an imported library stands in the metadata, with a NUL byte at its end.
imports() {
    library=$1
    shift
    cat "$@" | tr '\0' '\n' | grep -aqx "$library"
}

case $part in
short)
    if ! imports sodium "$from/serf.dll" || imports libc "$from/serf.dll" "$from"/Serf.*.dll; then
        echo "FAILED: the client must import libsodium, and not the C library" >&2
        exit 1
    fi
    sh build/isolated.sh ssh-agent python3 -B tests/system/client/recorded.py "$dotnet" "$from/serf.dll"
    scenario portable "$dotnet" "$from/serf.dll"
    ;;
blackbox)
    # Some tests run it as other users.
    cp -r "$from" "$folder/client"
    cp "$program" "$folder/native"
    commands=$("$dotnet" "$from/serf.dll" -h | awk '/only on Linux/ { print $1 }' | paste -sd '|')
    cat >"$folder/serf" <<END
#!/bin/sh
case \${1:-} in
$commands) exec '$folder/native' "\$@" ;;
*) exec '$dotnet' '$folder/client/serf.dll' "\$@" ;;
esac
END
    chmod -R a+rX "$folder"
    chmod 755 "$folder/serf"
    SERF_BINARY=$folder/serf "$@"
    ;;
wine)
    unzip -q "$from"/serf-native-*-win-x64.zip -d "$folder"
    dotnet publish tests/system/client/StandIn -o artifacts/stand-in --nologo -v quiet
    export WINEPREFIX="$repository/artifacts/wine" WINEPATH="Z:$repository/artifacts/stand-in" WINEDEBUG=-all
    unset DISPLAY WAYLAND_DISPLAY
    if [ ! -e "$WINEPREFIX/ready" ]; then
        # Otherwise Wine offers to download its own .NET and its browser.
        WINEDLLOVERRIDES=mscoree,mshtml= sh build/isolated.sh sh -c 'wineboot --init && wineserver --wait'
        touch "$WINEPREFIX/ready"
    fi
    scenario windows wine "$folder"/serf-native-*/serf.exe
    ;;
tool)
    # An empty cache cannot supply an earlier build.
    (cd "$folder" && DOTNET_RUNTIME_ID=$1 NUGET_PACKAGES=$folder/cache \
        dotnet tool install Serf.Native --tool-path "$folder/bin" --source "$from")
    export DOTNET_ROOT="${dotnet%/*}"
    case $1 in
    linux-*) scenario native "$folder/bin/serf" ;;
    *) scenario portable "$dotnet" "$(find "$folder/bin" -name serf.dll)" ;;
    esac
    ;;
*)
    echo "usage: run.sh short|blackbox|wine|tool PROGRAM DIRECTORY" >&2
    exit 2
    ;;
esac
echo "client: the part '$part' has passed"
