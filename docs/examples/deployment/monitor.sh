# Replaces the configuration of Prometheus on one server, and that of Alertmanager with a file like
# alertmanager.yml.example. First copy Serf's serf-alerts.yml into the directory alerts.
set -eu
receivers=${2:?usage: monitor.sh SERVER FILE}
server=$1
. "$(dirname "$0")/common.sh"

add "$here"/alerts/*
cat "$receivers" > "$files/alertmanager.yml"
send run -n -node="$server"
