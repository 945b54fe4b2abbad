# What docs/examples/deployment promises. Only its settings change: it deploys Python's file server under another
# name, user and port, beside the recipe's application. guide.sh runs it with Django and PostgreSQL.
# run.sh shares its variables with this file, and the systems expand what is in single quotes.
# shellcheck shell=sh disable=SC2016,SC2034,SC2154

# site_answers WHAT: each server would get several of these requests, and a sick one would fail them.
site_answers() {
    locally "$1" 'for n in $(seq 20); do curl -fsS --max-time 5 --cacert site.crt https://lb1/public/uploads/photo; done'
}

# wiki_serves PATH TEXT
wiki_serves() {
    for host in $members; do check "$1 is '$2'" "[ \"\$(curl -fsS localhost:3000/$1)\" = '$2' ]"; done
}

# The systems reach no mirror, so the download runs outside. They are chroots, where PrivateUsers cannot work.
add_prometheus() {
    cp "$base/etc/apt/sources.list" "$directory/web1/etc/apt"
    units='prometheus prometheus-alertmanager prometheus-blackbox-exporter'
    chroot "$directory/web1" sh -ec 'apt-get clean; apt-get update -qq
        apt-get install -y -qq --no-install-recommends --download-only '"$units" >&2
    for unit in $units; do
        mkdir "$directory/web1/etc/systemd/system/$unit.service.d"
        printf '[Service]\nPrivateUsers=no\n' >"$directory/web1/etc/systemd/system/$unit.service.d/test.conf"
    done
    host=web1
    check 'Prometheus is installed' 'dpkg --force-unsafe-io -i /var/cache/apt/archives/*.deb && : >/etc/apt/sources.list'
    # The alerts of a dead Prometheus then expire after one minute, not four.
    echo 'ARGS=--rules.alert.resend-delay=15s' >"$directory/web1/etc/default/prometheus"
}

