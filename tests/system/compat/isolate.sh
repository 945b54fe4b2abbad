#!/bin/sh
# isolate.sh COMMAND...: prepares the namespaces of build/isolated.sh for the released tests, and runs the command.
set -eu

address=10.200.0.1

if [ "${SERF_COMPARE_ISOLATED:-}" = 1 ]; then
    # An agent that binds to all interfaces needs a private address to advertise.
    ip link add eth0 type veth peer name cable
    ip address add $address/24 dev eth0
    ip link set cable up
    ip link set eth0 up

    # Some tests need the answer that a name does not exist. This server gives it for all names.
    dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts --address='/#/' --bind-interfaces \
        --listen-address=$address 2>/dev/null &
    settings=$(mktemp)
    echo "nameserver $address" >"$settings"
    chmod 644 "$settings"
    mount --bind "$settings" /etc/resolv.conf
    # Tests mount over this file in turn, which fails if it has been deleted. So it stays until they end.
    trap 'rm -f "$settings"' EXIT
fi

# Without exec, because the first process must reap the orphans.
"$@"
exit
