# shellcheck shell=sh
# Makes $folder, in which projects get the library's packages from the directory $1, and changes to it.

packages=$(cd "$1" && pwd)
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
trap 'exit 1' INT TERM

# An empty cache cannot supply an earlier build of our packages. The user's cache still supplies all others.
mkdir "$folder/others"
for cached in "${NUGET_PACKAGES:-$HOME/.nuget/packages}"/*; do
    case ${cached##*/} in
    serf.native* | '*') ;;
    *) ln -s "$cached" "$folder/others/" ;;
    esac
done
export NUGET_PACKAGES="$folder/cache" NUGET_FALLBACK_PACKAGES="$folder/others"

cd "$folder" || exit 1
cat >nuget.config <<END
<configuration><packageSources><add key="serf" value="$packages" /></packageSources></configuration>
END
