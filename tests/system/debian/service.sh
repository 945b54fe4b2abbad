#!/bin/sh
# service.sh PACKAGE [PART...]: copies the package's program to bare Debian systems, and tests the service that it
# installs. The parts are fleet, crash, user and group; by default, all run. It also needs strace. systems.sh describes the
# rest, and its variables.
set -eu

package=$(realpath "$1")
shift
here=$(dirname "$(realpath "$0")")
. "$here/systems.sh"

dpkg-deb -R "$package" "$directory/newer"
cp "$directory/newer/usr/bin/serf" "$directory/serf"
echo newer >>"$directory/newer/usr/bin/serf"
sed -i 's/^Version: .*/&.1/' "$directory/newer/DEBIAN/control"
dpkg-deb -Znone --root-owner-group -b "$directory/newer" "$directory/newer.deb" >/dev/null
signer=anna:$("$directory/serf" keygen -sign="$directory/key" 2>/dev/null)
run='serf run -n -sign=/opt/key'
agent='$(systemctl show -P MainPID serf)'

# bare NUMBER: boots a system that has only files in /opt.
bare() {
    create "web$1"
    mkdir "$directory/web$1/opt/newer"
    cp "$directory/serf" "$directory/key" "$directory/newer.deb" "$directory/web$1/opt"
    cp "$directory/newer/usr/bin/serf" "$directory/web$1/opt/newer"
    cp "$package" "$directory/web$1/opt/serf.deb"
    # As on RHEL.
    mkdir -p "$directory/web$1/etc/sudoers.d"
    echo 'Defaults secure_path = /sbin:/bin:/usr/sbin:/usr/bin' >"$directory/web$1/etc/sudoers.d/path"
    boot "web$1" "10.0.0.$1"
}

# runs USER PROGRAM: waits until the agent is this user's, and a copy of this program.
runs() {
    await "the agent is $2, as $1" "systemctl is-active serf && [ \$(ps -o user= -p $agent) = $1 ] &&
        cmp /proc/$agent/exe $2 && serf info | grep 'encrypted = true'"
}

reaches_all() {
    check 'a command changes both machines' "serf wait -alive=2 && $run -expect=2 -- 'touch /srv/x /root/x && mount -t tmpfs x /mnt && umount /mnt'"
}

# shuts_down NAME ADDRESS SHELL DIRECTORY: a command without an end gets a signal before systemd would kill the agent.
# SHELL runs the client as the agent's user, whose key is in DIRECTORY.
shuts_down() {
    cat >"$directory/$1/opt/endless.sh" <<END
trap 'touch $4/ended; exit' TERM
touch $4/begun
sleep 3600 & wait
END
    inside "$3 '/opt/serf wait -ready && /opt/serf run -n -sign=$4/key -- exec sh /opt/endless.sh'" >/dev/null 2>&1 &
    await 'a command runs' "[ -e $4/begun ]"
    # The client must not stop the command when the shutdown ends it.
    inside 'kill -KILL $(pgrep -f "^/opt/serf run")'
    inside 'systemctl poweroff' || :
    halted "$1"
    boot "$1" "$2"
    check 'the shutdown has ended the command in time' "[ -e $4/ended ]"
}

