#!/bin/sh
# order.sh DIRECTORY: finds the functions that agents and commands usually call, and writes them to build/order.txt in
# order of first call. DIRECTORY contains the program with symbols. Run it through `make order`.
# The compiler places these functions together, so an agent keeps a third less of the program in memory. The functions
# of an idle agent come first, because it wakes up only briefly and with cold CPU caches. A function that is missing
# from the list costs a little memory. check-order.sh detects a stale list.
set -eu

directory=$1
serf=$directory/serf
gcc -O2 -Wall -o "$directory/calls" build/calls.c
objdump -t -j __managedcode "$serf" | awk '$NF != "__managedcode" && /^[0-9a-f]+ / { print $1, $NF }' | sort -u >"$directory/names"
cut -d' ' -f1 "$directory/names" | sort -u >"$directory/addresses"

# calls LIST WAIT SECONDS ARGUMENTS...: lists the functions called during SECONDS, after a delay of WAIT
calls() {
    list=$1
    wait=$2
    seconds=$3
    shift 3
    "$directory/calls" "$directory/addresses" "$wait" "$seconds" "$serf" "$@" >"$directory/calls.$list"
}

# agent NUMBER FLAGS...: the arguments of an agent
agent() {
    number=$1
    shift
    echo "agent -node=n$number -bind=127.0.0.$number:17946 -rpc-addr=127.0.0.$number:17373 -log-level=err $*"
}

# The agents have default stores, which must not be the developer's.
STATE_DIRECTORY=$(mktemp -d)
export STATE_DIRECTORY

"$serf" $(agent 1) >"$directory/log" &
first=$!
"$serf" $(agent 2 -retry-join=127.0.0.1:17946) >"$directory/log" &
second=$!
home=$(mktemp -d)
trap 'kill $first $second; wait $first $second || :; rm -rf "$home" "$STATE_DIRECTORY"' EXIT
"$serf" init "-dir=$home" -node=n7 -bind=127.0.0.7:17946 >"$directory/log" 2>&1
sleep 1
echo "[\"$("$serf" keygen)\"]" >"$directory/keyring"
rm -f "$directory/snapshot"

# An agent unmaps its program a second after the start. Each function that it calls from then on brings back 64 kB. The
# loops of its threads have been entered by then, so no call shows them.
awk '$2 ~ /_(NodeLoop__Run|HandlerLoop__Run|AgentLifecycle__Take)$/ { print $1 }' "$directory/names" >"$directory/calls.loops"
calls alone 0.5 100 $(agent 6) &
alone=$!
calls stored 0.5 100 agent "-config-dir=$home" &
stored=$!

# Ten idle seconds, then an event from another agent and an event from this agent.
calls 0 10 16 $(agent 5 -join=127.0.0.1:17946) &
rest=$!
sleep 20
"$serf" event -rpc-addr=127.0.0.1:17373 deploy now >"$directory/log"
sleep 2
"$serf" event -rpc-addr=127.0.0.5:17373 deploy again >"$directory/log"
wait $rest

# Long enough for a state exchange, and for memory to be released after many events.
calls 1 0 80 $(agent 3 -join=127.0.0.1:17946 -event-handler=/bin/true) &
plain=$!
calls 2 0 20 $(agent 4 "-keyring-file=$directory/keyring" "-snapshot=$directory/snapshot") &
secret=$!
sleep 8
for address in 127.0.0.3:17373 127.0.0.4:17373; do
    "$serf" event -rpc-addr=$address deploy now >"$directory/log"
    "$serf" query -rpc-addr=$address -timeout=1s uptime >"$directory/log" 2>&1
done

payload=$(printf '%0400d' 0)
count=0

# On a busy machine, all events would take longer than the agent lives.
end=$(($(date +%s) + 45))
while [ $count -lt 3000 ] && [ "$(date +%s)" -lt $end ]; do
    "$serf" event -rpc-addr=127.0.0.3:17373 -coalesce=false load "$payload"
    count=$((count + 1))
done >"$directory/log"

calls 3 0 5 members -rpc-addr=127.0.0.3:17373
calls 4 0 5 event -rpc-addr=127.0.0.3:17373 deploy again
wait $alone $stored $plain $secret
for list in loops alone stored 0 1 2 3 4; do
    [ -s "$directory/calls.$list" ] || { echo "order.sh: no calls were seen, and build/order.txt stays as it is" >&2; exit 1; }
done

awk 'NR == FNR { names[$1] = names[$1] $2 "\n"; next } !seen[$1]++ { printf "%s", names[$1] }' \
    "$directory/names" "$directory/calls.loops" "$directory/calls.alone" "$directory/calls.stored" \
    "$directory"/calls.[0-4] >build/order.txt
wc -l build/order.txt
