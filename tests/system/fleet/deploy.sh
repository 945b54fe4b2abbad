# The script that the recipe for servers with nothing installed leaves to its reader.
set -eu

sleep 5
mkdir -p /srv/myapp
tar -xzf app.tar.gz --no-same-owner -C /srv/myapp
cp /srv/myapp/myapp.service /etc/systemd/system
systemctl daemon-reload
systemctl enable myapp
systemctl restart myapp
curl -fsS --retry 5 --retry-delay 1 --retry-connrefused localhost:8080
