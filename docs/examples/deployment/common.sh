# Sourced by the scripts in this directory: collects files in a temporary directory, and sends them to the servers.
here=$(dirname "$0")
. "$here/settings.sh"

# The order and the modes of the files are part of a version, so they must not depend on who deploys.
LC_ALL=C
umask 077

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
    serf "$action" "$@" -- sh install.sh
}
