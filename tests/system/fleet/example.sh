# What docs/examples/deployment promises. Only its settings change: it deploys Python's file server under another
# name, user and port, beside the README's application. guide.sh runs it with Django and PostgreSQL.
# run.sh shares its variables with this file, and the systems expand what is in single quotes.
# shellcheck shell=sh disable=SC2016,SC2034,SC2154

# Prints an ID for each web server, which changes when the application starts.
wiki_ids() (
    for host in $members; do inside 'systemctl show -P InvocationID wiki'; done
)

# wiki_serves PATH TEXT
wiki_serves() {
    for host in $members; do check "$1 is '$2'" "[ \"\$(curl -fsS localhost:3000/$1)\" = '$2' ]"; done
}

# The systems reach no mirror, so the download runs outside. They are chroots, where PrivateUsers cannot work.
add_prometheus() {
    cp "$base/etc/apt/sources.list" "$directory/web1/etc/apt"
    chroot "$directory/web1" sh -ec 'apt-get clean; apt-get update -qq
        apt-get install -y -qq --no-install-recommends --download-only prometheus prometheus-blackbox-exporter' >&2
    for unit in prometheus prometheus-blackbox-exporter; do
        mkdir "$directory/web1/etc/systemd/system/$unit.service.d"
        printf '[Service]\nPrivateUsers=no\n' >"$directory/web1/etc/systemd/system/$unit.service.d/test.conf"
    done
    host=web1
    check 'Prometheus is installed' 'dpkg --force-unsafe-io -i /var/cache/apt/archives/*.deb && : >/etc/apt/sources.list'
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
before=$(wiki_ids)
run_ci_job w2 077
[ "$before" = "$(wiki_ids)" ] || fail 'the repeated job has restarted the application'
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
cp "$home/site.crt" "$home/site.pem"
locally 'a certificate without its key is refused' '! sh deploy/balance.sh v2'
said 'cannot load certificate key'
locally 'the site is still up' "ssh lb1 sudo nginx -t && $is_secure"

say "A dead site raises an alert"
add_prometheus
install -D -m 644 "$home/site.crt" "$directory/web1/etc/ssl/certs/site.pem"
follow docs/guide.md alerts
prometheus_finds 'it scrapes all agents' 'sum(up{job="serf"}) == 5'
prometheus_finds 'the site is up' 'probe_success == 1 unless on () ALERTS{alertname="SiteDown"}'
locally 'the application stops' 'serf run -tag=role=web -- systemctl stop wiki'
prometheus_finds 'the certificate expires soon' 'ALERTS{alertname="SiteCertificateExpires"}'
prometheus_finds 'the alert fires' 'ALERTS{alertname="SiteDown",alertstate="firing",instance="https://lb1/version"}'
