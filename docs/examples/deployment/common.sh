# Sourced by the scripts in this directory: collects files in a temporary directory, and sends them to the servers.
here=$(dirname "$0")
. "$here/text.sh"
require_text "$here/settings.sh"
. "$here/settings.sh"

# The order and the modes of the files are part of a version, so they must not depend on who deploys.
LC_ALL=C
umask 077

# require SETTING EXPRESSION FORM: stops a typing slip here. A server might accept it, as cron accepts a job that never runs.
require() {
    eval "printf '%s\n' \"\$$1\"" | grep -Eqx "$2" && return
    echo "$1 in $here/settings.sh must be $3" >&2
    exit 1
}
for setting in NAME APP_USER JOB_NAME; do require $setting '[A-Za-z0-9_-]+' 'one word of letters, digits, - and _'; done
require PORT '[0-9]+' 'a whole number'
if [ -n "${UPTIME_SECONDS:-}" ]; then require UPTIME_SECONDS '[0-9]+' 'a whole number without a unit'; fi
for setting in DRAIN_SECONDS PAUSE_SECONDS; do require $setting '[0-9]+(\.[0-9]+)?' 'a number without a unit'; done
for setting in START MIGRATE JOB; do require $setting '.+' 'a command in quotes'; done
require WRITABLE '( *[^ ,/][^ ,]*)* *' "relative paths with spaces between them, such as 'storage log'"
require CHECK_PATH '/[^ ]*' 'a path that starts with /'
require DOMAIN '[A-Za-z0-9.-]+' 'one host name, such as www.example.com'
if [ -n "${WATCHDOG:-}" ]; then require WATCHDOG 'yes|no' 'yes or no'; fi
require JOB_TIME '([01][0-9]|2[0-3]):[0-5][0-9]' 'a time of the form HH:MM'
if [ -n "${QUEUE:-}" ]; then
    require QUEUE '[A-Za-z0-9][A-Za-z0-9._-]*' 'one name without *, such as myapp-jobs'
    require WORKER '.+' 'a command in quotes'
    require WORKER_OPTIONS '(,?(timeout|retries|backoff|fatal|concurrency|prefetch):[0-9][0-9a-z.-]*|,?no-repeat)+' \
        'options of a handler, such as timeout:5m,retries:10'
fi

# For a timeout in another form than 90s or 2m, only the failed check names this cause.
timeout_seconds=$(echo "$CHECK_TIMEOUT" | awk '/^[0-9]+s$/ { print $0 + 0 } /^[0-9]+m$/ { print $0 * 60 }')
if [ -n "$timeout_seconds" ] && [ "$timeout_seconds" -le "${UPTIME_SECONDS:-10}" ]; then
    echo "CHECK_TIMEOUT in $here/settings.sh must be longer than UPTIME_SECONDS" >&2
    exit 1
fi

files=$(mktemp -d)
trap 'rm -rf "$files"' EXIT
trap 'exit 1' HUP INT TERM
cat "$here/settings.sh" > "$files/settings.sh"

# add FILE...: collects the files, and fills in placeholders such as @NAME@.
add() {
    for file; do
        sed "s/@NAME@/$NAME/g; s/@APP_USER@/$APP_USER/g; s/@ROLE@/$ROLE/g; s/@PORT@/$PORT/g; s/@DOMAIN@/$DOMAIN/g
            s/@PREFIX@/$PREFIX/g; s/@PAUSE_SECONDS@/$PAUSE_SECONDS/g; s/@JOB_NAME@/$JOB_NAME/g
            s/@JOB_TIME@/$JOB_TIME/g; s/@JOB_HOUR@/${JOB_TIME%:*}/g; s/@JOB_MINUTE@/${JOB_TIME#*:}/g" \
            "$file" > "$files/${file##*/}"
    done
}

# send deploy|run ARGUMENT...: calls serf with all collected files. The servers run the install.sh among them.
send() {
    action=$1
    shift
    for file in "$files"/*; do set -- -file="$file" "$@"; done
    serf "$action" -n "$@" -- sh install.sh
}
