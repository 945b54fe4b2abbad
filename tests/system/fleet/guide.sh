# Runs every command of docs/guide.md, in the order of the page, on the cluster that the README leaves.
# In between, it runs the blocks of other pages that need such a cluster.

unread=$(awk '/^```./ { printf "%s ", NF == 2 ? $2 : "unnamed" }' "$parts/../../../docs/guide.md")

# turn_to NAME: this block is the next one of the page.
turn_to() {
    [ "${unread%% *}" = "$1" ] || fail "the guide's next block is '${unread%% *}', not '$1'"
    unread=${unread#* }
}

step() {
    turn_to "$1"
    follow docs/guide.md "$1"
}

# exits_with_1 WHAT COMMANDS: as `locally`, but the last command must fail.
exits_with_1() {
    locally "$1" "status=0; $2 || status=\$?; [ \$status = 1 ]"
    cat "$directory/out"
}

# go_down SERVER: cuts its power, and waits until the others know that.
go_down() {
    power_off "$1"
    host=web1
    await "$1 has failed" "serf members -status=failed | grep $1"
}

come_up() {
    switch_on "$1"
    booted "$1"
}

# refuses_bob SERVER: even when he connects to that server itself.
refuses_bob() {
    locally "bob's command fails on $1" "! SSH_AUTH_SOCK=bob.sock serf run -rpc-addr=ssh://$1 -node=$1 -- touch /bob"
    said 'not in run_signers'
    [ ! -e "$directory/$1/bob" ] || fail "bob's command has run on $1"
}

# exchange WORD: web4 and web1 each send an event, which reaches the other's history although no handler may run.
exchange() {
    for host in web4 web1; do check 'it sends an event' "serf event -wait=1s -expect=0 -coalesce=false $1-from-$host"; done
}

# is_shut_out WORD SERVER...: web4 keeps running and trying, but nothing passes between it and these servers.
is_shut_out() {
    word=$1
    shift
    exchange "$word"
    for good; do
        host=$good
        await 'the good event has arrived' "serf history | grep $word-from-web1"
        host=web4
        check "it cannot join $good" "serf info && ! serf join $(address_of "$good")"
    done
    await 'it has lost all members' '[ "$(serf members -status=alive | wc -l)" = 1 ]'
    check 'it has read nothing' "serf history | grep $word-from-web4 && ! serf history | grep $word-from-web1"
    check 'it lacks the key' "! grep -rF '$key' /var/lib/serf"
    for host; do
        check 'nothing has come from web4' "! serf history | grep $word-from-web4"
        check 'web4 is not alive here' '! serf members -status=alive | grep web4'
    done
}

. "$parts/shop/steps.sh"

start_over
add_database
add_shop
migrate_shop
crash_shop
try_version
remove_database

say "When a deploy goes wrong"
echo bad >"$home/build/version"
touch "$directory/web2/etc/breaks-bad"
adapt CHECK_TIMEOUT=15s
exits_with_1 'a deploy fails on web2' 'sh deploy/release.sh bad'
said 'web2.*error: 500'
serves v4 $members
locally 'the old version is kept everywhere' 'serf kept'

# GuideTests runs these.
turn_to freeze
turn_to unfreeze

say "Put a load balancer in front"
adapt CHECK_TIMEOUT=1m DRAIN_SECONDS=5
add_server lb1
step balancer
balancer=lb1
begin_load lb1:80

say "Restart the application"
before=$(start_ids myapp)
step restart
for id in $before; do
    case $(start_ids myapp) in *"$id"*) fail 'a server has not restarted' ;; esac
done

say "Add, replace or remove a server"
add_server web5
follow docs/operations.md add
members="$members web5"
check 'it serves at once' '[ "$(curl -fsS localhost:8080)" = v4 ]'
follow docs/operations.md remove
forget web2
serves v4 web2
end_load
[ "$failures" = 0 ] || fail "$failures requests have failed"

# web3 misses the return to v4, and reboots. Its old version then answers with errors, so no request may reach it.
say "Take a server out for maintenance"
echo old >"$home/build/version"
locally 'another version is kept' 'sh deploy/release.sh old -batch=100%'
nginx_lists myapp 4 0
begin_load lb1:80
step maintenance
nginx_lists myapp 3 0
locally 'the others return to v4' 'serf rollback app v4'
touch "$directory/web3/etc/breaks-old"
power_off web3
come_up web3
step maintenance-end
host=web3
check 'it serves the kept version at once' '[ "$(curl -fsS localhost:8080)" = v4 ]'
nginx_lists myapp 4 0
end_load
[ "$failures" = 0 ] || fail "$failures requests have failed"

say "Patch and reboot"
before=$(boot_ids $members)
step patch
have_rebooted "$before" $members
locally 'lb1 is patched too' "$(block docs/guide.md patch | sed 's/role=web/role=lb/; s/:8080//')"

