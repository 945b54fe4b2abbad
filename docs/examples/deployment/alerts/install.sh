# Gives Prometheus its configuration, the rules, and the address of the site.
set -eu
. ./settings.sh

mkdir -p sites /etc/prometheus/sites
echo "- targets: ['http${CERTIFICATE:+s}://$DOMAIN$CHECK_PATH']" > "sites/$NAME.yml"
promtool check config prometheus.yml

install -m 644 "sites/$NAME.yml" /etc/prometheus/sites
install -m 644 prometheus.yml serf-alerts.yml site-alerts.yml /etc/prometheus
systemctl restart prometheus-blackbox-exporter prometheus
