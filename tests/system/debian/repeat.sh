#!/bin/sh
# repeat.sh PACKAGE: repeats, corrects and undoes the setup on two Debian systems with systemd: one with only the
# package's program, and one with the package. systems.sh describes what it needs, and its variables.
set -eu

package=$(realpath "$1")
here=$(dirname "$(realpath "$0")")
. "$here/systems.sh"

dpkg-deb -x "$package" "$directory/files"
signer=anna:$("$directory/files/usr/bin/serf" keygen -sign="$directory/key" 2>/dev/null)
agent='$(systemctl show -P MainPID serf)'

for number in 1 2; do
    create "web$number"
    cp "$directory/files/usr/bin/serf" "$directory/key" "$directory/web$number/opt"
    cp "$package" "$directory/web$number/opt/serf.deb"
    boot "web$number" "10.0.0.$number"
done

# invite: puts a new token from web1 into /root/token on web2, and makes that the current system.
invite() {
    host=web1
    inside '/opt/serf invite 2>/dev/null' >"$directory/web2/root/token"
    host=web2
}

is_reset() {
    check 'no agent runs or will start, and no key is left' 'ls -A /var/lib/serf /etc/serf; ! pgrep -x serf &&
        ! systemctl is-enabled serf &&
        [ -z "$(ls -A /var/lib/serf)" ] && ! ls /etc/serf | grep -E "^(00-|run-signer-)"'
}

say "A service is added later"
host=web1
check 'a user has a node' 'useradd -m anna && echo "anna ALL=(ALL) NOPASSWD: ALL" >/etc/sudoers.d/anna &&
    loginctl enable-linger anna && su - anna -c "/opt/serf init"'
check 'sudo makes no second cluster' 'su - anna -c "sudo /opt/serf init -service" 2>&1 | grep "serf reset -dir=/home/anna/.serf"'
check 'nor does it after an installation' 'su - anna -c "sudo /opt/serf install | grep \"agent -config-dir=/home/anna/.serf\" &&
    ! sudo serf init 2>refusal" &&
    grep "add -dir=/home/anna/.serf" /home/anna/refusal && [ ! -e /etc/serf/00-cluster.json ] &&
    ! /opt/serf install -remove | grep remain'
check 'it becomes a user unit' 'old=$(cat /home/anna/.serf/keyring); su - anna -c "/opt/serf init -service" &&
    pgrep -u anna -x serf && [ "$(cat /home/anna/.serf/keyring)" = "$old" ]'
check 'a reset stops that unit' 'su - anna -c "/opt/serf reset -yes -dir=.serf" && ! pgrep -x serf &&
    [ ! -e /home/anna/.serf ] && [ ! -e /home/anna/.config/systemd/user/default.target.wants/serf.service ]'

say "Options are added later"
check 'init installs the service' '/opt/serf init -service'
check 'a signer and a tag need no restart' "old=$agent; /opt/serf init -signer=$signer -tag=role=web && [ $agent = \$old ] &&
    /opt/serf run -n -sign=/opt/key -tag=role=web -- id -un | grep 'serf\$'"
check '-root does' "/opt/serf init -root && /opt/serf run -n -sign=/opt/key -- id -un | grep 'root\$'"
check 'so does -http-addr' '/opt/serf init -http-addr=127.0.0.1:7374 && grep -i ":1CCE " /proc/net/tcp'
check 'the same flags restart nothing' "old=$agent; /opt/serf init -service -root && [ $agent = \$old ]"
check 'a command cannot reset its own node' '/opt/serf run -n -sign=/opt/key -- /opt/serf reset -yes 2>&1 | grep "over SSH"'

say "The package"
invite
check 'it joins' 'dpkg -i /opt/serf.deb && serf join - </root/token'
check 'the used token is harmless' "old=$agent; serf join - </root/token && [ $agent = \$old ]"
check 'it stops' 'systemctl stop serf'
host=web1
check 'the key is rotated' '/opt/serf keys -rotate -force'
host=web2
check 'the used token does not let it back in' 'systemctl start serf && ! serf join - </root/token'
invite
check 'a new token does' 'serf join - </root/token && serf wait -alive=2'
check 'only root may reset it' 'su -s /bin/sh nobody -c "serf reset -yes" 2>&1 | grep sudo'
check 'it is reset, also with -dir' 'serf reset -yes -dir=/etc/serf 2>/root/warning'
check "it names the store of the package's first agent, which join has set aside" \
    'grep /var/lib/serf/events.other-cluster /root/warning && rm -r /var/lib/serf/events.other-cluster'
is_reset
check 'an upgrade starts no agent' 'dpkg -i /opt/serf.deb && ! pgrep -x serf'
host=web1
check 'nobody waits for it' '/opt/serf run -n -sign=/opt/key -- true'
invite
check 'it joins again' 'serf join - </root/token && systemctl is-enabled serf'

say "A root node is reset"
host=web1
check 'it is reset' '/opt/serf reset -yes'
is_reset
check 'the next node is in the sandbox' "/opt/serf init && [ \$(ps -o user= -p $agent) = serf ]"
check 'a reset also follows the removal of the service' '/opt/serf install -remove && /opt/serf reset -yes'
is_reset
say "The setup can be repeated and undone"
