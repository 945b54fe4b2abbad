# Simultaneous deploys, a full disk and missed deploys, under load. No request may fail.

# A second workstation, which enters the cluster through web2.
add_desktop() {
    add_system desktop
    cp -a "$home/.ssh" "$home/out" "$home/deploy" "$home/exports" "$directory/desktop/home/anna"
    echo 'export SERF_RPC_ADDR=ssh://web2' >>"$directory/desktop/home/anna/exports"
    boot desktop 10.0.0.13
    as_anna 'ssh-agent -a agent.sock >/dev/null && ssh-add -q' desktop
}

# config VERSION: prints the guide's deploy of the configuration.
config() {
    echo "echo CONFIG=$1 >myapp.env"
    block docs/guide.md config | sed "s/configure.sh v1/configure.sh $1/"
}

load_both() {
    balances
    await 'both answer' 'curl -fsS localhost:80 && curl -fsS localhost:81'
    rm -f "$directory"/web?/var/log/starts
    begin_load "$balancer:80" "$balancer:81"
}

none_has_failed() {
    balances
    end_load
    if [ "$failures" != 0 ]; then
        inside 'journalctl --no-pager -n 30 -u serf-haproxy -u serf-nginx' >&2 || :
        fail "$failures requests have failed"
    fi
}

# took_turns COUNT: the application has started this often under the load. Each command drains its server for five
# seconds first, so two starts that are closer together belong to commands that have overlapped.
took_turns() {
    sort -n "$directory"/web?/var/log/starts >"$directory/starts"
    awk -v count="$1" 'NR > 1 && $1 - last < 5 { overlap = 1 } { last = $1 } END { exit overlap || NR != count }' \
        "$directory/starts" || fail "these are not $1 starts in turn: $(cat "$directory/starts")"
    echo "ok: $1 starts in turn"
}

# cluster_block add|delete SERVER...: blocks or opens the cluster's port. The application's port stays open.
cluster_block() {
    action=$1
    shift
    for server; do
        for port in sport dport; do
            nsenter -t "$(cat "$directory/$server.pid")" -n ip rule "$action" "$port" 7946 blackhole
        done
    done
}

start_over

say "Two workstations, and load balancers that follow two names"
copy_example
adapt PAUSE_SECONDS=2
add_desktop
for host in $members; do
    mkdir "$directory/$host/etc/systemd/system/myapp.service.d"
    cat >"$directory/$host/etc/systemd/system/myapp.service.d/test.conf" <<'END'
[Service]
EnvironmentFile=/etc/myapp.env
ExecStartPre=+sh -c 'echo $(cut -d" " -f1 /proc/uptime) %H >>/var/log/starts'
END
    inside 'systemctl daemon-reload'
done
adapt BATCH=100%
locally 'config c1 is deployed' "$(config c1)"
start_balancers '-tag=kept.config=.+'

say "app and config at the same moment"
load_both
as_anna "$(config c2)" desktop >"$directory/desktop.out" 2>&1 &
colleague=$!
locally 'app t1 is deployed' "$(recipe t1)"
wait "$colleague" || fail "config c2 has failed: $(cat "$directory/desktop.out")"
cat "$directory/desktop.out" >>"$directory/out"
cat "$directory/out"
said '[Ww]ait.*\(app t1\|config c2\).*anna'
serves t1 $members
for host in $members; do
    check 'the application has c2' 'grep -z CONFIG=c2 /proc/$(systemctl show -P MainPID myapp)/environ'
done
none_has_failed
took_turns 8

say "A full disk"
host=web4
check "the application's disk is full" 'cp -a /srv/myapp /tmp && mount -t tmpfs -o size=1m,mode=755 tmpfs /srv &&
    mv /tmp/myapp /srv && ! cat /dev/zero >/srv/filler'
load_both
locally 'the deploy exits with 1' "status=0
$(recipe t2 '-batch=1 -auto-rollback') || status=\$?
[ \$status = 1 ]"
cat "$directory/out"
said 'web4.*No space left on device'
said '^app t2 has failed on web4\. .* run t2'
for host in $members; do check 'it serves t1' '[ "$(curl -fsS localhost:8080)" = t1 ]'; done
host=web4
check 'the disk has room again' 'rm /srv/filler'
all_have app $members
none_has_failed

say "Two servers miss a deploy"
load_both
cluster_block add web3 web4
for host in web1 web2 $balancer; do
    await 'two members have failed' '[ "$(serf members -status=failed -name="web[34]" | wc -l)" = 2 ]'
done

# To `serf watch`, a third server that leaves within two seconds is part of an outage, and it would keep all four.
(members=' web1 web2' && balances)
sleep 3
locally 't3 is deployed' "$(recipe t3 '-batch=1 -expect=alive')"
cat "$directory/out"
serves t3 web1 web2
host=$balancer
check 'it reaches both, and they serve t1' '[ "$(curl -fsS web3:8080 web4:8080)" = t1t1 ]'
cluster_block delete web3 web4
serves t3 web3 web4
all_have app $members
none_has_failed
took_turns 4

power_off desktop
rm -rf "${directory:?}/desktop"
