#!/bin/sh
# package.sh PACKAGE [NEWER]: installs, runs, upgrades, reloads, removes and purges the Debian package, first on its
# own and then as a replacement for HashiCorp Serf's package. It then does the same with an archive of the current
# build. The test runs in a separate Debian system with systemd as PID 1, in its own namespaces and without outside
# network access. It needs root, debootstrap and a Debian mirror. NEWER is a package from a later build; by default, the
# same program is repackaged with a higher version. systems.sh describes the variables.
set -eu

package=$(realpath "$1")
newer=${2:+$(realpath "$2")}
here=$(dirname "$(realpath "$0")")
repository=$here/../../..
name=serf-native
. "$here/systems.sh"

create one
root=$directory/one
cp "$package" "$root/root/new.deb"
if [ -n "$newer" ]; then
    cp "$newer" "$root/root/newer.deb"
else
    dpkg-deb -R "$package" "$directory/newer"
    sed -i 's/^Version: .*/&.1/' "$directory/newer/DEBIAN/control"
    dpkg-deb --root-owner-group -b "$directory/newer" "$root/root/newer.deb" >/dev/null
fi
SOURCE_DATE_EPOCH=0 sh "$repository/build/archive.sh" "$repository/out" "$directory" 0 any >&2
tar -C "$root/root" -xf "$directory/serf-native-0-linux-any.tar.gz"
boot one 10.77.9.1

say "Alone"
check 'it installs' 'dpkg -i /root/new.deb'
await 'the service says that it is ready' 'systemctl is-active serf'
check 'it is enabled' 'systemctl is-enabled serf'
check 'it answers' 'serf members | grep alive'
check 'it runs as its own user' '[ "$(ps -o user= -p "$(systemctl show -P MainPID serf)")" = serf ]'
check 'it has a manual page and a conffile' '[ -s /usr/share/man/man1/serf.1.gz ] || grep -q path-exclude /etc/dpkg/dpkg.cfg.d/*; dpkg-query -W -f="\${Conffiles}" serf-native | grep -q /etc/default/serf'
inside 'cat >/etc/serf/serf.json <<END
{ "node_name": "one", "snapshot_path": "/var/lib/serf/snapshot", "rejoin_after_leave": true,
  "event_handlers": ["user:touch=read -r name; touch \"/var/lib/serf/\$name\""] }
END
chmod 600 /etc/serf/serf.json'
check 'a configuration of root becomes readable when the package is configured' 'dpkg -i /root/new.deb'
await 'it runs with it' 'serf members | grep -q "^one .*alive"'
inside 'systemctl show -P MainPID serf >/root/pid'
check 'apt takes a later package for newer' 'apt-get install -y /root/newer.deb && [ "$(dpkg-query -W -f="\${Version}" serf-native)" = "$(dpkg-deb -f /root/newer.deb Version)" ]'
await 'the agent of the later package has taken over' '[ "$(systemctl show -P MainPID serf)" != "$(cat /root/pid)" ] && systemctl is-active serf && serf members | grep -q "^one .*alive"'
check 'a failed reload is reported' 'echo { >/etc/serf/zz.json; ! systemctl reload serf; status=$?; rm /etc/serf/zz.json; exit $status'
check 'a reload keeps the process' 'old=$(systemctl show -P MainPID serf); systemctl reload serf && sleep 1 && [ "$(systemctl show -P MainPID serf)" = "$old" ] && serf members'
check 'an event is sent' 'serf event -coalesce=false touch heard'
await 'a handler may write the state' '[ -e /var/lib/serf/heard ]'
check 'the agent cannot write elsewhere' '! nsenter -t "$(systemctl show -P MainPID serf)" -m -- su -s /bin/sh serf -c "touch /etc/serf/x /usr/x /root/x" 2>/dev/null'
inside 'mkdir -p /run/systemd/system/serf.service.d; printf "[Service]\nWatchdogSec=2\nRestartSec=1\n" >/run/systemd/system/serf.service.d/short.conf; systemctl daemon-reload; systemctl restart serf'
await 'it is up with a short watchdog' 'systemctl is-active serf && serf members'
inside 'systemctl show -P MainPID serf >/root/pid; kill -STOP "$(cat /root/pid)"'
await 'a hung agent is replaced' '[ "$(systemctl show -P MainPID serf)" != "$(cat /root/pid)" ] && systemctl is-active serf && serf members'
inside 'cp /etc/serf/serf.json /root/serf.json
sed -i "1s/{/{ \"start_join\": [\"10.77.9.8\", \"10.77.9.9\", \"10.77.9.1\"],/" /etc/serf/serf.json
printf "[Service]\nTimeoutStartSec=8\n" >/run/systemd/system/serf.service.d/start.conf; systemctl daemon-reload'
check 'join addresses that are silent for longer than a start may take do not end it' 'systemctl restart serf && serf members'
inside 'cp /root/serf.json /etc/serf/serf.json; rm /run/systemd/system/serf.service.d/start.conf
systemctl daemon-reload; systemctl restart serf'
check 'a stop is a leave' 'systemctl stop serf && grep -qx leave /var/lib/serf/snapshot && [ "$(systemctl show -P Result serf)" = success ]'
inside 'systemctl start serf'
check 'it is removed' 'dpkg -r serf-native'
check 'the service is gone and the state is there' '! systemctl is-active serf && [ ! -e /usr/bin/serf ] && [ -e /var/lib/serf/snapshot ] && [ -e /etc/default/serf ]'
check 'it is purged' 'dpkg -P serf-native'
check 'state, user, conffile and links are gone' '[ ! -e /var/lib/serf ] && [ ! -e /etc/default/serf ] && ! id serf 2>/dev/null && ! ls /etc/systemd/system/multi-user.target.wants/serf.service 2>/dev/null'
check 'what the administrator wrote stays' '[ -e /etc/serf/serf.json ]'

