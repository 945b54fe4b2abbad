# Gives Prometheus its configuration, the rules, and the address of the site, and gives Alertmanager the receivers.
set -eu
. ./settings.sh

mkdir -p sites /etc/prometheus/sites
echo "- targets: ['http${CERTIFICATE:+s}://$DOMAIN$CHECK_PATH']" > "sites/$NAME.yml"
promtool check config prometheus.yml
# The error may quote a secret, which must stay out of Serf's history.
if ! systemd-cat -t amtool amtool check-config alertmanager.yml; then
    echo "Alertmanager's file has not passed the check. For the reason, run 'journalctl -t amtool' on this server" >&2
    exit 1
fi

install -m 644 "sites/$NAME.yml" /etc/prometheus/sites
install -m 644 prometheus.yml serf-alerts.yml site-alerts.yml /etc/prometheus
install -m 640 -g prometheus alertmanager.yml /etc/prometheus

# Alertmanager's own clustering needs a private address, and one instance can do without it.
defaults=/etc/default/prometheus-alertmanager
grep -q '^ARGS=.*--cluster' "$defaults" || sed -i 's/^ARGS="/&--cluster.listen-address= /' "$defaults"
systemctl reset-failed prometheus-alertmanager
systemctl restart prometheus-alertmanager prometheus-blackbox-exporter prometheus

for service in prometheus-alertmanager:9093 prometheus-blackbox-exporter:9115 prometheus:9090; do
    if ! curl -fs --max-time 5 --retry 30 --retry-delay 1 --retry-connrefused -o /dev/null "127.0.0.1:${service#*:}/-/healthy"; then
        echo "${service%:*} has not started. For the reason, run 'journalctl -u ${service%:*}' on this server" >&2
        exit 1
    fi
done
