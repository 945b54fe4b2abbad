# unpack.sh DIRECTORY: unpacks the code, and links its writable directories to a place that no deploy replaces.
set -eu
. ./settings.sh

if [ ! -e "/etc/$NAME.env" ]; then
    echo "This server has no configuration for $NAME. Run configure.sh first" >&2
    exit 1
fi

# All files in the archive have the same old time. With --touch, HTTP caches see that they have changed.
mkdir -p "$1"
tar -xzf app.tar.gz --no-same-owner --touch -C "$1"
for directory in $WRITABLE; do
    link=$1/${directory%/}
    runuser -u "$APP_USER" -- mkdir -p "/var/lib/$NAME/$directory"
    mkdir -p "$(dirname "$link")"
    rm -rf "$link"
    ln -s "/var/lib/$NAME/$directory" "$link"
done