say "See who ran what"
follow docs/monitoring.md history
said 'app.*v2.*anna\|anna.*app.*v2'
said 'apt-get'

say "Open the dashboard"
follow docs/monitoring.md dashboard
locally 'it opens on the workstation' 'curl -fsS http://127.0.0.1:7374/ | grep -i "<title>"'
locally 'its data needs the token' 'curl -sS http://127.0.0.1:7374/v1/history | grep "serf dashboard"'
locally 'the printed address has it' \
    'curl -fsS --oauth2-bearer "$(serf dashboard | cut -d= -f2)" http://127.0.0.1:7374/v1/history | grep apt-get'

# These systems have no Prometheus. example.sh runs a real one.
say "Get alerts"
for tool in promtool amtool; do ln -s /bin/true "$directory/web1/usr/bin/$tool"; done
chroot "$directory/web1" groupadd prometheus
cp "$example/alertmanager.yml.example" "$home/alertmanager.yml"
echo 'ARGS=""' >"$directory/web1/etc/default/prometheus-alertmanager"
install -D /dev/null "$directory/web1/opt/health/-/healthy"
host=web1
for service in prometheus:9090 prometheus-alertmanager:9093 prometheus-blackbox-exporter:9115; do
    unit=${service%:*}
    printf '[Service]\nExecStart=python3 -m http.server -d /opt/health %s\n' "${service#*:}" \
        >"$directory/web1/etc/systemd/system/$unit.service"
    check "a stand-in for $unit runs" "systemctl start $unit"
done
step alerts
host=web1
for one in $members lb1; do check "it can scrape $one" "curl -fsS $(address_of "$one"):7374/metrics | grep '^serf_ready 1'"; done
check 'another host gets no more' "curl -fsS $(address_of lb1):7374/v1/members 2>&1 | grep 'error: 401'"

# example.sh has an application that hangs, an outage of all servers, and the alert.
say "Avoid a server whose application hangs"
echo v4.1 >"$home/build/version"
begin_load lb1:80
step watchdog
end_load
[ "$failures" = 0 ] || fail "$failures requests have failed"
host=web3
check 'the application hangs' 'systemctl kill -s STOP myapp'
nginx_lists myapp 3 1
before=$(start_ids myapp)
step sick
said '^web3 .*sick.myapp=yes'
[ "$(printf '%s\n' $before $(start_ids myapp) | sort -u | wc -l)" = 5 ] || fail 'not just one server has restarted'
nginx_lists myapp 4 0
locally 'a release without the watchdog returns' 'serf rollback -batch=100% app v4'
for host in $members; do check 'it has no watchdog' '! systemctl cat myapp-watchdog && ! pgrep -f "sh [.]watchdog"'; done

say "Add and remove people"
locally 'bob has a key' 'ssh-keygen -q -t ed25519 -N "" -C bob@laptop -f bob
    ssh-agent -a bob.sock >/dev/null; SSH_AUTH_SOCK=bob.sock ssh-add bob'
follow docs/security.md person
locally 'bob signs the application, and may use web5' 'export SSH_AUTH_SOCK=bob.sock
    serf deploy app v4
    serf run -node=web5 -- id'
go_down web5
follow docs/security.md leaver
said '^Warning: bob has signed app v4'
follow docs/security.md removal
said '^v2  *kept .*web5: down'
! grep 'has signed' "$directory/out" || fail 'the removal has warned'
refuses_bob web1
come_up web5
all_have team $members lb1
refuses_bob web5

say "Deploy from CI"
step ci-key
turn_to authorized_keys
add_ci_login
turn_to ci-job
echo v5 >"$home/build/version"
begin_load lb1:80
run_ci_job v5 022
serves v5 $members
end_load
[ "$failures" = 0 ] || fail "$failures requests have failed"

say "Run a cron job on one server"
adapt "JOB='echo ran >>media/runs; echo saved >&2'"
step cron
start_cron_job myapp
[ "$(cat "$directory"/web?/var/lib/myapp/media/runs)" = ran ] || fail 'the job has not run exactly once'
step cron-log
said 'cleanup.*: saved'
step cron-repeat
[ "$(cat "$directory"/web?/var/lib/myapp/media/runs | wc -l)" = 2 ] || fail 'the job has not run again'
host=web1
has_period="curl -fsS localhost:7374/metrics >/tmp/metrics && grep -c 'serf_once_period_seconds.*cleanup' /tmp/metrics | grep -x"
await 'it expects the job' "$has_period 1"
step cron-forget
await 'it has forgotten the job' "$has_period 0"

say "A changed secret restarts the application"
secret=$(cat /proc/sys/kernel/random/uuid)
echo "SECRET=$secret" >>"$home/myapp.env"
begin_load lb1:80
locally 'it is deployed' 'sh deploy/configure.sh v2 myapp.env'
has_secret="grep -z SECRET=$secret /proc/\$(systemctl show -P MainPID myapp)/environ"
for host in $members; do check 'the application has the secret' "$has_secret"; done
end_load
[ "$failures" = 0 ] || fail "$failures requests have failed"

