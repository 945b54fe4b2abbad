#!/bin/sh
# run.sh PROGRAM [PART...]: follows the README on bare Debian systems with systemd and sshd, from a workstation,
# and then runs the parts in this directory, by default all. ../debian/systems.sh describes what it needs, and its variables.
set -eu

program=$(realpath "$1")
shift
parts=$(dirname "$(realpath "$0")")
. "$parts/../debian/systems.sh"
. "$parts/fleet.sh"
. "$parts/deployment.sh"
. "$parts/proxies.sh"

follow_readme() {
    say "The README"
    members=' web1 web2 web3'
    balancer=
    version=1
    add_workstation
    for new in $members; do add_server "$new"; done
    follow README.md servers
    echo v1 >"$home/build/version"
    follow README.md deploy
    serves v1 $members
    deploy -bad
    follow README.md rollback
    serves v1 $members
    join_bare web4
    serves v1 web4
}

# For a part that needs the cluster just as the README leaves it.
start_over() {
    [ "$is_untouched" = false ] || return 0
    say "Starting over"
    for old in $members $balancer laptop; do power_off "$old"; done
    rm -rf "${directory:?}"/web? "$directory"/web?? "$directory/lb1" "$directory/laptop"
    follow_readme
}

follow_readme
is_untouched=true
[ $# -gt 0 ] || set -- patching lifetime reboots balancer turns application example guide
for part; do
    . "$parts/$part.sh"
    is_untouched=false
done

say "Remove Serf"
follow docs/guide.md undo
host=web3
check 'nothing of Serf runs or can start' '! pgrep -x serf && ! systemctl cat serf && [ ! -e /usr/local/bin/serf ]'
check 'the key is gone' '[ ! -e /var/lib/serf/keyring.json ] && [ ! -e /etc/serf/00-cluster.json ]'
forget web3
deploy

say "The fleet works"
