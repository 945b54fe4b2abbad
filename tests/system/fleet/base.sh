# base.sh VERSION: prepares a server for the application. The file /etc/busy makes it fail once, like a package lock.
set -eu

echo "$1" >>/var/log/base-runs
if [ -e /etc/busy ]; then
    rm /etc/busy
    echo 'the package database is locked' >&2
    exit 1
fi
echo "BASE=$1" >/etc/myapp.env
