# Sends the application a request as nginx would. If that fails, it prints enough of the journal for a stack trace.
set -u
. ./settings.sh

error=$(curl -fsS --max-time 5 -o /dev/null -H "Host: $DOMAIN" -H "X-Forwarded-Proto: http${CERTIFICATE:+s}" \
    "localhost:$PORT$CHECK_PATH" 2>&1) && exit
journalctl -u "$NAME" -n 100 -o cat
echo "$error"
exit 1