# nginx on the workstation stands in for a heartbeat service, and logs the body of each request.
add_heartbeat_service() {
    cat >"$directory/laptop/etc/nginx/conf.d/heartbeat.conf" <<'END'
log_format body escape=none $request_body;
server {
    listen 8000;
    location /secret { access_log /var/log/heartbeats body; proxy_pass http://127.0.0.1:8000/ok; }
    location /ok { return 200; }
}
END
    host=laptop
    check 'the heartbeat service runs' 'systemctl start nginx'
}

# refuses SETTING COMMAND ERROR: with this setting, a script of the example fails with that error.
refuses() {
    adapt "$1"
    locally "$1 is refused" "! sh deploy/$2"
    said "$3"
    sed -i '$d' "$home/deploy/settings.sh"
}

# prometheus_finds WHAT QUERY
prometheus_finds() (
    host=web1
    seconds_max=180
    await "$1" "curl -fsS localhost:9090/api/v1/query --data-urlencode 'query=$2' | grep '\"value\"'"
)

start_over

say "A copy of the example"
copy_example
adapt NAME=wiki APP_USER=wiki PREFIX=wiki- PORT=3000 'START="python3 -m http.server $PORT"' CHECK_PATH=/version \
    "WRITABLE='public/uploads/ log'" "MIGRATE='printenv PASSWORD >log/migration'" BATCH=2 DRAIN_SECONDS=0 PAUSE_SECONDS=1
echo w1 >"$home/build/version"
echo "PASSWORD='old'" >"$home/wiki.env"
locally 'it deploys' 'sh deploy/configure.sh v1 wiki.env && sh deploy/release.sh w1'
wiki_serves version w1
[ "$(cat "$directory"/web?/var/lib/wiki/log/migration)" = old ] || fail 'the migration has not run once, with the password'
serves v1 web1
for host in $members; do
    check 'it can write an upload, but not its code' \
        'cd /srv/wiki && wiki-run sh -c "echo cat >public/uploads/photo" && ! wiki-run touch version'
done

say "A repeated CI job is the same version, and uploads survive"
locally 'the team has a file' 'cp .ssh/id_ed25519.pub team'
follow docs/guide.md ci-key
add_ci_login
echo w2 >"$home/build/version"
run_ci_job w2 022
wiki_serves version w2
before=$(start_ids wiki)
run_ci_job w2 077
[ "$before" = "$(start_ids wiki)" ] || fail 'the repeated job has restarted the application'
locally 'it is rolled back' 'serf rollback wiki-app'
wiki_serves version w1
wiki_serves public/uploads/photo cat

say "A changed password restarts the application"
echo "PASSWORD='new \$one #'" >"$home/wiki.env"
locally 'it is deployed' 'sh deploy/configure.sh v2 wiki.env'
for host in $members; do
    check 'the application has it, and other users cannot read it' \
        'grep -zFx "PASSWORD=new \$one #" /proc/$(systemctl show -P MainPID wiki)/environ && ! su anna -c "cat /etc/wiki.env"'
done

say "A release that dies late fails on a single server"
refuses 'UPTIME_SECONDS=10 CHECK_TIMEOUT=20s START="timeout 7 $START"' 'release.sh late -node=web1' 'late has failed'
wiki_serves version w1

say "Typing slips in the settings"
for slip in "JOB_NAME='clean up'" JOB_TIME=2.30 PAUSE_SECONDS=5s MIGRATE= "WRITABLE='log, tmp'" "WRITABLE='log /tmp'" \
    CHECK_PATH=version DOMAIN=https://lb1 WATCHDOG=true "QUEUE='wiki.*'"; do
    refuses "$slip" 'release.sh slip' "^${slip%%=*} in deploy/settings.sh must be"
done
refuses APP_USER=wkii 'configure.sh slip wiki.env' 'belongs to wiki, but APP_USER is wkii'
refuses NAME=wkii 'schedule.sh slip1' 'no configuration for wkii'
refuses "JOB='echo \"open'" 'schedule.sh slip2' 'Syntax error'

say "The cron job"
host=web1
adapt "JOB_TIME=$(inside 'date +%H:%M')" "JOB='id -un >>log/job && printenv PASSWORD >>log/job'"
follow docs/guide.md cron
start_cron_job wiki
[ "$(cat "$directory"/web?/var/lib/wiki/log/job | xargs)" = 'wiki new $one #' ] || fail 'it has not run once, with the password'

say "nginx with TLS"
openssl req -x509 -newkey rsa:2048 -nodes -days 7 -subj /CN=lb1 -addext subjectAltName=DNS:lb1 \
    -keyout "$directory/site.key" -out "$home/site.crt" 2>"$directory/out" || fail "$(cat "$directory/out")"
cat "$home/site.crt" "$directory/site.key" >"$home/site.pem"
adapt CERTIFICATE=site.pem
add_server lb1
follow docs/guide.md balancer
balancer=lb1
is_secure='[ "$(curl -fsSL --cacert site.crt -w "%{url_effective}" lb1/version | xargs)" = "w1 https://lb1/version" ]'
locally 'HTTP leads to HTTPS' "$is_secure"
host=lb1
check 'it serves IPv6' "curl -fsSk 'https://[::1]/version'"
cp "$home/site.crt" "$home/site.pem"
locally 'a certificate without its key is refused' '! sh deploy/balance.sh v2'
said 'cannot load certificate key'
locally 'the site is still up' "ssh lb1 sudo nginx -t && $is_secure"

say "The watchdog takes a hanging server out of nginx's list"
echo w1 >"$home/build/version"
adapt WATCHDOG=yes
locally 'it is deployed' 'sh deploy/release.sh watched'
nginx_lists wiki 4 0
host=web2
check 'the application hangs' 'systemctl kill -s STOP wiki'
nginx_lists wiki 3 1
site_answers 'no request waits for it'
host=web2
check 'the journal has the cause' 'journalctl -u wiki-watchdog | grep "wiki is sick: .*timed out"'
power_off web2
switch_on web2
booted web2
await 'the tag has ended after a power cut' 'serf members -name=web2 -tag=kept.wiki-app=watched >/tmp/out && grep web2 /tmp/out && ! grep sick /tmp/out'
nginx_lists wiki 4 0

# The checked page fails on all servers, for longer than `serf watch -keep` would keep a list.
say "An outage of the database does not empty the list"
for host in $members; do inside 'mv /srv/wiki/version /srv/wiki/away'; done
host=lb1
await 'all are sick' '[ "$(serf members -tag=sick.wiki=yes | wc -l)" = 4 ]'
nginx_lists wiki 4 0
before=$(start_ids wiki)
end=$(($(date +%s) + 70))
while [ "$(date +%s)" -lt $end ]; do
    site_answers 'other pages work' >/dev/null
    sleep 2
done
nginx_lists wiki 4 0
[ "$before" = "$(start_ids wiki)" ] || fail 'the application has restarted'
for host in web1 web2 web4; do inside 'mv /srv/wiki/away /srv/wiki/version'; done
nginx_lists wiki 3 1

say "A sick server and a dead site raise alerts"
add_prometheus
install -D -m 644 "$home/site.crt" "$directory/web1/etc/ssl/certs/site.pem"
add_heartbeat_service
sed 's|https://heartbeat.example.com|http://10.0.0.7:8000|; s|smtp.example.com|127.0.0.1|' \
    "$example/alertmanager.yml.example" >"$home/alertmanager.yml"
follow docs/guide.md alerts
sed 's|http://||' "$home/alertmanager.yml" >"$home/bad.yml"
locally 'a bad file for Alertmanager is refused' '! sh deploy/monitor.sh web1 bad.yml'
said 'journalctl -t amtool'
host=web1
check 'the good one stays, and other users cannot read it' \
    'cd /etc/prometheus && amtool check-config alertmanager.yml && ! su anna -c "cat alertmanager.yml"'
prometheus_finds 'it scrapes all agents' 'sum(up{job="serf"}) == 5'
prometheus_finds 'the site is up' 'probe_success == 1 unless on () ALERTS{alertname="SiteDown"}'
prometheus_finds 'only web3 is sick' \
    'ALERTS{alertname="ServerSick",alertstate="firing",instance="web3"} and on () count(up{job="sick"}) == 1'
host=web3
inside 'mv /srv/wiki/away /srv/wiki/version'
nginx_lists wiki 4 0
prometheus_finds 'that alert ends' 'absent(ALERTS{alertname="ServerSick"})'
host=web1
locally 'the application stops' 'serf run -tag=role=web -- systemctl stop wiki'
prometheus_finds 'the certificate expires soon' 'ALERTS{alertname="SiteCertificateExpires"}'
prometheus_finds 'the alert fires' 'ALERTS{alertname="SiteDown",alertstate="firing",instance="https://lb1/version"}'
alerts_for='amtool --alertmanager.url=http://127.0.0.1:9093 alert query --receiver'
await 'it is routed to the team' "$alerts_for team | grep SiteDown"
check 'Watchdog is not' "! $alerts_for team | grep Watchdog"

say "The heartbeat ends when Prometheus dies"
host=laptop
await 'the heartbeat repeats' '[ "$(grep -c Watchdog /var/log/heartbeats)" -ge 2 ]'
host=web1
check 'Prometheus stops while Watchdog fires' "$alerts_for heartbeat | grep Watchdog && systemctl stop prometheus"
seconds_max=120
await 'Watchdog expires' "$alerts_for heartbeat >/tmp/alerts && ! grep Watchdog /tmp/alerts"
seconds_max=60
# Alertmanager would report the end of the alert within its group_interval.
sleep 15
host=laptop
check 'nothing else has passed for a heartbeat' '! grep -E "resolved|SiteDown" /var/log/heartbeats'
