#!/bin/sh
# install.sh [uninstall]: installs or removes the program, its man page, completions and service. On systemd hosts, it
# also creates the service user and /etc/serf. Uninstalling keeps both, as well as the agent's state. Variables:
#
#   PREFIX=/usr/local   the parent directory of bin/ and share/
#   DESTDIR=            prepended to every path, for packaging
#   FROM=               the directory with the program and texts/; defaults to this script's directory
#
# In an unpacked archive, this script is next to the program: sudo sh install.sh
set -eu

action=${1:-install}
here=$(dirname "$0")
from=${FROM:-$here}
prefix=${PREFIX:-/usr/local}
destination=${DESTDIR:-}
service=$here/dist/serf.service
[ -e "$service" ] || service=$here/../dist/serf.service

case $action in
install | uninstall) ;;
*)
    echo "usage: [PREFIX=/usr/local] [DESTDIR=] sh install.sh [uninstall]" >&2
    exit 2
    ;;
esac
if [ "$action" = install ] && ! [ -s "$from/texts/serf.1" ]; then
    echo "There is nothing to install yet. Run make first, as the owner of this directory." >&2
    exit 1
fi

# systemd reads units from /usr, /usr/local and /etc.
case $prefix in
/usr | /usr/local) units=$prefix/lib/systemd/system ;;
*) units=/etc/systemd/system ;;
esac

# manages: true if this machine runs systemd and the files are being installed for this machine.
manages() {
    [ -z "$destination" ] && [ -d /run/systemd/system ] && [ "$(id -u)" = 0 ]
}

# In its usual place, the program installs itself with its service and user, and restarts a running agent.
by_program=
if manages && [ "$prefix" = /usr/local ] && [ "$action" = install ]; then
    by_program=yes
    "$from/serf" install
elif manages && grep -qs "^# Written by 'serf install'" "$units/serf.service"; then
    by_program=yes
    "$prefix/bin/serf" install -remove
elif [ "$action" = uninstall ] && manages && [ -e "$units/serf.service" ]; then
    systemctl disable --now serf.service
fi

unit=$(mktemp)
trap 'rm -f "$unit"' EXIT
sed "s:/usr/bin/serf:$prefix/bin/serf:" "$service" >"$unit"
while read -r mode file target; do
    case $by_program$target in
    yes*/bin/serf | yes*/serf.service) continue ;;
    esac
    target=$destination$target
    if [ "$action" = install ]; then
        install -D -m "$mode" "$file" "$target"
    else
        rm -f "$target"
    fi
    echo "$action $target"
done <<FILES
755 $from/serf $prefix/bin/serf
644 $from/texts/serf.1 $prefix/share/man/man1/serf.1
644 $from/texts/serf.bash $prefix/share/bash-completion/completions/serf
644 $from/texts/serf.zsh $prefix/share/zsh/site-functions/_serf
644 $from/texts/serf.fish $prefix/share/fish/vendor_completions.d/serf.fish
644 $(dirname "$service")/serf-alerts.yml $prefix/share/serf/serf-alerts.yml
644 $from/texts/LICENSES $prefix/share/serf/LICENSES
644 $unit $units/serf.service
FILES

if ! manages || [ -n "$by_program" ]; then
    exit
fi
systemctl daemon-reload
if [ "$action" = uninstall ]; then
    if systemctl cat serf.service >/dev/null 2>&1; then
        echo 'The service of another package remains. To start it: sudo systemctl enable --now serf'
    fi
    exit
fi
getent passwd serf >/dev/null || useradd --system --user-group --home-dir /var/lib/serf --shell /usr/sbin/nologin serf
mkdir -p /etc/serf
if systemctl is-active --quiet serf.service; then
    echo 'The service still runs the program from before: sudo systemctl restart serf'
elif ! systemctl is-enabled --quiet serf.service; then
    echo 'To start an agent now and with the machine: sudo systemctl enable --now serf'
fi
