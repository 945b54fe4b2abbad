#!/bin/sh
# setup.sh PACKAGE: follows docs/setup.md on five Debian systems with systemd, sudo and polkit. It then reboots one,
# cuts the power of all, and replaces a machine. systems.sh describes what it needs, and its variables.
set -eu

package=$(realpath "$1")
here=$(dirname "$(realpath "$0")")
. "$here/systems.sh"

# block NAME: prints a named code block of the page.
block() {
    sed -n "/^\`\`\`[a-z]* $1\$/,/^\`\`\`\$/p" "$here/../../../docs/setup.md" | grep -v '^```'
}

# follow NAME: runs a block on the current system, as an administrator with a strict umask.
follow() {
    block "$1" >"$directory/$host/home/admin/block"
    check "the block '$1'" 'chmod 644 /home/admin/block; su - admin -c "umask 077; sh -e block"'
}

# This host is the workstation. Its ssh enters a system as the administrator.
workstation=$directory/workstation
mkdir -p "$workstation/.ssh" "$workstation/out"
dpkg-deb --fsys-tarfile "$package" | tar -xO ./usr/bin/serf >"$workstation/out/serf"
cat >"$workstation/out/ssh" <<END
#!/bin/sh
[ "\$1" != -G ] || exit 0
while [ "\${1#-}" != "\$1" ]; do shift; done
id=\$(cat "$directory/\$1.pid") || exit 255
shift
exec nsenter -t "\$id" -m -p -u -i -C -n --root --wd env -i /bin/su - admin -c "\$*"
END
chmod +x "$workstation/out/serf" "$workstation/out/ssh"
ssh-keygen -q -t ed25519 -N '' -C admin -f "$workstation/.ssh/id_ed25519"

# locally COMMANDS: runs the commands on the workstation, with the agent of the current system.
locally() {
    (cd "$workstation" && env HOME="$workstation" PATH="$workstation/out:$PATH" SERF_RPC_ADDR="ssh://$host" \
        ssh-agent sh -ec "ssh-add -q .ssh/id_ed25519; $1") || fail "on the workstation: $1"
}

prepare() {
    create "web$1"
    boot "web$1" "10.0.0.$1"
    check 'it has an administrator and an application' 'set -e
        useradd -m admin; useradd -m guest; echo "admin ALL=(ALL) NOPASSWD: ALL" >/etc/sudoers.d/admin
        printf "[Service]\nType=oneshot\nExecStart=cp /srv/myapp/version /run/myapp\n" >/etc/systemd/system/myapp.service'
    install -m 644 "$package" "$directory/$host/home/admin/serf-native_0.deb"
    follow install
    await 'the service runs without a cluster' 'serf members | grep alive'
}

add_rights() {
    follow sandbox
    follow polkit
}

# deploy VERSION SYSTEM...: deploys from the first system, and checks that the application restarted on all.
deploy() {
    version=$1
    shift
    host=$1
    check 'all have joined' "serf wait -alive=$#"
    locally "$(block deploy | sed "s/ app v1 / -expect=$# app $version /")"
    for host; do
        check "it is encrypted and runs $version" "serf info | grep 'encrypted = true' && grep -x $version /run/myapp"
    done
}

say "Three servers"
for number in 1 2 3; do prepare "$number"; done
locally "$(block cluster)"
check 'the cluster is whole when join returns' '[ "$(serf members -status=alive -tag=role=web | wc -l)" = 3 ]'
for host in web1 web2 web3; do
    add_rights
    check 'the configuration has no warning' 'su -s /bin/sh serf -c "serf agent -check -config-dir=/etc/serf" 2>&1 >/dev/null | { ! grep .; }'
    check 'only the agent can read the key' '[ "$(stat -c %U:%a /var/lib/serf/keyring.json)" = serf:600 ]'
    check 'other users cannot send events' 'su - guest -c "serf event hello" 2>&1 | grep "permission denied"'
    check 'nothing listens on the RPC port' 'serf members -rpc-addr=127.0.0.1:7373 2>&1 | grep "connection refused"'
    check 'the log has no key' 'journalctl -u serf | grep -q Serf && ! journalctl | grep -F "$(cut -s -d\" -f2 /var/lib/serf/keyring.json)"'
    check 'a reload works' 'systemctl reload serf'
done
deploy v1 web1 web2 web3
check 'an agent on the RPC port gets no command that is meant for the service' 'set -e
    serf agent -node=trial -bind=127.0.0.1:7947 >/root/trial.log 2>&1 &
    serf wait -rpc-addr=127.0.0.1:7373
    [ -e /root/.local/state/serf/stores/trial/head ]
    serf members | grep web1
    su - guest -c "serf leave" 2>&1 | grep "permission denied; run this command with sudo"
    serf leave -rpc-addr=127.0.0.1:7373'
