# The recipe for rolling deploys, under load.

deploy_base() {
    locally "base $1 is deployed" "serf deploy -spare-copies -tag=role=web -file=base.sh base $1 -- sh base.sh $1"
}

# Prints an ID for each web server, which changes when its application starts.
app_ids() (
    for host in $members; do inside 'systemctl show -P InvocationID myapp'; done
)

# on_all WHAT COMMAND: runs the command on the workstation for each $server.
on_all() {
    locally "$1" "for server in $members $balancer; do $2; done"
}

# retire SERVER: takes a server out of the cluster.
retire() {
    locally "$1 is reset" "ssh $1 sudo serf reset -yes"
    forget "$1"
}

# destroy SERVER: deletes a server with its disk.
destroy() {
    power_off "$1"
    rm -rf "${directory:?}/$1"
}

say "Two load balancers, before the first deploy"
locally 'nothing is kept' 'serf kept -delete app'
start_balancers
install -m 644 "$parts/base.sh" "$home"

# From here on, the application cannot start without the base.
printf '[Service]\nEnvironmentFile=/etc/myapp.env\n' >>"$home/build/myapp.service"
deploy_base b1
locally 'a1 is deployed' "$(recipe a1 '-batch=1 -spare-copies')"
balances
await 'both answer' 'curl -fsS localhost:80 && curl -fsS localhost:81'

say "A base deploy, and three versions"
begin_load "$balancer:80" "$balancer:81"
deploy_base b2
for good in a2 a3 a4; do
    locally "$good is deployed" "$(recipe $good -batch=2)"
    serves $good $members
done

say "A version that fails in its second batch"
touch "$directory/web4/etc/breaks-a5"
locally 'it exits with 1' "status=0
$(recipe a5 '-batch=2 -auto-rollback' | sed s/-check-timeout=1m/-check-timeout=15s/) || status=\$?
[ \$status = 1 ]"
cat "$directory/out"
said '^Batch 2 of .*web4'
said '^app a5 has failed on web4\. .* run a5'
serves a4 $members
before=$(app_ids)
locally 'another rollback succeeds' "$(block docs/deploys.md rollback)"
[ "$before" = "$(app_ids)" ] || fail 'it has restarted the application'

say "A rollback to the oldest version"
locally 'it succeeds' 'serf rollback app a1 && serf kept app'
cat "$directory/out"
serves a1 $members

say "A signer hands over"
before=$(app_ids)
locally 'bob has a key' 'ssh-keygen -q -t ed25519 -N "" -C bob -f bob'
on_all 'all list bob' 'ssh $server sudo serf init -signer=- <bob.pub'
locally 'bob takes over, without the files' 'ssh-add -D && ssh-add bob && rm app.tar.gz base.sh
    serf deploy base b2
    serf deploy app a1'
on_all 'anna is removed' 'ssh $server sudo serf init -remove-signer=anna'
locally 'her rollback is refused' 'ssh-add -D && ssh-add && ! serf rollback app a4'
said 'not in run_signers'
locally 'new servers can get both names' 'ssh-add bob && serf kept && serf kept app'
said '^a1  *kept  *bob '
[ "$before" = "$(app_ids)" ] || fail 'the application has restarted'

say "The agents restart, and a server is replaced"
locally 'all agents restart' 'serf run -batch=1 -restart -- systemctl restart --no-block serf'
join_bare web11
serves a1 web11
balances
retire web2
balances
await 'its requests are over' '[ "$(pgrep -c -x -r R,S,D haproxy)" = 1 ] && ! pgrep -f "[w]orker process is shutting"'
destroy web2
end_load
[ "$failures" = 0 ] || fail "$failures requests have failed"

say "All web servers are removed, and two bare ones join"
echo "export SERF_RPC_ADDR=ssh://$balancer" >>"$home/exports"
for old in $members; do
    retire "$old"
    destroy "$old"
done
add_server web12
touch "$directory/web12/etc/busy"
join web12
join_bare web3
serves a1 web3 web12
balances
host=web3
check 'the base has run once' '[ "$(cat /var/log/base-runs)" = b2 ]'
host=web12
check 'the base has run twice' '[ "$(xargs </var/log/base-runs)" = "b2 b2" ]'
locally 'all have the kept versions' "serf kept && [ \$(curl -fsS $balancer:80)\$(curl -fsS $balancer:81) = a1a1 ]"
