# Sends the application a request as nginx would. If that fails, it prints enough of the journal for a stack trace.
set -u
. ./settings.sh

fail() {
    journalctl -u "$NAME" -n 100 -o cat
    echo "$1"
    exit 1
}

error=$(curl -fsS --max-time 5 -o /dev/null -H "Host: $DOMAIN" -H "X-Forwarded-Proto: http${CERTIFICATE:+s}" \
    "localhost:$PORT$CHECK_PATH" 2>&1) || fail "$error"

started=$(date -d "$(TZ=UTC systemctl show -P ActiveEnterTimestamp "$NAME")" +%s)
[ $(($(date +%s) - started)) -ge "${UPTIME_SECONDS:=10}" ] || fail "$NAME has not stayed up for $UPTIME_SECONDS seconds"

# The agent starts the worker only for a job, so start one here without any. It may exit, or wait until the timeout.
if [ -e "/srv/$NAME/.worker" ]; then
    timeout 5 "/usr/local/bin/$NAME-run" sh "/srv/$NAME/.worker" < /dev/null || [ $? = 124 ]
fi
