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
systemctl restart prometheus-alertmanager prometheus-blackbox-exporter prometheus
