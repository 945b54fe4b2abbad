# Sends the application a request as nginx would. If that fails, it prints enough of the journal for a stack trace.
set -eu
. ./settings.sh

fail() {
    journalctl -u "$NAME" -n 100 -o cat || true
    echo "$1"
    exit 1
}

error=$(curl -fsS --max-time 5 -o /dev/null -H "Host: $DOMAIN" -H "X-Forwarded-Proto: http${CERTIFICATE:+s}" \
    "localhost:$PORT$CHECK_PATH" 2>&1) || fail "$error"

systemctl is-active --quiet "$NAME" || fail "$NAME is not running. Does another process hold port $PORT?"

# The uptime counts from the first good answer. systemd gives each start of the application a new ID.
start=$(systemctl show -P InvocationID "$NAME")
record=/run/$NAME.answered
recorded_start='' since=0
if [ -s "$record" ]; then read -r recorded_start since < "$record"; fi
if [ "$recorded_start" != "$start" ]; then
    since=$(date +%s)
    echo "$start $since" > "$record"
fi
if [ $(($(date +%s) - since)) -lt "${UPTIME_SECONDS:=10}" ]; then
    fail "$NAME has not yet answered for $UPTIME_SECONDS seconds. If that lasts, it crashes, or CHECK_TIMEOUT is too short"
fi

# The agent starts the worker only for a job, so start one here without any. It may exit, or wait until the timeout.
if [ -e "/srv/$NAME/.worker" ]; then
    timeout 5 "/usr/local/bin/$NAME-run" sh "/srv/$NAME/.worker" < /dev/null || [ $? = 124 ]
fi
