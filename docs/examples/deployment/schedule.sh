# Deploys the cron job. Further flags go to serf deploy.
set -eu
version=${1:?usage: schedule.sh VERSION [FLAG...]}
shift
. "$(dirname "$0")/common.sh"

# cron would ignore the whole file, and say so only in its log.
case $JOB_TIME in
[01][0-9]:[0-5][0-9] | 2[0-3]:[0-5][0-9]) ;;
*) echo "JOB_TIME must have the form HH:MM, but is $JOB_TIME" >&2; exit 1 ;;
esac

add "$here"/cron/*
send deploy -tag="role=$ROLE" "$@" "${PREFIX}cron" "$version"
