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
    follow README.md job
    said 'web[123]: ok .*: item$'
    follow README.md deploy
    locally 'a second version is undone' "$(block README.md deploy | sed 's/v1/v2/; s/production/chaos/'); serf rollback motd"
    join_bare web4
    for name in sample motd; do all_have $name $members; done
    for host in $members; do
        check 'it has the file, and sends an item' 'grep production /etc/motd && serf event -wait sample item'
    done
    # The guide goes on from the README, and brings its own application.
    [ "$part" = guide ] || deploy_with_one_script
}

deploy_with_one_script() {
    say "Deploy with one script"
    locally "the README's deploys are forgotten" 'for name in sample motd; do serf kept -delete $name; done'
    echo v1 >"$home/build/version"
    follow docs/deploys.md deploy
    serves v1 $members
    deploy -bad
    follow docs/deploys.md rollback
    serves v1 $members
}

# For a part that needs the cluster just as follow_readme leaves it.
start_over() {
    [ "$is_untouched" = false ] || return 0
    say "Starting over"
    # A server that has left the cluster may still run.
    for file in "$directory"/*.pid; do power_off "$(basename "$file" .pid)"; done
    rm -rf "${directory:?}"/web? "$directory"/web?? "$directory/lb1" "$directory/laptop"
    follow_readme
}

[ $# -gt 0 ] || set -- patching lifetime reboots balancer turns application queue example guide
part=$1
follow_readme
is_untouched=true
for part; do
    . "$parts/$part.sh"
    is_untouched=false
done

say "Remove Serf"
follow docs/operations.md undo
host=web3
check 'nothing of Serf runs or can start' '! pgrep -x serf && ! systemctl cat serf && [ ! -e /usr/local/bin/serf ]'
check 'the key is gone' '[ ! -e /var/lib/serf/keyring.json ] && [ ! -e /etc/serf/00-cluster.json ]'
forget web3
deploy

say "The fleet works"
