#!/bin/sh
# Starts three local agents, and shows an event, a node that catches up, a work queue and a deploy.
# The guide shows a part of the output.
# demo.sh [BINARY]
set -eu

serf=$(realpath "${1:-out/serf}")
gossip_port=17946
rpc_port=17373
nodes="1 2 3"
seconds_max=20

directory=$(mktemp -d)
cd "$directory"

finish() {
    status=$?
    trap - EXIT INT TERM
    for n in $nodes; do
        [ ! -e "web$n.pid" ] || kill -KILL "$(cat "web$n.pid")" 2>/dev/null || :
    done
    wait 2>/dev/null || :
    rm -rf "$directory"
    exit "$status"
}
trap finish EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

say() {
    printf '\n# %s\n' "$*"
}

show() {
    printf '$ serf %s\n' "$*"
    "$serf" "$@" 2>&1 || fail "serf $1 exited with code $?"
}

fail() {
    echo "The demo failed: $*" >&2
    for n in $nodes; do
        echo "--- output of web$n" >&2
        tail -n 20 "web$n.log" >&2 || :
    done
    exit 1
}

# await WHAT COMMAND...: retries the command until it succeeds, for up to seconds_max seconds.
await() {
    what=$1
    shift
    tries=$((seconds_max * 10))
    until "$@" >/dev/null 2>&1; do
        tries=$((tries - 1))
        [ "$tries" -gt 0 ] || fail "waited $seconds_max seconds for $what"
        sleep 0.1
    done
}

show_file() {
    echo "\$ cat $1"
    cat "$1"
}

# start NUMBER FLAG...
start() {
    node=web$1
    address=127.0.0.$1
    shift
    set -- agent -config-file=serf.json -node="$node" -bind="$address:$gossip_port" -rpc-addr="$address:$rpc_port" \
        -event-store="$node" "$@"
    echo "\$ serf $* &"
    : >"$node.log"
    "$serf" "$@" >>"$node.log" 2>&1 &
    echo $! >"$node.pid"
    await "$node to start" grep -q 'Log data will now stream' "$node.log"
}

is_failed() {
    "$serf" members -status=failed | grep -q "$1"
}

# has_lines FILE COUNT
has_lines() {
    [ "$(wc -l <"$1")" -eq "$2" ]
}

export SERF_SIGN=me.key SERF_RPC_ADDR="127.0.0.1:$rpc_port"
key=$("$serf" keygen -sign=me.key)
cat >serf.json <<END
{
  "event_handlers": [
    "user:backup=sh backup.sh",
    "one:queue=echo \$SERF_SELF_NAME took \$(cat) >> jobs.txt"
  ],
  "run_signers": ["me:$key"]
}
END
cat >backup.sh <<'END'
echo "saved $(cat)" | tee -a "$SERF_SELF_NAME.txt"
END
cat >deploy.sh <<'END'
echo "installed $SERF_DEPLOY_VERSION"
END

say "Start three agents. Their handlers are shell commands, which get an event's payload on stdin."
show_file serf.json
show_file backup.sh
start 1
start 2 -join="127.0.0.1:$gossip_port"
start 3 -join="127.0.0.1:$gossip_port"
show wait -alive=3 -timeout="${seconds_max}s"

say "Send an event. Every node runs its handler, and reports the result."
show event -wait backup logs

say "Kill web3, and send an event while it is down. When it is back, it catches up."
pid=$(cat web3.pid)
echo "\$ kill -KILL $pid"
kill -KILL "$pid"
wait "$pid" 2>/dev/null || :
rm web3.pid
await "web3 to be listed as failed" is_failed web3
show members -status=failed
show event backup mail
start 3 -join="127.0.0.1:$gossip_port"
await "web3 to catch up" grep -q mail web3.txt
show_file web3.txt

say "A one: handler makes the nodes workers of a queue. Only one of them takes each item."
for item in item item2 item3; do
    show event -coalesce=false queue "$item"
done
await "each item to run once" has_lines jobs.txt 3
show_file jobs.txt

say "Deploys are built on events. This one sends a script, signed with the key that run_signers lists."
show deploy -file=deploy.sh app v1 -- sh deploy.sh

say "The demo now stops its agents. To try it yourself, follow docs/tutorial.md."
