#!/bin/sh
# isolated.sh COMMAND...: runs a command in its own network and PID namespaces. It cannot reach other agents, and all of
# its child processes end when it does. If namespaces are not permitted, the command runs without isolation.
set -eu

export PATH="$PATH:/usr/sbin:/sbin"
spaces="--net --pid --fork --kill-child --mount-proc"
for user in "" "--map-root-user"; do
    # Unquoted on purpose, for word splitting.
    if unshare $user $spaces ip link set lo up 2>/dev/null; then
        exec unshare $user $spaces sh -c 'ip link set lo up && SERF_COMPARE_ISOLATED=1 exec "$@"' sh "$@"
    fi
done

echo "isolated.sh: no namespaces are permitted here, so the agents use the loopback of this machine" >&2
exec "$@"
