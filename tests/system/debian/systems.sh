# Sourced by the tests here and in ../fleet: boots Debian systems with systemd as PID 1. Each has its own
# namespaces and control group, and reaches only the others. It needs root, debootstrap and a Debian mirror. Variables:
#
#   SUITE=bookworm   the Debian release
#   ROOT=            a directory that caches the base system between runs; the tests work on copies

directory=$(mktemp -d)
base=${ROOT:-$directory/base}
groups=$(findmnt -n -t cgroup2 -o TARGET | head -n 1)$(sed -n 's/^0:://p' /proc/self/cgroup)/serf-test-$$
seconds_max=60
host=
hub=

finish() {
    status=$?
    trap - EXIT INT TERM
    for file in "$directory"/*.pid; do
        [ ! -e "$file" ] || power_off "$(basename "$file" .pid)"
    done
    [ -z "$hub" ] || kill "$hub"
    [ ! -d "$groups" ] || rmdir "$groups"
    rm -rf "$directory"
    exit "$status"
}
trap finish EXIT
trap 'exit 1' INT TERM

say() {
    printf '\n# %s\n' "$*"
}

fail() {
    echo "FAILED: $host: $*" >&2
    inside 'systemctl status --no-pager serf; journalctl --no-pager -n 30 -u serf' >&2 || :
    exit 1
}

# inside COMMANDS: runs the commands on the system that $host names, and returns the exit code of the last one.
inside() {
    nsenter -t "$(cat "$directory/$host.pid")" -m -p -u -i -C -n --root --wd \
        env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive sh -c "$1"
}

check() {
    inside "$2" >"$directory/out" 2>&1 || {
        cat "$directory/out" >&2
        fail "$1"
    }
    echo "ok: $host: $1"
}

# await WHAT COMMANDS: retries the commands until they succeed.
await() {
    tries=$((seconds_max * 5))
    until inside "$2" >/dev/null 2>&1; do
        tries=$((tries - 1))
        [ "$tries" -gt 0 ] || fail "waited $seconds_max seconds: $1"
        sleep 0.2
    done
    echo "ok: $host: $1"
}

make_base() {
    # polkitd depends on the virtual package default-logind, which debootstrap cannot resolve to libpam-systemd.
    packages=adduser,init-system-helpers,systemd,systemd-sysv,libpam-systemd,dbus,procps,sudo,polkitd
    packages=$packages,openssh-server,openssh-client,curl,nginx-light,haproxy,python3
    debootstrap --variant=minbase --include=$packages "${SUITE:-bookworm}" "$base" >&2
    chroot "$base" apt-get clean
    chroot "$base" apt-get install -y -qq --no-install-recommends --download-only serf >&2
}

# create NAME: makes the files of a system in $directory/NAME.
create() {
    cp -a "$base" "$directory/$1"
    echo "$1" >"$directory/$1/etc/hostname"
    echo "127.0.0.1 localhost $1" >"$directory/$1/etc/hosts"
    : >"$directory/$1/etc/apt/sources.list"
    rm -f "$directory/$1"/etc/systemd/system/multi-user.target.wants/nginx.service \
        "$directory/$1"/etc/systemd/system/multi-user.target.wants/haproxy.service
}

# power_on NAME ADDRESS: starts a system without waiting for it. Its parent process is then $parent.
power_on() {
    mkdir -p "$groups/$1"
    sh -c 'echo $$ >"$0/cgroup.procs" && exec "$@"' "$groups/$1" \
        unshare --pid --fork --kill-child --mount --uts --ipc --cgroup --net \
        sh "$directory/boot.sh" "$directory/$1" "$2" >"$directory/$1.log" 2>&1 &
    parent=$!
    until first=$(tr -d ' ' <"/proc/$parent/task/$parent/children") && [ -n "$first" ]; do
        kill -0 "$parent" || fail "$(cat "$directory/$1.log")"
        sleep 0.1
    done
    echo "$first" >"$directory/$1.pid"
    # The hardware address stays the same across boots, or the other systems would send to the old one for a while.
    hardware=$(printf 02:00:00:00:01:%02x "${2##*.}")
    nsenter -t "$hub" -n sh -ec "ip link add p$first type veth peer name eth0 address $hardware netns $first
        ip link set p$first master hub up"
}

booted() {
    host=$1
    await 'the system is up' 'systemctl is-system-running | grep -Eq "running|degraded"'
}

# boot NAME ADDRESS: starts a system, and makes it the current one.
boot() {
    power_on "$@"
    booted "$1"
}

# halted NAME: waits until a system that is shutting down has no processes left.
halted() {
    until grep -qx 'populated 0' "$groups/$1/cgroup.events"; do sleep 0.1; done
    find "$groups/$1" -depth -type d -delete
    rm "$directory/$1.pid"
}

power_off() {
    kill -KILL "$(cat "$directory/$1.pid")" 2>/dev/null || :
    halted "$1"
}

# Mount what a container manager would mount, then boot the system.
cat >"$directory/boot.sh" <<'BOOT'
set -eu
cd "$1"
mount --make-rprivate /
mount --bind . .
cd "$1"
ip link set lo up
until ip link set eth0 up 2>/dev/null; do sleep 0.1; done
ip address add "$2/24" dev eth0
# No host answers, and no error comes back.
ip neighbour add "${2%.*}.8" lladdr 02:00:00:00:00:08 dev eth0
ip neighbour add "${2%.*}.9" lladdr 02:00:00:00:00:09 dev eth0
mount -t proc proc proc
mount -o bind,ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs tmpfs run
mount -t tmpfs tmpfs tmp
cat /proc/sys/kernel/random/uuid >run/boot_id
mount --bind run/boot_id proc/sys/kernel/random/boot_id
mount -t tmpfs -o mode=755 tmpfs dev
for device in null zero full random urandom tty; do
    touch "dev/$device"
    mount --bind "/dev/$device" "dev/$device"
done
mkdir dev/shm dev/pts
mount -t devpts -o newinstance,ptmxmode=0666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
ln -s /proc/self/fd dev/fd
exec env -i container=other PATH=/usr/sbin:/usr/bin:/sbin:/bin chroot . /lib/systemd/systemd
BOOT

[ -d "$base/var/lib/dpkg" ] || make_base
mkfifo "$directory/hub"
unshare --net sh -c 'ip link add hub up type bridge; echo $? >"$0"; exec sleep infinity' "$directory/hub" &
hub=$!
[ "$(cat "$directory/hub")" = 0 ]
