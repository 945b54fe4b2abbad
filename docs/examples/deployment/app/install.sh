# Replaces the code and the unit, and restarts the application and its worker.
# It works on an empty server, and over any version.
set -eu
. ./settings.sh
. ./worker.sh

code=/srv/${NAME:?}
rm -rf "$code.new" "$code.old"
sh unpack.sh "$code.new"
printf 'exec env %s\n' "$START" > "$code.new/.start"
if [ -n "${QUEUE:-}" ]; then prepare_worker "$code.new"; fi

sleep "$DRAIN_SECONDS"
stop_worker
if [ -e "$code" ]; then mv "$code" "$code.old"; fi
mv "$code.new" "$code"
install -m 644 app.service "/etc/systemd/system/$NAME.service"
systemctl daemon-reload
systemctl enable "$NAME"
systemctl restart "$NAME"
if [ -n "${QUEUE:-}" ]; then start_worker; fi
