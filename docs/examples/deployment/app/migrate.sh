# Migrates the database with a temporary copy of the new code, while the old code keeps serving.
set -eu
. ./settings.sh

code=$(mktemp -d "/srv/$NAME.XXXXXX")
trap 'rm -rf "$code"' EXIT
trap 'exit 1' HUP INT TERM
sh unpack.sh "$code"
cd "$code"
"/usr/local/bin/$NAME-run" sh -ec "$MIGRATE"
