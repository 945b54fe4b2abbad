# Migrates the database with a temporary copy of the new code, while the old code keeps serving.
set -eu
. ./settings.sh

if [ -e "/etc/$NAME.frozen" ]; then
    echo "Releases are frozen while /etc/$NAME.frozen exists" >&2
    exit 1
fi

code=$(mktemp -d "/srv/$NAME.XXXXXX")
trap 'rm -rf "$code"' EXIT
trap 'exit 1' HUP INT TERM
sh unpack.sh "$code"
if [ -n "${QUEUE:-}" ] && ! grep -qF "/v1/event/$QUEUE'" "/etc/$NAME.env"; then
    echo "This server has no configuration for the queue $QUEUE. Run configure.sh first" >&2
    exit 1
fi
cd "$code"
"/usr/local/bin/$NAME-run" sh -ec "$MIGRATE"