say "In the place of the original"
check 'the original installs' 'chmod 600 /etc/serf/serf.json; mkdir -p /var/lib/serf; dpkg -i /var/cache/apt/archives/*.deb'
await 'the original runs' 'serf members | grep -q "^one .*alive" && ! serf version | grep -q "^0.10"'
check 'ours takes its place' 'dpkg -i /root/new.deb'
await 'the service is ours' 'systemctl is-active serf && serf version | grep -q "^0.10" && serf members | grep -q "^one .*alive"'
check 'the original is removed' '! dpkg -s serf 2>/dev/null | grep -q "ok installed"'
check 'our unit is in place' 'grep -q ^Type=notify /lib/systemd/system/serf.service'
check 'the state is its own' '[ "$(stat -c %U /var/lib/serf/snapshot)" = serf ]'
check 'the rest of the original is purged' 'dpkg -P serf'
check 'ours still runs' 'systemctl is-active serf && serf members'
inside 'systemctl is-enabled serf' || echo "note: the purge of the original has turned the service off for the next start"
check 'the way back' 'dpkg -r serf-native && dpkg -i /var/cache/apt/archives/*.deb'
await 'the original runs again' 'serf members | grep -q "^one .*alive" && ! serf version | grep -q "^0.10"'

say "From an archive"
check 'the original is purged' 'dpkg -P serf; rm -f /etc/serf/serf.json'
inside 'mv /root/serf-native-0-linux-any /root/archive'
for prefix in /usr/local /opt/serf; do
    check "the archive installs itself below $prefix" "PREFIX=$prefix sh /root/archive/install.sh"
    check 'its service starts' "systemctl enable --now serf && $prefix/bin/serf members | grep alive"
    check 'the service runs this program' "systemctl show -P ExecStart serf | grep -q 'path=$prefix/bin/serf '"
    [ $prefix = /usr/local ] && restart='Restarted the agent' || restart='systemctl restart serf'
    check 'a later program is started, or names the way' "PREFIX=$prefix sh /root/archive/install.sh | grep '$restart'"
    check 'it removes itself and its service' "PREFIX=$prefix sh /root/archive/install.sh uninstall && \
        ! systemctl is-active serf && ! systemctl cat serf && [ ! -e $prefix/bin/serf ]"
done
check 'the package warns of a program that hides its own' 'touch /usr/local/bin/serf; dpkg -i /root/new.deb 2>&1 | grep "serf takes precedence"'

say "$name: all as it must be"
