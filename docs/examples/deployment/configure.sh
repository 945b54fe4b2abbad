# Deploys a file like myapp.env.example, and restarts the application. Further flags go to serf deploy.
set -eu
secrets=${2:?usage: configure.sh VERSION FILE [FLAG...]}
version=$1
shift 2
. "$(dirname "$0")/common.sh"

cat "$secrets" > "$files/secrets.env"
require_text "$files/secrets.env" "$secrets"

# sh could run a part of any other line as a command, and its error would put the secret into Serf's history.
line=$(grep -nvE "^(#.*|[A-Za-z_][A-Za-z0-9_]*=('[^']*'|[A-Za-z0-9_./:@-]*))?\$" "$files/secrets.env" | sed 's/:.*//; q')
if [ -n "$line" ]; then
    echo "Line $line of $secrets must have the form NAME='value', without a single quote in the value" >&2
    exit 1
fi

# With a queue, the servers restart their agents too.
if [ -n "${QUEUE:-}" ]; then set -- -restart "$@"; fi

add "$here"/config/* "$here/app/check.sh"
send deploy -tag="role=$ROLE" -batch="$BATCH" -pause="${PAUSE_SECONDS}s" -auto-rollback -spare-copies=false \
    -check="[ ! -e /srv/$NAME ] || sh check.sh" -check-timeout="$CHECK_TIMEOUT" "$@" "${PREFIX}config" "$version"
