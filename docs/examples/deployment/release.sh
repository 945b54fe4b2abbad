# Migrates the database, and deploys the code. Further flags go to serf deploy.
set -eu
version=${1:?usage: release.sh VERSION [FLAG...]}
shift
. "$(dirname "$0")/common.sh"

# With these options of GNU tar, which macOS calls gtar, the same files always give the same archive.
# Otherwise a repeated CI job would count as a new version, and a rollback would return to the same commit.
tar=$(command -v gtar || command -v tar)
"$tar" -czf "$files/app.tar.gz" --format=gnu --sort=name --mtime=2000-01-01T00:00Z \
    --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX,a-s --exclude=.git -C "$BUILD" .

# With spare copies on other servers, you can replace all web servers at once. Keep secrets out of the build.
add "$here"/app/*
send deploy -tag="role=$ROLE" -batch="$BATCH" -pause="${PAUSE_SECONDS}s" -auto-rollback -before='sh migrate.sh' \
    -spare-copies -check='sh check.sh' -check-timeout="$CHECK_TIMEOUT" "$@" "${PREFIX}app" "$version"
