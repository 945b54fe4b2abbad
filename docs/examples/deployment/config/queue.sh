# Lets the application send jobs over HTTP. Unlike the agent's socket, that port gives no access to the cluster's key.
# The agent restarts when this deploy's command has ended, which opens the port, and gives the worker the new secrets.
set -eu
. ./settings.sh

serf init -allow-unsigned="$QUEUE"

if ! serf agent -check -config-dir=/etc/serf | grep -q '"http_addr": "[^"]'; then
    serf init -http-addr=127.0.0.1:7374
elif curl -fsS --max-time 5 -o /dev/null http://127.0.0.1:7374/healthz; then
    # The restart would wait for running jobs too, but that time would count against CHECK_TIMEOUT.
    serf queue -drain -wait=1h || echo 'Restarting the agent although it still has jobs' >&2
else
    echo "The application cannot send jobs. Set the agent's http_addr to 127.0.0.1:7374 or 0.0.0.0:7374" >&2
    exit 1
fi
systemctl --no-block restart serf
