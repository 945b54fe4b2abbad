# Installs the site in nginx, and the service that updates its list of servers.
set -eu
. ./settings.sh

if [ -n "$CERTIFICATE" ]; then sed -i 's/#tls //' site.conf; fi
# nginx does not start with an IPv6 address if the kernel has no IPv6.
[ -e /proc/net/if_inet6 ] || sed -i '/listen \[::]/d' site.conf

# Test the files before nginx gets them. A bad one would make every later update of the list fail.
# Even a test changes the owner of nginx's temporary directories, so it must name the real user.
no_servers="upstream $NAME { server 127.0.0.1:$PORT down; }"
echo "user www-data; events { } http { $no_servers include site.conf; }" > test.conf
nginx -q -t -c "$PWD/test.conf"

if [ -n "$CERTIFICATE" ]; then install -m 600 "$NAME.pem" /etc/nginx; fi
[ -e "/etc/nginx/conf.d/$NAME.conf" ] || echo "$no_servers" > "/etc/nginx/conf.d/$NAME.conf"
rm -f /etc/nginx/sites-enabled/default
install -m 644 site.conf "/etc/nginx/sites-enabled/$NAME"
install upstream "/usr/local/bin/$NAME-upstream"
install -m 644 upstream.service "/etc/systemd/system/$NAME-upstream.service"
systemctl daemon-reload
systemctl enable nginx "$NAME-upstream"
systemctl reload-or-restart nginx
systemctl restart "$NAME-upstream"
