# Replaces the configuration of Prometheus on one server. First copy Serf's serf-alerts.yml into the directory alerts.
set -eu
server=${1:?usage: monitor.sh SERVER}
. "$(dirname "$0")/common.sh"

add "$here"/alerts/*
send run -n -node="$server"
