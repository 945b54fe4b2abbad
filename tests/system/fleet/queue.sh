# The work queue of docs/examples/deployment, under another name, user and port, beside the recipe's application.
# run.sh shares its variables with this file, and the systems expand what is in single quotes.
# shellcheck shell=sh disable=SC2016,SC2034,SC2154

mail_log=/var/lib/mailer/log

# release_mailer VERSION: builds the version, and prints the command that releases it.
release_mailer() {
    echo "$1" >"$home/build/version"
    echo "sh deploy/release.sh $1"
}

# post PAYLOAD: prints a command that sends a job as the application does.
post() {
    post_key='-H Idempotency-Key:$(cat /proc/sys/kernel/random/uuid)'
    echo "mailer-run sh -c 'curl -fsS --retry 5 --retry-connrefused $post_key -d \$0 \$QUEUE_URL' $1"
}

# only_worker SERVER: the others take no jobs until all_work, or until their agents restart.
only_worker() (
    for host in $members; do
        if [ "$host" = "$1" ]; then inside 'serf queue -resume'; else inside 'serf queue -drain -wait'; fi
    done >/dev/null
)

all_work() (
    for host in $members; do inside 'serf queue -resume' >/dev/null; done
)

# workers_have VERSION PASSWORD: each server runs a job with these, as the application's user.
workers_have() {
    for host in $members; do
        only_worker "$host"
        payload=$(cat /proc/sys/kernel/random/uuid)
        check 'the application sends a job' "$(post "$payload")"
        await "its worker has $1 and '$2'" "grep -x '$payload $1 mailer $2' $mail_log/jobs"
    done
    all_work
}

# schedule_item SERVER: its cron sends the server's name once a minute.
schedule_item() {
    add_cron "$1"
    echo "* * * * *  root  /usr/local/bin/serf event -coalesce=false mail from-$1" >"$directory/$1/etc/cron.d/item"
}

# cron_reaches SENDER WORKER VERSION
cron_reaches() {
    host=$2
    only_worker "$host"
    await_cron "it runs the item of cron on $1" "grep '^from-$1 $3 mailer ' $mail_log/jobs"
    all_work
}

start_over

say "An application gains a queue"
copy_example
cp "$parts/worker.py" "$home/build"
adapt NAME=mailer APP_USER=mailer PREFIX=mailer- PORT=3000 'START="python3 -m http.server $PORT"' WRITABLE=log \
    MIGRATE=true BATCH=2 DRAIN_SECONDS=0 PAUSE_SECONDS=1
echo "PASSWORD='old'" >"$home/mailer.env"
locally 'it deploys without one' "sh deploy/configure.sh v1 mailer.env && $(release_mailer m0)"
host=web1
check 'nothing is open yet' '! curl -s localhost:7374 && ! serf event mail early'
check 'the user has a persistent handler' 'serf init -event-worker="user:own=sed -u s/.*/ok/"'
adapt QUEUE=mail
locally 'a release needs the configuration' "! $(release_mailer m1)"
said 'no configuration for the queue mail'
locally 'both are deployed' "sh deploy/configure.sh v2 mailer.env && $(release_mailer m1)"
workers_have m1 old
host=web1
check 'the other handlers have stayed' 'serf handlers | grep one:sample && serf handlers | grep user:own'
check 'the application gets neither the key nor an invite' 'export SERF_RPC_ADDR=unix:///run/serf/serf.sock
    serf keys -list && ! mailer-run serf keys -list && ! mailer-run serf invite &&
    ! mailer-run cat /var/lib/serf/keyring.json && mailer-run curl -fsS localhost:7374/v1/keys 2>&1 | grep "error: 401"'
check 'it reads nothing that is not its own' 'for path in history events queues/mail/jobs; do
    mailer-run curl -fsS "localhost:7374/v1/$path" 2>&1 | grep "error: 401" || exit 1; done'
check 'it sends no other name' 'mailer-run curl -fsS -d item localhost:7374/v1/event/own 2>&1 | grep "error: 403"'

say "A release waits for a running job"
schedule_item web1
host=web2
only_worker web2
check 'a slow job is sent' "$(post slow)"
await 'it has begun' "[ -e $mail_log/begun ]"
all_work
as_anna "$(release_mailer m2)" >"$directory/release.out" 2>&1 &
release=$!
await 'the release waits' 'pgrep -f "^flock [^ ]*mailer-worker.lock rm" && grep m1 /srv/mailer/version'
inside "touch $mail_log/go"
wait "$release" || fail "$(cat "$directory/release.out")"
check 'the job has ended with its own code' "grep -x 'slow m1 mailer old' $mail_log/jobs"
[ "$(echo "$directory"/web?"$mail_log/begun" | wc -w)" = 1 ] || fail 'the slow job has run again'
workers_have m2 old
cron_reaches web1 web2 m2

say "Each job runs once through a release, a broken worker and a rollback"
host=web3
inside "set -e; n=0; until [ -e /tmp/stop ]; do n=\$((n + 1)); $(post 'job$n') >/dev/null; echo job\$n; sleep 0.2; done" \
    >"$directory/sent" &
sender=$!
locally 'all servers are updated at once' "$(release_mailer m3) -batch=100%"
locally 'a broken worker fails the release' "! $(release_mailer broken) -check-timeout=15s"
said 'the worker cannot start'
locally 'm2 returns' 'serf rollback mailer-app m2'
inside 'touch /tmp/stop'
wait "$sender" || fail 'a job was not accepted'
await 'no job is left' 'curl -fsS --oauth2-bearer "$(serf dashboard | cut -d= -f2)" localhost:7374/v1/queues/mail/jobs | grep -F "\"jobs\":[]"'
cat "$directory"/web?"$mail_log/jobs" | grep '^job' >"$directory/done"
[ "$(cut -d' ' -f1 "$directory/done" | sort)" = "$(sort "$directory/sent")" ] || fail 'not each job has run once'
! grep mixed "$directory/done" || fail 'the code has changed under a worker'
echo "ok: $(wc -l <"$directory/sent") jobs have run once"
workers_have m2 old

say "A changed password reaches the worker"
echo "PASSWORD='new'" >"$home/mailer.env"
locally 'it is deployed' 'sh deploy/configure.sh v3 mailer.env'
workers_have m2 new

say "All servers lose power"
for server in $members; do power_off "$server"; done
rm "$directory"/web?"$mail_log/jobs"
for server in $members; do switch_on "$server"; done
for server in $members; do booted "$server"; done
locally 'all are back' 'serf wait -alive=4 -timeout=60s'
cron_reaches web1 web3 m2

say "A new server"
join_bare web5
locally 'it catches up' 'serf wait -node=web5 -tag=kept.mailer-app=m2 -timeout=5m'
schedule_item web5
workers_have m2 new
cron_reaches web5 web2 m2

say "A release without a queue removes the worker"
adapt QUEUE=
locally 'it is deployed' "$(release_mailer m4)"
for host in $members; do check 'no worker is left' '! serf handlers | grep one:mail && ! pgrep -f "[w]orker.py"'; done
