# Sourced by install.sh. The worker is a persistent handler. It has a file of its own, so your other handlers stay.
worker_file=/etc/serf/$NAME-worker.json
# Each process of the worker holds a shared lock on this file.
worker_lock=/var/lib/serf/$NAME-worker.lock

reload_agent() {
    # 2 means that the handlers are in effect, and some other setting waits for a restart.
    serf reload > /dev/null || [ $? = 2 ]
}

# prepare_worker DIRECTORY: adds the command to the new code, and tests the configuration before the agent gets it.
prepare_worker() {
    printf '%s\n' 'set -e' "cd /srv/$NAME" "exec env $WORKER" > "$1/.worker"
    handler="flock --shared --close $worker_lock /usr/local/bin/$NAME-run sh /srv/$NAME/.worker"
    printf '{ "event_workers": ["one:%s,%s=%s"] }\n' "$QUEUE" "$WORKER_OPTIONS" "$handler" > worker.json
    serf agent -check -bind=127.0.0.1 -event-store=events -config-file=worker.json > /dev/null
}

# Returns when the running jobs have ended, so that no job sees its code change. Further jobs go to other servers, or wait.
stop_worker() {
    [ -e "$worker_file" ] || [ -e "$worker_lock" ] || return 0
    rm -f "$worker_file"
    reload_agent
    flock "$worker_lock" rm "$worker_lock"
}

start_worker() {
    # The agent would not start with half a file.
    install -m 644 worker.json "$worker_file.new"
    sync "$worker_file.new"
    mv "$worker_file.new" "$worker_file"
    reload_agent
}
