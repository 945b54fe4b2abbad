# Deploys the cron job. Further flags go to serf deploy.
set -eu
version=${1:?usage: schedule.sh VERSION [FLAG...]}
shift
. "$(dirname "$0")/common.sh"

add "$here"/cron/*
send deploy -tag="role=$ROLE" "$@" "${PREFIX}cron" "$version"
