# Turns the setting JOB into a script, and installs the crontab that runs it.
set -eu
. ./settings.sh

printf '%s\n' '#!/bin/sh' 'set -e' "cd /srv/$NAME" "$JOB" > job
install job "/usr/local/bin/$NAME-job"
install -m 644 crontab "/etc/cron.d/$NAME"
