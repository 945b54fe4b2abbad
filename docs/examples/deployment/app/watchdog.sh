# Repeats the request of check.sh. After two failures in a row, this server has the tag sick.NAME until the next good answer.
# It restarts nothing, because a restart would not mend a failed database, and would end the requests that still work.
set -eu
# shellcheck source=settings.sh
. ./.settings

failures=0
# The tag outlives a power cut, so its state is unknown at first.
tagged=unknown
while true; do
    if error=$(curl -fsS --max-time 5 -o /dev/null -H "Host: $DOMAIN" -H "X-Forwarded-Proto: http${CERTIFICATE:+s}" \
        "localhost:$PORT$CHECK_PATH" 2>&1); then
        failures=0
    else
        failures=$((failures + 1))
    fi

    # While the agent is down, serf tags fails, and the next round tries again.
    if [ $failures = 0 ] && [ $tagged != no ]; then
        echo "$NAME answers"
        if serf tags -delete "sick.$NAME" > /dev/null; then tagged=no; fi
    elif [ $failures -ge 2 ] && [ $tagged != yes ]; then
        echo "$NAME is sick: $error"
        if serf tags -set "sick.$NAME=yes" > /dev/null; then tagged=yes; fi
    fi
    sleep 2
done
