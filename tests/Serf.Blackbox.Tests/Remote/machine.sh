# Sourced by SshTests, as root in the namespaces of build/isolated.sh. Makes one machine play both sides: a server with
# sshd and two agents, and the workstation of the user anna. All changes are in file systems of this mount namespace.
#
# On the server, admin may use sudo and guest may not. Only root may open the agent's socket.

[ "${SERF_COMPARE_ISOLATED:-}" = 1 ] || exit 1
set -e
exec 4<"$(command -v serf)"
for directory in /run /home /usr/local/bin; do
    mount -t tmpfs -o mode=755 none $directory
done
cp -a /etc /run/etc
mount --bind /run/etc /etc
install -m 755 /dev/fd/4 /usr/local/bin/serf
exec 4<&-
export PATH=/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin
unset SSH_AUTH_SOCK
rm -rf /etc/serf
cd /home

number=61000
for user in anna admin guest; do
    number=$((number + 1))
    sed -i "/^$user:/d" /etc/passwd /etc/shadow
    echo "$user:x:$number:$number::/home/$user:/bin/bash" >>/etc/passwd
    echo "$user:*:::::::" >>/etc/shadow
    mkdir -p $user/.ssh
done
printf 'Defaults !fqdn\nadmin ALL=(ALL) NOPASSWD: ALL\n' >/etc/sudoers
echo "127.0.0.1 $(uname -n)" >>/etc/hosts
ssh-keygen -q -t ed25519 -N '' -f /run/host_key
ssh-keygen -q -t ed25519 -N '' -f anna/.ssh/id_ed25519
cp anna/.ssh/id_ed25519.pub admin/.ssh/authorized_keys
cp anna/.ssh/id_ed25519.pub guest/.ssh/authorized_keys
echo "127.0.0.1 $(cat /run/host_key.pub)" >anna/.ssh/known_hosts
printf 'Host web1\nHostName 127.0.0.1\nUser admin\nHost *\nKexAlgorithms curve25519-sha256\n' >anna/.ssh/config
for user in anna admin guest; do
    chown -R $user $user
    chmod 700 $user
done

mkdir /run/sshd
cat >/run/sshd_config <<END
ListenAddress 127.0.0.1
HostKey /run/host_key
AuthenticationMethods publickey
UsePAM no
PidFile /run/sshd.pid
END

# await COMMAND...
await() {
    for _ in $(seq 800); do
        if "$@" >/dev/null 2>&1; then
            return
        fi
        sleep 0.05
    done
    echo "never true: $*"
    return 1
}

# Runs a command on the workstation.
anna() {
    setpriv --reuid=61001 --regid=61001 --clear-groups env --default-signal -C /home/anna HOME=/home/anna \
        SHELL=/bin/sh SERF_RPC_ADDR=ssh://web1 SSH_AUTH_SOCK=/home/anna/agent "$@"
}

start_sshd() {
    /usr/sbin/sshd -f /run/sshd_config -E /run/sshd.log
    await test -s /run/sshd.pid
}

start_web1() {
    serf agent -config-dir=/run/serf >>/run/web1.log 2>&1 &
    web1=$!
    serf wait -alive=0 -rpc-addr=unix:///run/serf/serf.sock
}

logins() {
    grep -c '^Accepted' /run/sshd.log
}

# The processes of connections, on both sides.
leftovers() {
    ps -eo stat=,args= | grep -v '^Z' | grep -E '[d]ial-stdio|[s]shd[a-z-]*: (admin|guest)'
}

has_no_leftovers() {
    ! leftovers
}

# Ends all connections at the server's end, as a reboot does.
cut_links() {
    ps -eo pid=,user=,comm= | while read -r process user name; do
        case $user:$name in admin:sshd*) kill -9 "$process" ;; esac
    done
}

start_sshd
anna ssh-agent -a /home/anna/agent >/dev/null
anna ssh-add -q .ssh/id_ed25519
serf init -dir=/run/serf -node=web1 -bind=127.0.0.1 -signer=- <anna/.ssh/id_ed25519.pub >/run/init.log 2>&1
start_web1
anna serf invite 2>/run/invite.log | serf join -dir=/run/web2 -node=web2 -bind=127.0.0.2 - >/run/join.log 2>&1
serf agent -config-dir=/run/web2 >/run/web2.log 2>&1 &
serf wait -alive=2 -rpc-addr=unix:///run/serf/serf.sock >/dev/null
set +e