fleet() {
    say "Two servers with -root"
    bare 1
    check '-root without a signer changes nothing' '! /opt/serf init -service -root && [ ! -e /usr/local/bin/serf ]'
    check 'init installs the service' "umask 077; /opt/serf init -service -root -signer=$signer \
        -event-handler='user:ping=touch /srv/ping' -event-handler=member-join=true >/root/out 2>&1; cat /root/out
        grep 'anna may run any command here, as root' /root/out && grep 'runs as root for member events' /root/out"
    runs root /opt/serf
    check 'the path of sudo has the program' 'env PATH=/sbin:/bin:/usr/sbin:/usr/bin serf version'
    check 'a second init is harmless' "old=\$(cat /var/lib/serf/keyring.json); /opt/serf init -service -root -signer=$signer &&
        [ \"\$(cat /var/lib/serf/keyring.json)\" = \"\$old\" ]"
    token=$(inside 'serf invite')
    bare 2
    check 'join installs the service' "umask 077; /opt/serf join -service $token"
    runs serf /opt/serf
    check 'the sandbox refuses an upgrade, and says why' "! $run -node=web2 -file=/opt/newer/serf -- ./serf install >/root/out 2>&1 &&
        grep 'only on nodes with -root' /root/out"

    say "The mode, both ways"
    for round in first second; do
        check "it becomes root for the $round time" 'serf install -root'
        runs root /opt/serf
        reaches_all
        [ $round = first ] || break
        check 'it returns to the sandbox' "$run -node=web2 -- serf install -root=false"
        runs serf /opt/serf
        check 'the state is its own again' "! find /var/lib/serf ! -user serf | grep . && ! grep '\"signers' /etc/serf/*.json &&
            serf wait -alive=2 && $run -node=web2 -- '! touch /srv/y'"
    done

    say "A power cut"
    for number in 1 2; do power_off "web$number"; done
    for number in 2 1; do boot "web$number" "10.0.0.$number"; done
    reaches_all
    check 'only a signed event starts a handler' '! serf event -wait ping && [ ! -e /srv/ping ] &&
        serf event -wait -sign=/opt/key ping && [ "$(stat -c %a /srv/ping)" = 644 ] && rm /srv/ping'
    check 'also without the last signer' 'mv /etc/serf/run-signer-anna.json /root && serf reload && serf install &&
        serf wait -alive=2 && ! serf event -wait ping && ! serf event -wait -sign=/opt/key ping && [ ! -e /srv/ping ] &&
        mv /root/run-signer-anna.json /etc/serf && serf reload'

    say "Upgrades"
    check 'a rejected configuration changes nothing' 'echo "{\"later\": 1}" >/etc/serf/x.json; ! /opt/newer/serf install &&
        cmp /opt/serf /usr/local/bin/serf && rm /etc/serf/x.json'
    inside 'stat -c %i /run/serf >/root/inode'
    check 'by binary' "$run -batch=1 -file=/opt/newer/serf -- ./serf install"
    for host in web2 web1; do runs root /opt/newer/serf; done
    check 'the directory of the socket stays' '[ "$(stat -c %i /run/serf)" = "$(cat /root/inode)" ]'
    for file in serf.deb:/opt/serf newer.deb:/opt/newer/serf; do
        check "by the package ${file%:*}" "serf wait -alive=2 && $run -batch=1 -- dpkg -i /opt/${file%:*}"
        for host in web2 web1; do
            runs root "${file#*:}"
            check 'the package is whole, and alone' '[ -z "$(dpkg --audit)" ] && [ ! -e /usr/local/bin/serf ] && [ ! -L /usr/sbin/serf ] &&
                systemctl is-enabled serf && [ -e /etc/systemd/system/multi-user.target.wants/serf.service ] &&
                ! find /var/lib/serf ! -user root | grep .'
        done
    done
    reaches_all
    check 'another binary leaves the package alone' '! /opt/serf install >/root/out 2>&1 && grep apt /root/out &&
        ! serf install -remove && /opt/serf install -root=false && dpkg --verify serf-native && [ ! -e /usr/local/bin/serf ]'
    runs serf /opt/newer/serf
    host=web2
    check 'after a purge, the package is no longer root' 'dpkg -P serf-native && dpkg -i /opt/serf.deb &&
        [ "$(systemctl show -P User serf)" = serf ]'
    for number in 1 2; do power_off "web$number"; done
}

# kills PREPARE COMMAND VERIFY: kills the command before each change to a file, and each time that it awaits a program.
kills() {
    check "'$2' is killed at each write" "set -e; count=0
        for call in mkdir chmod fchmod fsync rename wait4; do
            for number in \$(seq 100); do
                $1
                if /opt/trace/strace -o /dev/null -e inject=\$call:signal=KILL:when=\$number $2; then break; else [ \$? = 137 ]; fi
                count=\$((count + 1))
                $3
            done
        done
        [ \$count -ge 5 ]"
}

crash() {
    say "Obstacles"
    bare 3
    check "HashiCorp's unit stays" 'dpkg -i /var/cache/apt/archives/serf_*.deb && ! /opt/serf init -service >/root/out 2>&1 &&
        grep -e "serf.service.*-dir" /root/out && dpkg --verify serf && [ ! -e /usr/local/bin/serf ] && dpkg -P serf'
    check 'a read-only /usr/local is named' 'unshare -m sh -c "mount -o bind,ro /usr/local /usr/local; ! /opt/serf install" >/root/out 2>&1 &&
        grep -e "read-only file system.*-dir" /root/out && userdel serf'
    check 'a missing useradd is named' 'unshare -m sh -c "mount --bind /dev/null /usr/sbin/useradd; ! /opt/serf install" >/root/out 2>&1 &&
        grep -e "useradd.*-dir" /root/out'
    check 'after a failed setup, the service does not start' "! /opt/serf init -service -bind=10.9.9.9:x && systemctl start serf &&
        ! systemctl is-active serf"

    say "Crashes"
    trace=$directory/$host/opt/trace
    mkdir "$trace"
    cp "$(command -v strace)" "$trace/program"
    cp $(ldd "$trace/program" | grep -o '/[^ ]*') "$trace"
    printf '#!/bin/sh\nexec /opt/trace/ld-linux* --library-path /opt/trace /opt/trace/program "$@"\n' >"$trace/strace"
    chmod +x "$trace/strace"
    kills 'rm -rf /usr/local/bin /usr/local/lib/systemd /etc/serf' '/opt/serf install' \
        '[ ! -e /usr/local/lib/systemd/system/serf.service ] || cmp /opt/serf /usr/local/bin/serf
        /opt/serf install; cmp /opt/serf /usr/local/bin/serf'
    check 'it is set up, and stopped' "serf init -signer=$signer && systemctl stop serf"
    kills 'install /opt/serf /usr/local/bin/serf; serf install -root=false' '/opt/newer/serf install -root' \
        'cmp /opt/serf /usr/local/bin/serf || cmp /opt/newer/serf /usr/local/bin/serf
        [ ! -e /etc/systemd/system/serf.service.d/10-root.conf ] || [ -s /etc/serf/00-root.json ]
        /opt/newer/serf install -root; grep signers.: /etc/serf/00-root.json; grep -F \* /etc/serf/run-signer-anna.json'
    inside 'systemctl start serf'
    runs root /opt/newer/serf
    shuts_down web3 10.0.0.3 'sh -c' /opt
    check 'it is removed, and keeps its key' 'serf install -remove && ! systemctl is-active serf && ! systemctl cat serf &&
        [ ! -e /usr/local/bin/serf ] && [ -e /var/lib/serf/keyring.json ] && /opt/serf install -remove'
    check 'it comes back in the sandbox' '/opt/serf init -service'
    runs serf /opt/serf
    power_off web3
}

user() {
    say "Without root"
    bare 4
    # Without polkit, only root can turn lingering on.
    check 'it has a user' 'useradd -m anna && install -o anna -m 600 /opt/key /home/anna && systemctl mask --now polkit'
    check '-root needs root' "! su - anna -c '/opt/serf init -service -root -signer=$signer' >/root/out 2>&1 && grep sudo /root/out"
    check 'init says that the agent will not start at boot' "su - anna -c '/opt/serf init -service -signer=$signer' >/root/out 2>&1
        cat /root/out; grep 'NOT start at boot' /root/out && grep 'agent is running' /root/out"
    check 'with lingering, it does not' "loginctl enable-linger anna && su - anna -c '/opt/serf init -service' >/root/out 2>&1 &&
        ! grep 'at boot' /root/out"
    power_off web4
    boot web4 10.0.0.4
    await 'the agent is back before a login' 'pgrep -u anna -x serf'
    check 'it upgrades itself' "su - anna -c '/opt/serf wait -ready && /opt/serf run -n -sign=key -file=/opt/newer/serf -- ./serf install'"
    await 'the new program runs' 'cmp /proc/$(pgrep -u anna -x serf)/exe /opt/newer/serf'
    shuts_down web4 10.0.0.4 "su - anna -c" /home/anna
    check 'it is removed' "su - anna -c '/opt/serf install -remove' && ! pgrep -u anna -x serf && [ -e /home/anna/.serf/keyring ]"
    power_off web4
}

group() {
    say "An application's user"
    bare 5
    app="su app -c '/opt/serf event -rpc-addr=unix:///run/serf/serf.sock ping'"
    check 'the socket is closed to it' "useradd app && /opt/serf init -service -signer=$signer && ! $app"
    check 'a group without the agent is explained' "groupadd serf-rpc && usermod -aG serf-rpc app &&
        echo '{\"rpc_group\": \"serf-rpc\"}' >/etc/serf/rpc.json && chmod 644 /etc/serf/rpc.json && ! systemctl restart serf"
    await 'the log names the remedy' 'journalctl -u serf | grep "usermod -aG"'
    inside 'usermod -aG serf-rpc serf; stat -c %i /run/serf >/root/inode'
    for step in 'systemctl restart serf' 'systemctl reload serf' 'serf install -root' 'serf install -root=false'; do
        check "it connects after '$step'" "$step && serf wait -ready && $app &&
            [ \$(stat -c %i /run/serf) = \$(cat /root/inode) ]"
    done
    check 'the keyring and other users stay out' "! su app -c 'cat /var/lib/serf/keyring.json' &&
        ! su nobody -s /bin/sh -c '/opt/serf members -rpc-addr=unix:///run/serf/serf.sock'"
    power_off web5
}

for part in ${*:-fleet crash user group}; do
    case $part in
    fleet | crash | user | group) "$part" ;;
    *) echo "There is no part '$part'." >&2 && exit 2 ;;
    esac
done
say "The service works"
