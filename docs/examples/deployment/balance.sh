# Deploys the configuration of nginx, and any certificate, to the load balancers. Further flags go to serf deploy.
set -eu
version=${1:?usage: balance.sh VERSION [FLAG...]}
shift
. "$(dirname "$0")/common.sh"

add "$here"/balancer/*
if [ -n "$CERTIFICATE" ]; then cat "$CERTIFICATE" > "$files/$NAME.pem"; fi
send deploy -tag=role=lb -batch=1 -auto-rollback -spare-copies=false \
    -check='sh check.sh' -check-timeout="$CHECK_TIMEOUT" "$@" "${PREFIX}balancer" "$version"