check 'a second init keeps the key' 'old=$(cat /var/lib/serf/keyring.json); serf init; [ "$(cat /var/lib/serf/keyring.json)" = "$old" ]'
check 'without sudo, init does not start a second cluster' '! su - guest -c "serf init" && [ ! -e /home/guest/.serf/keyring ]'

say "Commands"
host=web1
signer=$(inside 'serf keygen -sign=/root/key 2>/dev/null')
for host in web3 web2 web1; do
    check 'it allows a signer' "echo '{ \"run_signers\": [\"anna:$signer\"] }' >/etc/serf/run-signer-anna.json && serf reload"
done
check 'a command runs as the user of the service, with its file' 'printf "#!/bin/sh\nid -un\n" >/root/who.sh
    serf run -n -sign=/root/key -file=/root/who.sh -- ./who.sh >/root/out && [ "$(grep -c "| serf$" /root/out)" = 3 ]'
check 'a restart of the service waits for a command' 'serf run -n -sign=/root/key -node=web1 -- "echo begun; sleep 5" >/root/out 2>&1 &
    until grep begun /root/out; do sleep 0.1; done; systemctl restart serf; wait $!'
check 'a deleted signer is refused' 'rm /etc/serf/run-signer-anna.json && serf reload && serf wait -alive=3 &&
    ! serf run -n -sign=/root/key -- true >/root/out 2>&1 && grep "web1: refused" /root/out'

say "A reboot"
host=web1
inside 'systemctl reboot' || :
halted web1
host=web2
await 'the first server is down' '! serf members -status=alive | grep web1'
locally "$(block deploy | sed 's/ app v1 / -expect=alive app v2 /')"
boot web1 10.0.0.1
await 'it rejoins and catches up' 'grep -x v2 /run/myapp'
deploy v3 web1 web2 web3

say "A power cut"
host=web2
check 'it makes a token' 'serf invite >/root/token'
for number in 1 2 3; do power_off "web$number"; done
for number in 3 2 1; do boot "web$number" "10.0.0.$number"; done
deploy v4 web3 web2 web1

say "A new machine"
prepare 4
add_rights
cp "$directory/web2/root/token" "$directory/web4/root"
nsenter -t "$(cat "$directory/web4.pid")" -n nft 'table ip t { chain c { type filter hook input priority 0; udp dport 7946 drop; }; }'
check 'a blocked port is named' '! serf join -timeout=5s - </root/token >/root/out 2>&1 && grep UDP /root/out'
check 'the service runs as before' 'systemctl is-active serf && serf members && [ ! -e /etc/serf/00-cluster.json ]'
nsenter -t "$(cat "$directory/web4.pid")" -n nft flush ruleset
inside 'mkdir -p /run/systemd/system/serf.service.d
printf "[Service]\nExecStartPre=sh -c \"until test -e /etc/serf/go; do sleep 0.1; done\"\n" >/run/systemd/system/serf.service.d/late.conf
systemctl daemon-reload; serf join - </root/token >/root/out 2>&1 &'
await 'it has fetched the key, and its agent is slow to start' '[ -e /etc/serf/00-cluster.json ]'
host=web1
check 'the key is rotated meanwhile' 'serf keys -rotate'
host=web4
inside 'touch /etc/serf/go'
await 'the join fails' 'grep "repeat this command" /root/out'
check 'the same token, from before the power cut, gets the new key' 'serf join -tag=role=web - </root/token | grep "has 4 members"'

say "Another new machine"
prepare 5
add_rights
host=web1
locally "$(block add | sed s/web4/web5/g)"
host=web5
await 'it has the kept version' 'grep -x v4 /run/myapp'

say "A removed machine"
host=web3
follow retire
host=web1
await 'it has left' 'serf members -status=left | grep web3'
follow remove
host=web3
check 'its service does not undo the retirement' '! systemctl start serf && [ "$(systemctl show -P SubState serf)" = failed ]'
check 'it is started again on purpose' 'rm /var/lib/serf/snapshot.retired && systemctl start serf'
await 'it stays out' 'journalctl -u serf | grep "no installed keys"'
deploy v5 web4 web1 web2 web5

host=web4
check 'a purge leaves nothing that stops a new installation' \
    'dpkg -P serf-native && dpkg -i /home/admin/*.deb && systemctl restart serf && serf members'

say "The setup works"
