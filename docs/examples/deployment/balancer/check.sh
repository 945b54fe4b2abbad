# Requests the site from this load balancer, wherever DNS points. Prometheus tests whether the certificate is valid.
set -eu
. ./settings.sh

curl -fsS --max-time 5 -o /dev/null --insecure --connect-to ::127.0.0.1: "http${CERTIFICATE:+s}://$DOMAIN$CHECK_PATH"