say "Only selected servers have the secrets"
host=web3
check 'the search finds them in the store' "grep -rlF $secret /var/lib/serf && grep -rlF $password /var/lib/serf"
host=lb1
check 'it has neither' "! grep -rlF -D skip -e $secret -e $password /etc /home /root /run /srv /tmp /var /usr/local | grep ."

say "Run background jobs"
for file in send.py worker.py; do
    block docs/jobs.md $file >"$home/build/$file"
done
echo v6 >"$home/build/version"
begin_load lb1:80
step queue
end_load
[ "$failures" = 0 ] || fail "$failures requests have failed"
host=web1
check 'the application sends a job' 'myapp-run python3 /srv/myapp/send.py'
await 'both jobs have run' '[ "$(serf history -name=myapp-jobs | grep -c "by web.: ok")" = 2 ]'
locally 'the journals have the output' 'serf run -tag=role=web -- journalctl -u serf -n 100'
said 'sending mail to anna@example.com'
check 'it can still scrape web3' "curl -fsS $(address_of web3):7374/metrics"

say "Read the logs of all servers"
# GuideTests runs this line.
turn_to due.cron
step logs
for server in $members; do said "^$server *| .*Started"; done

say "Change a server's role"
begin_load lb1:80
step role
said 'app was installed on web5, which it no longer selects'
host=web5
check 'the application has stopped' '! systemctl is-active myapp && ! serf handlers | grep myapp-jobs'
step role-back
serves v6 web5
await 'it has the secret and the cron job' "$has_secret && [ -e /etc/cron.d/myapp ]"
end_load
[ "$failures" = 0 ] || fail "$failures requests have failed"

say "Set up staging"
add_server stage1
echo v7 >"$home/build/version"
locally 'it has its own settings' 'mkdir staging && echo SECRET=staging >staging/myapp.env'
step staging
serves v7 stage1
serves v6 $members
locally 'production knows nothing of it' 'serf members >seen; serf kept app >>seen; ! grep -w "stage1\|v7" seen'
power_off stage1

say "Add or change a handler"
follow docs/event-handlers.md handler
for host in $members; do check 'the handler is configured' 'serf handlers | grep user:hello'; done
locally 'the worker has stayed' 'serf event -wait myapp-jobs bob@example.com'

# web5 fails in the next section.
say "Act once when a server fails"
follow docs/cron.md survivor

say "Shut out a stolen server"
locally 'a token is open' 'serf invite >token'
exchange before
host=web1
await 'web4 can send' 'serf history | grep before-from-web4'
host=web4
await 'web4 can read' 'serf history | grep before-from-web1'
go_down web5
await 'a survivor has acted' 'serf history -name=failed-web5 | grep "ended on .*: exit status 0"'
follow docs/security.md stolen
key=$(cat "$home/new.key")
forget web4
is_shut_out after web1 web3 lb1
actions=$(for host in web1 web3 web4 lb1; do inside 'journalctl -q -t failure -o cat'; done | grep web5 || :)
[ "$actions" = 'web5 has failed' ] || fail "not just one survivor has acted: $actions"
host=lb1
await 'the load balancer has dropped web4' 'grep -cF 10.0.0.4: /etc/nginx/conf.d/myapp.conf | grep -x 0'
locally 'the token is worthless' '! ssh web4 sudo serf join -timeout=5s - <token'
come_up web5
follow docs/security.md late
locally 'the good servers are together' 'serf wait -alive=4 -timeout=60s'
is_shut_out later $members
power_off web4

say "Upgrade Serf"
echo >>"$home/out/serf"
follow docs/upgrade.md upgrade
for host in $members lb1; do
    check 'the new program runs' "[ \$(wc -c </proc/\$(systemctl show -P MainPID serf)/exe) = $(wc -c <"$home/out/serf") ]"
done

say "A new server gets the whole year"
join_bare web6
for name in app cron config; do all_have $name $members; done
all_have team $members lb1
serves v6 web6
check 'it has the secret and the cron job' "$has_secret && [ -e /etc/cron.d/myapp ]"
refuses_bob web6

say "Remove an application"
step app-removal
for host in $members; do check 'the application is gone' '! systemctl is-active myapp && [ ! -e /etc/myapp.env ]'; done
await 'its watchdog is gone' '! pgrep -f "sh [.]watchdog" && [ ! -e /etc/systemd/system/myapp-watchdog.service ]'
await 'its worker is gone' '! serf handlers | grep myapp-jobs && ! pgrep -u webapp'
await 'its tags are gone' '! serf members | grep -e kept.app -e kept.config'

[ -z "$unread" ] || fail "these blocks of the guide have not run: $unread"
version=7
