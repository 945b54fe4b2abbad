# Turns the setting JOB into a script, and installs the crontab that runs it.
set -eu
. ./settings.sh

if [ ! -e "/etc/$NAME.env" ]; then
    echo "This server has no configuration for $NAME. Run configure.sh first" >&2
    exit 1
fi

printf '%s\n' '#!/bin/sh' 'set -e' "cd /srv/$NAME" "$JOB" > job
sh -n job
install job "/usr/local/bin/$NAME-job"
install -m 644 crontab "/etc/cron.d/$NAME"
