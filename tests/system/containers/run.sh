#!/bin/sh
# run.sh PROGRAM [TEST...]: runs scenario.py with a podman of its own; see tests/README.md#containers.
set -eu

export PATH="$PATH:/usr/sbin:/sbin"
here=$(dirname "$(realpath "$0")")

if [ "${1:-}" != --inside ]; then
    debian='' conda=''
    for tool in podman runc catatonit iptables openssl ip:iproute2 busybox:busybox-static; do
        command -v "${tool%:*}" >/dev/null || debian="$debian ${tool#*:}"
    done
    for tool in netavark aardvark-dns; do
        [ -x "/usr/lib/podman/$tool" ] || [ -x "/usr/libexec/podman/$tool" ] || debian="$debian $tool"
    done
    python3 -c 'import yaml' 2>/dev/null || debian="$debian python3-yaml"
    for tool in docker-compose etcd kube-apiserver:kubernetes-server kubectl:kubernetes-client; do
        command -v "${tool%:*}" >/dev/null || conda="$conda ${tool#*:}"
    done
    [ -z "$debian" ] || echo "Missing Debian packages:$debian" >&2
    [ -z "$conda" ] || echo "Missing on PATH, from these conda-forge packages:$conda" >&2
    [ "$(id -u)" = 0 ] || echo "The container tests need root." >&2
    [ -z "$debian$conda" ] && [ "$(id -u)" = 0 ] || exit 1
    # Nothing in these namespaces can reach a network, and all processes end with the test.
    exec unshare --net --mount --pid --fork --kill-child --mount-proc catatonit -- sh "$0" --inside "$@"
fi
shift

ip link set lo up
# The bridge of podman 4 changes its MAC address as containers come and go. Unless it announces that, the others
# cannot reach its name server for half a minute.
echo 1 >/proc/sys/net/ipv4/conf/all/arp_notify
for directory in /run /dev/shm /var/lib/containers; do
    mkdir -p $directory
    mount -t tmpfs -o mode=755 none $directory
done
mkdir -p /run/test/docker
echo "{}" >/run/test/docker/config.json
# Containers would inherit this machine's name server, and wait for it. scenario.py answers at this address.
ip address add 192.0.2.53/32 dev lo
echo "nameserver 192.0.2.53" >/run/test/resolv.conf
if [ -e /etc/resolv.conf ] || [ ! -L /etc/resolv.conf ]; then
    mount --bind /run/test/resolv.conf /etc/resolv.conf
else
    # A link into /run, whose target the mount above has hidden.
    install -D /run/test/resolv.conf "$(realpath -m /etc/resolv.conf)"
fi
export HOME=/run/test CONTAINERS_CONF=/run/test/containers.conf CONTAINERS_STORAGE_CONF=/run/test/storage.conf
export DOCKER_HOST=unix:///run/test/podman.sock DOCKER_CONFIG=/run/test/docker KUBECONFIG=/run/test/kubeconfig
unset CONTAINER_HOST CONTAINER_CONNECTION DOCKER_CONTEXT
# runc, because crun refuses hybrid cgroups.
cat >$CONTAINERS_CONF <<END
[containers]
default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
http_proxy = false
log_driver = "k8s-file"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
[network]
network_backend = "netavark"
network_config_dir = "/run/test/networks"
END
cat >$CONTAINERS_STORAGE_CONF <<END
[storage]
driver = "vfs"
graphroot = "/run/test/storage"
runroot = "/run/test/run"
END
export PYTHONPATH="$here/.."
exec python3 -B -u "$here/scenario.py" "$@"
